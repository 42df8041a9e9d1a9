//go:build compose

package compose

import (
	"os"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

const release11 = "3e6f5fd"

// neighbour is another application in a directory named "compose".
type neighbour struct {
	*deployment
	ids []string
}

// withDefaultProject returns a deployment without a project name. Docker must not have the projects
// yet that it would take for its own.
func withDefaultProject(t *testing.T) *deployment {
	t.Helper()
	d := newDeployment(t)
	for _, project := range []string{"compose", "hangar", "hangar-cluster"} {
		filter := "--filter=label=com.docker.compose.project=" + project
		if d.run("docker", "volume", "ls", "-q", filter)+d.run("docker", "ps", "-aq", filter) != "" {
			d.checkOut() // for the cleanup
			t.Skipf("this Docker engine already has a project named %s", project)
		}
	}

	d.environ = slices.DeleteFunc(d.environ, func(e string) bool { return strings.HasPrefix(e, "COMPOSE_PROJECT_NAME=") })
	d.environ = append(d.environ, "HANGAR_BALANCER_IMAGE=hangar-balancer:local", "COMPOSE_IGNORE_ORPHANS=true")
	return d
}

// buildImages stands in for docker compose build, which needs a registry.
func (d *deployment) buildImages() {
	d.t.Helper()
	d.run("bash", "-eo", "pipefail", "-c", `cd "$0"
		sed '/ AS build$/,/^$/d; s/ --from=build//; s| /out/| |' deploy/compose/Dockerfile | docker build -t hangar-cluster:test -f - bin/images
		deploy/compose/balancer.sh bin/balancer/root
		printf 'FROM scratch\nCOPY root /\n' | docker build -t hangar-balancer:local -f - bin/balancer`, d.dir)
}

// startRelease11 starts the files of release 1.1 with Compose alone, which keeps the volumes in the
// project "compose".
func (d *deployment) startRelease11() {
	d.t.Helper()
	d.checkOutRelease(release11)
	d.buildImages()
	d.compose("up", "-d")
	d.connect()
}

func startNeighbour(d *deployment) *neighbour {
	d.t.Helper()
	const file = `
services:
  wiki: &idle {image: "hangar-balancer:local", command: [sleep, infinity], stop_signal: SIGKILL}
  grafana: {<<: *idle, volumes: ["grafana:/data"]}
  job: {<<: *idle, profiles: [job], volumes: ["prometheus:/data"]}
volumes: {grafana: {}, prometheus: {}}`
	n := &neighbour{deployment: &deployment{t: d.t, dir: d.t.TempDir(), environ: d.environ}}
	require.NoError(d.t, os.MkdirAll(n.file("."), 0o755))
	require.NoError(d.t, os.WriteFile(n.file("compose.yaml"), []byte(file), 0o644))
	d.t.Cleanup(func() { n.compose("--profile", "job", "down", "--volumes") })

	n.compose("up", "-d")
	n.compose("run", "--rm", "-T", "job", "bash", "-c", "echo precious >/data/file") // no container keeps this volume in use
	n.ids = n.running()
	return n
}

// running returns the running containers that were started from the deployment's directory.
func (d *deployment) running() []string {
	return strings.Fields(d.run("docker", "ps", "-q", "--filter", "label=com.docker.compose.project.working_dir="+d.file(".")))
}

func (n *neighbour) checkUnharmed(step string) {
	n.t.Helper()
	if got := n.running(); len(got) != 2 || !slices.Equal(got, n.ids) {
		n.t.Fatalf("after %s the neighbour has the containers %v, want %v", step, got, n.ids)
	}
	n.compose("run", "--rm", "-T", "job", "bash", "-c", "test -s /data/file")
}

// checkClean deletes the cluster, and checks that exactly the neighbour remains.
func (d *deployment) checkClean(n *neighbour) {
	d.t.Helper()
	d.run("make", d.makeArgs("clean", "DATA_TOO=yes")...)
	n.checkUnharmed("make clean")

	volumes := strings.Fields(d.run("docker", "volume", "ls", "-q", "--filter", "label=com.docker.compose.project=compose"))
	if want := []string{"compose_grafana", "compose_prometheus"}; !slices.Equal(volumes, want) {
		d.t.Errorf("volumes after make clean: got %v, want %v", volumes, want)
	}
	if left := d.running(); len(left) > 0 {
		d.t.Errorf("containers after make clean: got %v, want none", left)
	}
}

// refusesUp checks that make up fails with a message.
func (d *deployment) refusesUp(message string, options ...string) {
	d.t.Helper()
	out, err := d.command("make", append(d.makeArgs("up"), options...)...)
	if err == nil || !strings.Contains(out, message) {
		d.t.Fatalf("make up %v: want a refusal with %q, got error %v and:\n%s", options, message, err, out)
	}
}

func TestDeploymentUpgradeByMakeBesideNeighbour(t *testing.T) {
	d := withDefaultProject(t)
	d.startRelease11()
	checkData := d.seed()
	n := startNeighbour(d)

	d.checkOut()
	d.refusesUp("compose_*", "COMPOSE_PROJECT_NAME=hangar")
	d.makeUp()
	checkData()
	n.checkUnharmed("make up")

	const move = "COMPOSE_PROJECT_NAME=hangar-cluster HANGAR_VOLUME_PREFIX=compose"
	d.refusesUp(move, "OBSERVE=yes") // the neighbour has a grafana too
	d.refusesUp("make down", strings.Fields(move)...)
	d.run("make", d.makeArgs("down")...)
	n.checkUnharmed("make down")

	d.makeUp(strings.Fields(move + " OBSERVE=no")...)
	checkData()
	d.checkClean(n)
}

func TestDeploymentUpgradeByComposeBesideNeighbour(t *testing.T) {
	if name, _ := composeCommand(nil); name != "docker" {
		t.Skip("Compose 1 needs make up")
	}
	d := withDefaultProject(t)
	d.startRelease11()
	checkData := d.seed()
	n := startNeighbour(d)

	d.checkOut()
	up, args := d.composeArgs([]string{"up", "-d"})
	if out, err := d.command(up, args...); err == nil {
		t.Fatalf("want no second cluster beside the running one, got:\n%s", out)
	}
	checkData()

	d.run("make", d.makeArgs("down")...)
	if out, err := d.command(up, args...); err == nil || len(d.running()) > 0 {
		t.Fatalf("want no start on empty volumes, got:\n%s", out)
	}
	const advice = "echo COMPOSE_PROJECT_NAME=compose >>.env"
	if log := d.compose("logs", "check-volumes"); !strings.Contains(log, advice) {
		t.Fatalf("want the advice %q, got:\n%s", advice, log)
	}

	d.compose("down", "--volumes")
	d.run("env", "-C", d.file("."), "sh", "-c", advice)
	d.buildImages()
	d.compose("up", "-d")
	checkData()
	n.checkUnharmed("docker compose up")
	d.checkClean(n)
}
