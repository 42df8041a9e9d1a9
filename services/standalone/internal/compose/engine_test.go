package compose

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
)

// engine answers the commands of a Cluster in place of Docker, so that a test can inject faults and read the
// order of the steps. tests/compose runs the same code on real engines.
type engine struct {
	t   *testing.T
	dir string // a copy of deploy/compose

	mu         sync.Mutex
	containers containers
	volumes    []string
	outdated   []string          // services that Compose would replace
	reports    map[string]string // by id; a container with a report fails its health check
	failing    string            // commands that contain it fail
	killed     chan struct{}     // if set, docker stop waits for docker kill
	steps      []string          // the commands that change something, or wait for a zone
	output     strings.Builder
}

func newEngine(t *testing.T, env string) *engine {
	const source = "../../../../deploy/"
	deploy := t.TempDir()
	e := &engine{t: t, dir: filepath.Join(deploy, "compose"), reports: map[string]string{}}
	require.NoError(t, os.CopyFS(filepath.Join(deploy, "observability"), os.DirFS(source+"observability")))
	require.NoError(t, os.MkdirAll(filepath.Join(e.dir, "secrets"), 0o755))
	for _, path := range require.Value(glob.In(source+"compose", "*"))(t) {
		name := filepath.Base(path)
		if slices.Contains([]string{"compose.yaml", "compose.acme.yaml", "settings.yaml", "haproxy.sh", "nsswitch.conf", "forwarder.cfg"}, name) {
			e.write(name, string(require.Value(os.ReadFile(path))(t)))
		}
	}
	e.write(".env", env)
	return e
}

// runningEngine has a cluster with one gateway.
func runningEngine(t *testing.T) *engine {
	e := newEngine(t, "HANGAR_GATEWAYS=1\n")
	for _, service := range slices.Concat(natsServers, nodes(meta, 1, 3), nodes(blocks, 1, 3), nodes("admin", 1, 2), []string{"gateway", "balancer"}) {
		e.add(service, service)
		e.volumes = append(e.volumes, "hangar_"+service)
	}
	return e
}

func (e *engine) write(name, content string) {
	require.NoError(e.t, os.WriteFile(filepath.Join(e.dir, name), []byte(content), 0o600))
}

func (e *engine) read(name string) string {
	return require.Value(readOptional(filepath.Join(e.dir, name)))(e.t)
}

func (e *engine) Write(p []byte) (int, error) { return e.output.Write(p) }

func (e *engine) open(environ ...string) *Cluster {
	c := require.Value(Open(e.t.Context(), Config{Dir: ".", WorkDir: e.dir, Environ: environ, Stdout: e, Stderr: e, Run: e.run}))(e.t)
	c.project = defaultProject
	return c
}

func (e *engine) add(id, service string) {
	_, zone := splitService(service)
	k := container{ID: id, Name: id, Mounts: []mount{{Name: "hangar_" + service, Destination: "/data"}}}
	for line := range strings.Lines(e.read(".env")) {
		if name, dir := parseLine(strings.TrimSpace(line)); name == variable("DATA", service) {
			k.Mounts = []mount{{Source: dir, Destination: "/data"}}
		}
	}
	k.State.Status, k.State.Health.Status = "running", "healthy"
	k.Config.Hostname = service
	k.Config.Env = []string{fmt.Sprint("HANGAR_ZONE=zone-", zone), "HANGAR_S3_DRAIN_TIMEOUT=1h"}
	k.Config.Labels = map[string]string{composeLabel + "service": service, "hangar.deployment": "compose"}
	k.Config.Healthcheck.Test = []string{"CMD", "health"}
	e.containers = append(e.containers, k)
}

func (e *engine) run(_ context.Context, cmd Command) error {
	if e.killed != nil && cmd.Args[1] == "stop" {
		<-e.killed
	}
	e.mu.Lock()
	defer e.mu.Unlock()

	args := cmd.Args[1:]
	line := strings.Join(args, " ")
	if answered, err := e.answer(line, args, cmd.Stdout); answered {
		return err
	}

	line = strings.NewReplacer("compose run --rm -T ", "", "compose ", "", " --timeout 5m0s", "").Replace(line)
	if i := slices.Index(args, "haproxy.sh"); i >= 0 {
		line = "balancer " + strings.Join(args[i+1:], " ")
	}
	if i := slices.Index(args, "/move-data.sh"); i >= 0 {
		line = args[i+1] + " " + args[slices.Index(args, "--volume")+1]
	}
	e.steps = append(e.steps, line)
	if e.failing != "" && strings.Contains(line, e.failing) {
		return errors.New("injected failure")
	}

	switch {
	case args[0] == "kill":
		close(e.killed)
	case args[0] == "rm":
		e.containers = e.containers.where(func(k container) bool { return !slices.Contains(args, k.ID) })
	case strings.Contains(line, "--scale"):
		e.add("new-gateway", "gateway")
	case strings.HasPrefix(line, "up -d ") && len(e.containers.of(args[3])) == 0:
		e.add(args[3], args[3])
	}
	return nil
}

// answer handles the commands that only read.
func (e *engine) answer(line string, args []string, out io.Writer) (answered bool, err error) {
	switch {
	case strings.HasPrefix(line, "ps --all"):
		fmt.Fprintln(out, strings.Join(e.containers.ids(), "\n"))
	case strings.HasPrefix(line, "volume ls"):
		fmt.Fprintln(out, strings.Join(e.volumes, "\n"))
	case strings.HasSuffix(line, "_move-data"):
		return true, errors.New("no such container")
	case strings.HasPrefix(line, "container inspect"):
		return true, json.NewEncoder(out).Encode(e.containers.where(func(k container) bool { return slices.Contains(args, k.ID) }))
	case strings.Contains(line, "--dry-run"):
		fmt.Fprintln(out, "Container renew Running")
		if slices.ContainsFunc(e.outdated, func(service string) bool { return slices.Contains(args, service) }) {
			fmt.Fprintln(out, "Container Recreate")
		}
	case strings.HasSuffix(line, " health"):
		if report, fails := e.reports[args[1]]; fails {
			fmt.Fprint(out, report)
			return true, errors.New("unhealthy")
		}
	case !slices.Contains([]string{"logs", "info", "ps"}, args[0]) && line != "compose version":
		return false, nil
	}
	return true, nil
}

func (e *engine) wantSteps(want string) {
	e.t.Helper()
	want = strings.TrimSpace(strings.ReplaceAll(want, "\t", ""))
	if got := strings.Join(e.steps, "\n"); got != want {
		e.t.Errorf("got the steps:\n%s\n\nwant:\n%s", got, want)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got error %v, want one with %q", err, text)
	}
}

// wantStored compares values of .env.
func (e *engine) wantStored(want map[string]string) {
	e.t.Helper()
	env := e.open().env
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if got := env.stored(name); got != want[name] {
			e.t.Errorf("%s: got %q, want %q", name, got, want[name])
		}
	}
}
