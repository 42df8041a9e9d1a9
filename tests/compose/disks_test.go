//go:build compose

package compose

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestDeploymentMovesZonesToDisks(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, for loop devices")
	}
	local := &deployment{t: t}
	var options []string
	for _, zone := range []string{"2", "3"} {
		disk := filepath.Join(t.TempDir(), "disk")
		local.run("sh", "-ec", `truncate -s 20G "$0.img"; mkfs.ext4 -q "$0.img"; mkdir "$0"; mount -o loop,noinit_itable "$0.img" "$0"`, disk)
		t.Cleanup(func() { local.run("umount", disk) })
		options = append(options, "HANGAR_ZONE_"+zone+"_DIR="+disk)
	}

	d := start(t)
	checkData := d.seed()
	const warning = "Replicas share a device"
	if status := d.hangar("status"); !strings.Contains(status, warning) {
		t.Errorf("want %q in the status:\n%s", warning, status)
	}
	d.hangar("health", "--strict")
	d.checkPrintedAddresses()

	// With this override the node would stay on the copy that a move deletes.
	override := d.file("compose.override.yaml")
	require.NoError(t, os.WriteFile(override, []byte(`services: {nats-2: {volumes: ["nats-2:/data"]}}`), 0o600))
	d.refusesUp("the override file sets /data of nats-2", options...)
	require.NoError(t, os.WriteFile(override, []byte("services: {renew: {}}"), 0o600))

	d.underLoad("two zones move", func() { d.makeUp(options...) })
	if status := d.hangar("status"); strings.Contains(status, warning) {
		t.Errorf("want no shared device in the status:\n%s", status)
	}
	d.compose("stop", "meta-1", "blocks-1")
	checkData()

	_, secondDisk, _ := strings.Cut(options[0], "=")
	d.refusesUp("inside the data of a node", "HANGAR_ZONE_1_DIR="+secondDisk+"/blocks-2")
	d.checkLostPlacement()
}

// checkLostPlacement checks that moved nodes do not start on their empty volumes if .env is overwritten.
func (d *deployment) checkLostPlacement() {
	const advice = "cat secrets/placement.env >>.env"
	d.run("sed", "-i", "-E", "/^(COMPOSE_FILE|HANGAR_BALANCER_IMAGE)=/!d", d.file(".env"))
	d.refusesUp(advice)
	if out := d.tryCompose("run", "--rm", "-T", "check-volumes"); !strings.Contains(out, advice) {
		d.t.Errorf("want check-volumes to advise %q, got:\n%s", advice, out)
	}

	d.run("env", "-C", d.file("."), "sh", "-c", advice)
	d.compose("run", "--rm", "-T", "check-volumes")
}

// checkPrintedAddresses checks that the command line in a container prints the host's addresses and paths.
func (d *deployment) checkPrintedAddresses() {
	d.environ = append(d.environ, "PWD="+d.file("."))
	for command, want := range map[string]string{
		"console":         d.access.AdminEndpoint + "/console/",
		"key env default": "AWS_CA_BUNDLE='" + d.file("secrets/ca.crt") + "'",
	} {
		if out := d.compose(strings.Fields("run --rm -T hangar " + command)...); !strings.Contains(out, want) {
			d.t.Errorf("hangar %s: want %s in:\n%s", command, want, out)
		}
	}
}
