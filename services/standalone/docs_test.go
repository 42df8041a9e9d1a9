package standalone

import (
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/gateway"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/broker"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
	"hangar.example/hangar.git/shared/runtime/config"
)

var update = flag.Bool("update", false, "write docs/config.md instead of comparing it")

// commonSettings are listed first in docs/config.md.
var commonSettings = []struct{ name, example, effect string }{
	{"HANGAR_S3_ADDR", ":3900", "opens S3 to other machines"},
	{"HANGAR_ADMIN_ADDR", ":3903", "opens the [console](console.md) and the Admin API to other machines"},
	{"HANGAR_DISKS", "/mnt/a,/mnt/b,/mnt/c", "replicates data across several disks, so that it survives the loss of one"},
	{"HANGAR_DEFAULT_ACCESS_KEY", "…", "sets the id of the first access key, which is random by default"},
	{"HANGAR_DEFAULT_SECRET_KEY", "…", "sets the secret of that key"},
	{"HANGAR_DEFAULT_BUCKET", "photos", "creates a first bucket"},
	{"HANGAR_TLS_DOMAIN", "s3.example.org", "serves [HTTPS](operations/https.md) with Let's Encrypt certificates"},
	{"HANGAR_TLS_LOCAL", "true", "serves HTTPS with a local CA, without a public domain"},
	{"HANGAR_SEAL_KEY_FILE", "/etc/hangar/seal.key", "enables [encryption at rest](encryption.md)"},
	{"HANGAR_BACKUP_TO", "/mnt/backup", "runs a daily [backup](operations/backup.md)"},
	{"HANGAR_ALERT_URL", "ntfy://HOST/TOPIC", "reports problems by ntfy, mail or webhook"},
	{"HANGAR_APPLY_FILE", "hangar.yaml", "creates buckets, keys and policies [from a file](operations/apply.md)"},
}

// TestConfigDocumentation keeps docs/config.md equal to the code.
func TestConfigDocumentation(t *testing.T) {
	var b strings.Builder
	b.WriteString("# Configuration\n\nEvery setting is an environment variable. A variable that begins with `HANGAR_` and is not known is an error; those of the command line, at the end of this page, are known everywhere. Secrets can also be read from a file whose path is in the variable of the same name with `_FILE` added. Traces are exported when the standard `OTEL_EXPORTER_OTLP_…` variables are set.\n\nThis page is generated from the code: `go test ./services/standalone -run ConfigDocumentation -update`.\n")
	b.WriteString("\n## Common settings\n\nMost installations of `hangar server` need only these. The tables below have all settings and their defaults.\n\n")
	for _, s := range commonSettings {
		if !slices.ContainsFunc(config.Fields(Config{}), func(f config.Field) bool { return f.Name == s.name || f.Secret && f.Name+"_FILE" == s.name }) {
			t.Errorf("hangar server has no setting %s", s.name)
		}
		b.WriteString("- `" + s.name + "=" + s.example + "` " + s.effect + ".\n")
	}
	for _, s := range []struct {
		title string
		cfg   any
	}{
		{"hangar server", Config{}},
		{"hangar minio server", takeover.Settings{}},
		{"gateway", gateway.ProcessConfig{}},
		{"meta", meta.ProcessConfig{}},
		{"blocks", blocks.ProcessConfig{}},
		{"admin", admin.ProcessConfig{}},
		{"hangar nats", brokerConfig{}},
		{"hangar", config.CommandLine{}},
	} {
		b.WriteString("\n## `" + s.title + "`\n\n")
		if err := config.Markdown(&b, s.cfg); err != nil {
			t.Fatal(err)
		}
	}
	const path = "../../docs/config.md"
	if *update {
		if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	have, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(have) != b.String() {
		t.Error("docs/config.md does not match the code: run go test ./services/standalone -run ConfigDocumentation -update")
	}
}

// TestNATSTable keeps the table of docs/security.md equal to the code.
func TestNATSTable(t *testing.T) {
	const path, mark = "../../docs/security.md", "<!-- table -->\n"
	have, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	text, _, found := strings.Cut(string(have), mark)
	if !found {
		t.Fatalf("%s has no place for the table", path)
	}
	b := strings.Builder{}
	b.WriteString(text + mark)
	if err := writeBrokerTable(&b); err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if string(have) != b.String() {
		t.Error("docs/security.md does not match the code: run go test ./services/standalone -run NATSTable -update")
	}
}

// writeBrokerTable writes the permissions of the NATS users in Markdown.
func writeBrokerTable(w io.Writer) error {
	var b strings.Builder
	b.WriteString("| user | may | subjects | to |\n|---|---|---|---|\n")
	for _, u := range broker.Users() {
		for _, x := range []struct {
			may   string
			rules []broker.Rule
		}{{"send", u.Publish}, {"listen", u.Subscribe}} {
			for _, r := range x.rules {
				fmt.Fprintf(&b, "| %s | %s | `%s` | %s |\n", u.Name, x.may, strings.Join(r.Subjects, "` `"), r.Why)
			}
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}
