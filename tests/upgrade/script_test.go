package upgrade

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/wire/remote"
	"hangar.example/hangar.git/tests/harness"
)

const differenceMark = "# differs from 1.3"

// result is the outcome of one line of a script. The package comment describes the scripts.
type result struct {
	line string
	// changed marks a line that is meant to end differently with the previous release.
	changed bool
	// code is the exit code, or the HTTP status of a failed request.
	code int
	// value is the JSON output or the state of the store, without values that vary between runs.
	value any
	// text is the output for people, which is not compared.
	text string
}

// job is one run of a script.
type job struct {
	t   *testing.T
	dir string
	// server is the store that commands use, and other the one before the last new-store.
	server, other *harness.Server
	// cluster is nil before the line dev.
	cluster *harness.Cluster
}

// startRelease is harness.StartOn with the given binary.
func startRelease(t *testing.T, binary, dir string, env ...string) *harness.Server {
	t.Helper()
	s := harness.NewServer(t, dir, slices.Concat(harness.DefaultKeyEnv(), []string{"HANGAR_ADMIN_TOKEN=" + harness.AdminToken}, env)...)
	s.Binary = binary
	s.Restart()
	s.Process.AwaitReady()
	return s
}

// runJob runs a script with the binary before, and from the line upgrade on with the binary after.
func runJob(t *testing.T, script, before, after string) (results []result) {
	j := &job{t: t, dir: t.TempDir()}
	j.server = startRelease(t, before, t.TempDir())
	j.other = j.server

	lines := strings.Split(strings.TrimSpace(script), "\n")
	if !strings.HasPrefix(lines[len(lines)-1], differenceMark) {
		lines = append(lines, "")
	}

	for _, marked := range lines {
		line, changed := strings.CutSuffix(marked, differenceMark)
		line = strings.TrimSpace(line)
		command := strings.TrimLeft(line, "!~ ")
		r, done := j.control(command)
		switch {
		case done, strings.HasPrefix(line, "#"):
		case line == "":
			line = "the state after " + results[len(results)-1].line
			r = j.state()
		case line == "upgrade":
			j.server.Stop()
			j.server.Binary = after
			j.server.Restart()
			j.server.Process.AwaitReady()
		case strings.HasPrefix(command, "s3 "):
			words := append(strings.SplitN(command, " ", 5), "")
			r = j.request(words[1], words[2], words[3], words[4])
		default:
			r, _ = j.shell(command)
		}
		r.line = line
		r.changed = changed
		results = append(results, r)
	}

	j.server.Stop()
	j.other.Stop()
	if j.cluster != nil {
		j.cluster.Stop()
	}
	return results
}

// varying matches times, addresses, ids and secrets.
var varying = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-][\d:]+)|127\.0\.0\.1:\d+|[0-9a-f]{8}-[0-9a-f-]{27}|[0-9a-fA-F]{24,}(\.[\w-]+)?`)

// shell runs a command, and also returns its output without the varying values.
func (j *job) shell(command string) (r result, output string) {
	const functions = `plain() { "$BINARY" --data "$DATA" "$@"; }; hangar() { plain --json "$@"; }
		http() { curl --silent --show-error --fail --noproxy '*' "$@"; }
		await() { until eval "$1"; do sleep 0.1; done; }; `
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(harness.Context(j.t), "bash", "-eo", "pipefail", "-c", functions+command)
	cmd.Dir = j.dir
	cmd.Env = append(harness.BareEnv(j.dir, j.other.S3), "BINARY="+j.server.Binary, "DATA="+j.server.Dir, "SECRET="+harness.SecretKey, "ROOT="+harness.AccessKey)
	cmd.Env = append(cmd.Env, "S3="+j.server.S3, "ADMIN="+j.server.Admin)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		j.t.Fatalf("%s did not start: %v", command, err)
	}

	r = result{code: cmd.ProcessState.ExitCode(), text: stderr.String()}
	output = varying.ReplaceAllString(strings.ReplaceAll(stdout.String(), j.dir, "."), "*")
	var values []any
	for decoder := json.NewDecoder(strings.NewReader(output)); decoder.More(); {
		var value any
		if err := decoder.Decode(&value); err != nil {
			r.text += output
			break
		}
		values = append(values, value)
	}
	r.value = values
	return r, output
}

// request sends an S3 request for "bucket/key?query". All keys have the same secret.
func (j *job) request(keyID, method, target, body string) result {
	if keyID == "root" {
		keyID = harness.AccessKey
	}
	u := require.Value(url.Parse(target))(j.t)
	name, key, _ := strings.Cut(u.Path, "/")
	bucket := require.Value(remote.Open(remote.Address{Endpoint: j.server.S3, Name: name, Region: harness.Region, KeyID: keyID, Secret: harness.SecretKey}))(j.t)
	defer bucket.Close()

	response, err := bucket.Raw(harness.Context(j.t), method, key, u.Query(), []byte(body))
	require.NoError(j.t, err)
	defer response.Body.Close()

	content := string(require.Value(io.ReadAll(response.Body))(j.t))
	if response.StatusCode >= http.StatusMultipleChoices {
		return result{code: response.StatusCode, text: content}
	}
	return result{value: content}
}

// state lists the lines of the store's export, and the versions in the buckets of the root key.
func (j *job) state() result {
	r, export := j.shell("plain export")
	var entries []any
	for line := range strings.Lines(export) {
		entries = append(entries, line)
	}

	ctx, client := harness.Context(j.t), harness.SDK(j.server.S3)
	for _, b := range require.Value(client.ListBuckets(ctx, nil))(j.t).Buckets {
		page := require.Value(client.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: b.Name}))(j.t)
		for _, v := range page.Versions {
			entries = append(entries, fmt.Sprintln(*b.Name, *v.Key, *v.ETag, *v.IsLatest))
		}
		for _, m := range page.DeleteMarkers {
			entries = append(entries, fmt.Sprintln(*b.Name, *m.Key, "delete marker", *m.IsLatest))
		}
	}
	r.value = entries
	return r
}
