package compose

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

// anyPorts lets Docker choose the ports, so that no server of this machine is in the way.
const anyPorts = "HANGAR_S3_PORT=0\nHANGAR_JOIN_PORT=0\nHANGAR_ADMIN_PORT=0\nHANGAR_ADMIN2_PORT=0\nHANGAR_K2V_PORT=0\nHANGAR_WEB_PORT=0\n" +
	"HANGAR_JAEGER_PORT=0\nHANGAR_PROMETHEUS_PORT=0\nHANGAR_GRAFANA_PORT=0\n"

func TestEnvFileKeepsTheOperatorsLines(t *testing.T) {
	e := newEngine(t, "# mine\nexport A = 'x y' # why\r\nB=\"z\"\nC=1\nC=2 # the last counts\n")
	e.wantStored(map[string]string{"A": "x y", "B": "z", "C": "2"})

	env := e.open().env
	env.set("B", "")
	env.set("C", "a $b")
	require.NoError(t, env.save())
	if got, want := e.read(".env"), "# mine\nexport A = 'x y' # why\r\nC='a $b'\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSettingsAreCheckedAndRecorded(t *testing.T) {
	const hosts = "ZONE_HOSTS=192.0.2.1,192.0.2.2,192.0.2.3"
	for _, c := range []struct {
		environ, printed, refusal string
		stored                    map[string]string
	}{
		{environ: "SCALE=4 HOSTS=s3.example.org", stored: map[string]string{"HANGAR_GATEWAYS": "4", "HANGAR_CONSOLE_S3_URL": "https://s3.example.org:0"}},
		{environ: "HANGAR_LOG_LEVEL=DEBUG", printed: "later runs: HANGAR_LOG_LEVEL", stored: map[string]string{"HANGAR_LOG_LEVEL": "DEBUG"}},
		{environ: "HANGAR_ZONES= META=4 BLOCKS=4", stored: map[string]string{"HANGAR_ZONES": "", "HANGAR_LAYOUT_NODES": "pending"}},
		{environ: "HANGAR_APPLY_PRUNE=true", stored: map[string]string{"HANGAR_APPLY_PRUNE": ""}},
		{environ: "HANGAR_VERSION=1", printed: "no container takes HANGAR_VERSION"},
		{environ: "HANGAR_VERSION=1 STRICT=yes", refusal: "HANGAR_VERSION"},
		{environ: "HANGAR_ALERT_URL=it's", printed: "this run only", stored: map[string]string{"HANGAR_ALERT_URL": ""}},
		{environ: "OBSERVE=yes", stored: map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": "http://otel-collector:4318", "COMPOSE_PROFILES": "observability"}},
		{environ: "OBSERVE=yes OTEL_EXPORTER_OTLP_ENDPOINT=http://own:4318", stored: map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": "http://own:4318"}},
		{environ: "OBSERVE=maybe", refusal: "yes or no"},
		{environ: "SCALE=17", refusal: "between 1 and 16"},
		{environ: "META=many", refusal: "between 3 and 99"},
		{environ: "ZONES=3", refusal: "DECOMMISSION=yes"},
		{environ: "HANGAR_ZONES=3", refusal: "DECOMMISSION=yes"},
		{environ: "ZONES=3 DECOMMISSION=yes", stored: map[string]string{"HANGAR_BLOCK_NODES": "3"}},
		{environ: "META=3 BLOCKS=3", stored: map[string]string{"HANGAR_META_NODES": "3"}},
		{environ: "HANGAR_ZONE_1_DIR=relative", refusal: "absolute path"},
		{environ: "HANGAR_IMAGE=published HANGAR_UID=1000", refusal: "needs HANGAR_UID=65532"},
		{environ: "ZONE_HOSTS=a,b,a", refusal: "three different"},
		{environ: "ZONE_HOSTS=127.0.0.1,b,c", refusal: "reach each other"},
		{environ: hosts, refusal: "not an address of this host"},
		{environ: hosts + " HANGAR_ZONE_BIND=0.0.0.0", refusal: "has three zones"},
	} {
		t.Run(c.environ, func(t *testing.T) {
			const before = anyPorts + "HANGAR_ZONES=4\n"
			e := newEngine(t, before)
			e.write("zones.yaml", "services:\n  meta-4:\n  blocks-4:\n")

			err := e.open(strings.Fields(c.environ)...).configure(t.Context())
			if c.refusal != "" {
				wantError(t, err, c.refusal)
				if after := e.read(".env"); after != before {
					t.Errorf("the refusal has changed .env:\n%s", after)
				}
				return
			}
			require.NoError(t, err)
			e.wantStored(c.stored)
			if !strings.Contains(e.output.String(), c.printed) {
				t.Errorf("want %q in:\n%s", c.printed, &e.output)
			}
		})
	}
}

func TestClusterDoesNotStartOnOtherVolumes(t *testing.T) {
	e := newEngine(t, anyPorts)
	e.volumes = []string{"compose_admin-1"}
	e.write("secrets/credentials.json", "{}")
	wantError(t, e.open("COMPOSE_PROJECT_NAME=other").configure(t.Context()), "volumes compose_*, not other_*")

	require.NoError(t, e.open().configure(t.Context()))
	e.wantStored(map[string]string{"COMPOSE_PROJECT_NAME": "compose", "HANGAR_UID": imageUID})

	e.write("secrets/placement.env", "DATA_META_1=/mnt/a/meta-1\n")
	wantError(t, e.open().configure(t.Context()), "placement.env >>.env")
}

// writeJoinFile takes pairs of a name and a content.
func (e *engine) writeJoinFile(modified time.Time, files ...string) {
	var content bytes.Buffer
	archive := tar.NewWriter(&content)
	for i := 0; i < len(files); i += 2 {
		require.NoError(e.t, archive.WriteHeader(&tar.Header{Name: files[i], Mode: 0o600, Size: int64(len(files[i+1])), ModTime: modified}))
		require.Value(archive.Write([]byte(files[i+1])))(e.t)
	}
	require.NoError(e.t, archive.Close())
	e.write(joinFileName, content.String())
}

func TestHostJoins(t *testing.T) {
	first := newEngine(t, "HANGAR_ZONE_HOSTS=192.0.2.1,192.0.2.2,192.0.2.3\nHANGAR_S3_BIND=192.0.2.1\nRETIRED_SERVICES=meta-2,meta-3\n"+
		"HANGAR_LOG_LEVEL=DEBUG\nHANGAR_BACKUP_TO=/mnt/usb\n")
	settings := joinLines(first.open().sharedSettings())
	e := newEngine(t, anyPorts)
	join := func(modified time.Time, ca, credentials string) error {
		e.writeJoinFile(modified, "secrets/credentials.json", credentials, "secrets/hosts.env", settings, "secrets/ca.crt", ca, "secrets/project", "theirs")
		c := e.open("JOIN="+joinFileName, "ZONE=2", "HANGAR_ZONE_BIND=192.0.2.2")
		return inOrder(t.Context(), c.configure, c.regenerate)
	}

	now := time.Now()
	require.NoError(t, join(now, "ca", "current"))
	e.wantStored(map[string]string{
		"HANGAR_S3_BIND": "192.0.2.2", "HANGAR_LOG_LEVEL": "DEBUG", "HANGAR_BACKUP_TO": "", "MOVING_NATS_2": "",
		"ZONE_PEER_A": "192.0.2.1", "ZONE_PEER_B": "192.0.2.3", "ZONE_SUFFIX": "host2", "COMPOSE_FILE": "compose.yaml:zone.yaml:compose.override.yaml",
	})

	require.NoError(t, join(now.Add(-time.Hour), "ca", "outdated"))
	wantError(t, join(now.Add(time.Hour), "other", "foreign"), "another cluster")
	if got := e.read("secrets/credentials.json") + e.read("secrets/project"); got != "current" {
		t.Errorf("got the secrets %q, want only the current credentials", got)
	}

	e.writeJoinFile(now, "secrets/hosts.env", settings, "secrets/../escaped", "")
	wantError(t, e.open("JOIN="+joinFileName).configure(t.Context()), "outside the directory")
	if _, err := os.Stat(filepath.Join(e.dir, "escaped")); err == nil {
		t.Error("a file was unpacked outside the secrets")
	}
}
