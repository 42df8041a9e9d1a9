package e2e

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

var recordGarage = flag.Bool("record-garage", false, "rewrite testdata/garage with the output of the real Garage")

var garageSecret = strings.Repeat("ab", 32)

// garageProject is a directory with a garage.toml, and a binary under the name garage.
type garageProject struct {
	t            *testing.T
	dir, program string
	s3, admin    string
}

func newGarageProject(t *testing.T, binary string) *garageProject {
	g := &garageProject{t: t, dir: t.TempDir(), s3: harness.FreeAddr(t), admin: harness.FreeAddr(t)}
	g.program = filepath.Join(g.dir, "garage")
	require.NoError(t, os.Symlink(binary, g.program))
	writeFile(t, g.dir+"/garage.toml", fmt.Appendf(nil, `metadata_dir = %q
data_dir = %q
db_engine = "sqlite"
replication_factor = 1
rpc_secret = %q
rpc_bind_addr = %q
rpc_public_addr = %[4]q
s3_api = { s3_region = "garage", api_bind_addr = %q }
admin = { api_bind_addr = %q, metrics_require_token = true }
`, g.dir+"/meta", g.dir+"/data", garageSecret, harness.FreeAddr(t), g.s3, g.admin))
	return g
}

func (g *garageProject) env(more ...string) []string {
	return append([]string{"GARAGE_CONFIG_FILE=" + g.dir + "/garage.toml", "TZ=UTC", "XDG_STATE_HOME=" + g.dir + "/state"}, more...)
}

// start runs `garage server`, and waits for the line that test fixtures wait for.
func (g *garageProject) start(env []string, flags ...string) *harness.Process {
	p := harness.Run(g.t, g.env(env...), g.program, append([]string{"server"}, flags...)...)
	require.Until(g.t, "the server listens", func() bool {
		return strings.Contains(p.Output(), "S3 API server listening on") && strings.Contains(p.Output(), "Admin API server listening on")
	}, require.During(harness.Context(g.t)))
	return p
}

// variableOutput masks what differs between runs and between the two servers.
var variableOutput = []struct {
	pattern *regexp.Regexp
	mask    string
}{
	{regexp.MustCompile(`\b[0-9a-f]{64}\b`), "HEX64"},
	{regexp.MustCompile(`\bGK[0-9a-f]{24}\b`), "GKxxxxxxxxxxxxxxxxxxxxxxxx"},
	{regexp.MustCompile(`\b[0-9a-f]{24}\b`), "HEX24"},
	{regexp.MustCompile(`\b[0-9a-f]{16}\b`), "xxxxxxxxxxxxxxxx"},
	{regexp.MustCompile(`\d{4}-\d\d-\d\d`), "YYYY-MM-DD"},
	{regexp.MustCompile(`\d\d:\d\d:\d\d\.\d{3}`), "hh:mm:ss.fff"},
	{regexp.MustCompile(`(?m) \S+ 127\.0\.0\.1:\d+ (.*) \S+$`), " HOST ADDRESS $1 VERSION"},
	{regexp.MustCompile(`[\d.]+ .B \([\d.]+%\) VERSION`), "FREE VERSION"},
	{regexp.MustCompile(`127\.0\.0\.1:\d+`), "ADDRESS"},
}

// replay runs the commands of a transcript in one shell, and returns the transcript with their standard
// output and their exit codes.
func (g *garageProject) replay(transcript string) string {
	const marker = "\x01"
	var script strings.Builder
	var inputs []string
	comments := ""
	for line := range strings.Lines(transcript) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			fmt.Fprintf(&script, "printf '%s'\n%scode=$?; [ $code = 0 ] || echo \"[exit $code]\"\n", marker, command)
			inputs = append(inputs, comments+line)
			comments = ""
		} else if strings.HasPrefix(line, "# ") {
			comments += line
		}
	}

	cmd := exec.CommandContext(harness.Context(g.t), "bash", "-c", script.String())
	cmd.Dir = g.dir
	cmd.Env = g.env("PATH="+g.dir+":"+os.Getenv("PATH"), "S3=http://"+g.s3, "ADMIN=http://"+g.admin, "ADMIN_TOKEN=short", "RPC_SECRET="+garageSecret)
	output := string(require.Value(cmd.Output())(g.t))
	for _, v := range variableOutput {
		output = v.pattern.ReplaceAllString(output, v.mask)
	}

	var result strings.Builder
	for i, printed := range strings.Split(output, marker)[1:] {
		result.WriteString(inputs[i] + printed)
	}
	return result.String()
}

// TestGarageScripts replays the kinds of commands that set-up scripts for Garage have. The transcripts
// are recorded from the real Garage, and the long form checks them against it.
func TestGarageScripts(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"layout", "buckets", "api"} {
		for _, server := range []string{"garage", "hangar"} {
			t.Run(name+"/"+server, func(t *testing.T) {
				t.Parallel()
				binary := harness.Bin(t, "hangar")
				if server == "garage" {
					harness.Long(t)
					binary = harness.Program(t, "garage")
				}
				g := newGarageProject(t, binary)
				g.start([]string{"GARAGE_ADMIN_TOKEN=short"})

				file := "testdata/garage/" + name + ".txt"
				want := string(require.Value(os.ReadFile(file))(t))
				got := g.replay(want)
				if *recordGarage && server == "garage" {
					writeFile(t, file, []byte(got))
					return
				}

				gotSteps := strings.Split(got, "\n$ ")
				wantSteps := strings.Split(want, "\n$ ")
				if len(gotSteps) != len(wantSteps) {
					t.Fatalf("got %d steps, want %d:\n%s", len(gotSteps), len(wantSteps), got)
				}
				for i, step := range gotSteps {
					if step != wantSteps[i] {
						t.Errorf("got:\n$ %s\nwant:\n$ %s", step, wantSteps[i])
					}
				}
			})
		}
	}
}

