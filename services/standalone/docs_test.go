package standalone

import (
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/gateway"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/broker"
	"hangar.example/hangar.git/services/standalone/internal/cli"
	"hangar.example/hangar.git/services/standalone/internal/natsserver"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
	"hangar.example/hangar.git/shared/runtime/config"
)

var update = flag.Bool("update", false, "write docs/reference/config.md instead of comparing it")

// TestConfigDocumentation keeps docs/reference/config.md equal to the code.
func TestConfigDocumentation(t *testing.T) {
	var b strings.Builder
	b.WriteString("# Configuration\n\nEvery setting is an environment variable. A variable that begins with `HANGAR_` and is not known is an error; those of the command line, at the end of this page, are known everywhere. Secrets can also be read from a file whose path is in the variable of the same name with `_FILE` added. Line breaks at the end of that file are dropped; other white space at either end is kept, with a warning. A secret, key or certificate file may have up to 4 MiB. Traces are exported when the standard `OTEL_EXPORTER_OTLP_…` variables are set.\n\nThis page is generated from the code: `go test ./services/standalone -run ConfigDocumentation -update`.\n")
	b.WriteString("\n## Common settings\n\nMost installations of `hangar server` need only these, which the [guide](../guide/README.md) explains. The tables below have all settings and their defaults.\n\n")
	for _, s := range cli.CommonSettings {
		if !slices.ContainsFunc(config.Fields(Config{}), func(f config.Field) bool { return f.Name == s.Name || f.Secret && f.Name+"_FILE" == s.Name }) {
			t.Errorf("hangar server has no setting %s", s.Name)
		}
		b.WriteString("- `" + s.Name + "=" + s.Example + "` " + s.Effect + ".\n")
	}

	server := settingsTable(t, Config{})
	b.WriteString("\n## `hangar server`\n\n" + server)
	for _, s := range []struct {
		title string
		cfg   any
	}{
		{"hangar minio server", takeover.Settings{}},
		{"gateway", gateway.ProcessConfig{}},
		{"meta", meta.ProcessConfig{}},
		{"blocks", blocks.ProcessConfig{}},
		{"admin", admin.ProcessConfig{}},
		{"hangar nats", natsserver.Config{}},
		{"hangar", config.CommandLine{}},
	} {
		b.WriteString("\n## `" + s.title + "`\n\n" + foldSharedSettings(settingsTable(t, s.cfg), server))
	}
	const path = "../../docs/reference/config.md"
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
		t.Error("docs/reference/config.md does not match the code: run go test ./services/standalone -run ConfigDocumentation -update")
	}
}

func settingsTable(t *testing.T, cfg any) string {
	var b strings.Builder
	require.NoError(t, config.Markdown(&b, cfg))
	return b.String()
}

// foldSharedSettings replaces the rows that the server's table has too with one row of their names.
func foldSharedSettings(table, server string) string {
	var own strings.Builder
	var shared []string
	for row := range strings.Lines(table) {
		if strings.HasPrefix(row, "| `") && strings.Contains(server, row) {
			shared = append(shared, strings.Split(strings.Fields(row)[1], "<br>")...)
		} else {
			own.WriteString(row)
		}
	}

	if len(shared) > 0 {
		fmt.Fprintf(&own, "\n| With the same default and meaning as in [`hangar server`](#hangar-server) |\n|---|\n| %s |\n", strings.Join(shared, ", "))
	}
	return own.String()
}

// TestNATSTable keeps the table of docs/internals/nats-permissions.md equal to the code.
func TestNATSTable(t *testing.T) {
	const path, mark = "../../docs/internals/nats-permissions.md", "<!-- table -->\n"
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
		t.Error("docs/internals/nats-permissions.md does not match the code: run go test ./services/standalone -run NATSTable -update")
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