// TestGarageSingleNode starts a server with the flags of Garage 2.3, which need no script.
func TestGarageSingleNode(t *testing.T) {
	t.Parallel()
	ctx := harness.Context(t)
	g := newGarageProject(t, harness.Bin(t, "hangar"))
	defaults := []string{"GARAGE_DEFAULT_ACCESS_KEY=developmentkey", "GARAGE_DEFAULT_SECRET_KEY=a-secret-for-development", "GARAGE_DEFAULT_BUCKET=" + harness.Bucket}
	client := harness.SDKWithKey("http://"+g.s3, "developmentkey", "a-secret-for-development")
	const checks = `$ garage health -q
$ garage layout show | tail -1
Current cluster layout version: 1
$ garage status | grep -c 'NO ROLE'
0
[exit 1]
$ garage key list | cut -d' ' -f1
ID
developmentkey
$ garage node connect peer@other:3901 2>&1 | grep -o 'hangar invite'
hangar invite
`
	body := content(1, 200_000)
	p := g.start(append(defaults, "GARAGE_ADMIN_TOKEN="+harness.AdminToken), "--single-node", "--default-bucket")
	_, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String("k"), Body: strings.NewReader(string(body)), ACL: "public-read"})
	require.NoError(t, err)
	require.NoError(t, harness.CheckStatus(ctx, http.DefaultClient, "http://"+g.s3+"/"+harness.Bucket+"/k", http.StatusForbidden))
	require.NoError(t, harness.AdminCall("http://"+g.admin, "GET", "/v2/ListKeys", nil, nil))
	require.NoError(t, harness.AdminCall("http://"+g.admin, "POST", "/v2/CreateBucket", map[string]string{"globalAlias": "audited"}, nil))
	require.Until(t, "Hangar's own command shows the client's address in the audit log", func() bool {
		return regexp.MustCompile(`from 127\.0\.0\.1 .*CreateBucket`).MatchString(harness.Command(t, nil, harness.Bin(t, "hangar"), "--data", g.dir+"/meta", "audit"))
	})
	p.Stop()

	// Without the volume of data_dir, the server must not start.
	require.NoError(t, os.Rename(g.dir+"/data", g.dir+"/unmounted"))
	_, err = harness.TryCommand(t, g.env(), g.program, "server")
	if !strings.Contains(fmt.Sprint(err), g.dir+"/data") {
		t.Errorf("start with an empty data_dir: got %v, want an error that names it", err)
	}
	require.NoError(t, os.RemoveAll(g.dir+"/data"))
	require.NoError(t, os.Rename(g.dir+"/unmounted", g.dir+"/data"))

	g.start(defaults, "--single-node", "--default-bucket")
	if got := require.Value(get(ctx, client, "k"))(t); sum(got) != sum(body) {
		t.Error("the object has changed after a restart")
	}
	if got := g.replay(checks); got != checks {
		t.Errorf("got:\n%s\nwant:\n%s", got, checks)
	}
	if err := harness.AdminCall("http://"+g.admin, "GET", "/v2/ListKeys", nil, nil); err == nil {
		t.Error("an admin token that is no longer configured still works")
	}
}

func TestServerRefusesGarageDefaults(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	env := []string{"GARAGE_DEFAULT_BUCKET=media", "HANGAR_S3_ADDR=127.0.0.1:0", "HANGAR_ADMIN_ADDR=127.0.0.1:0", "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR="}
	_, err := harness.TryCommand(t, env, harness.Bin(t, "hangar"), "server", "--data", dir)
	if !strings.Contains(fmt.Sprint(err), "HANGAR_DEFAULT_BUCKET") {
		t.Errorf("got %v, want an error that names HANGAR_DEFAULT_BUCKET", err)
	}
}

func TestGarageRefusesAPlainStore(t *testing.T) {
	t.Parallel()
	g := newGarageProject(t, harness.Bin(t, "hangar"))
	require.NoError(t, os.Mkdir(g.dir+"/meta", 0o700))
	writeFile(t, g.dir+"/meta/credentials.json", []byte("{}"))
	_, err := harness.TryCommand(t, g.env(), g.program, "server")
	if !strings.Contains(fmt.Sprint(err), "data directory of hangar server") {
		t.Errorf("got %v, want a refusal that names hangar server", err)
	}
}

// TestGarage1Layout has the requests of scripts for Garage 1, which Garage 2 no longer serves.
func TestGarage1Layout(t *testing.T) {
	t.Parallel()
	g := newGarageProject(t, harness.Bin(t, "hangar"))
	g.start([]string{"GARAGE_ADMIN_TOKEN=short"})
	const want = `$ api() { curl -sf -H "Authorization: Bearer $ADMIN_TOKEN" "$ADMIN/v1/$1" ${2:+-d "$2"}; }
$ id=$(api status | sed -n 's/.*"node": "\(.*\)".*/\1/p')
$ api layout '[{"id": "'$id'", "zone": "home", "capacity": 1000000000, "tags": []}]' >/dev/null
$ api layout/apply '{"version": 1}' >/dev/null
$ api layout | grep -oE '"(version|zone)": [^,]*'
"version": 1
"zone": "home"
$ curl -sI -o /dev/null -w '%{http_code}\n' "$ADMIN/v2/ListBuckets" | grep -c '^4'
1
`
	if got := g.replay(want); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
