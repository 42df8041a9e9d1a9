package lifetime

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// previousRelease is a directory in .tools, which tests/released.sh fills.
const previousRelease = "b32bda5"

// diskSize leaves about 350 MiB above the default reserve.
const diskSize = "1400M"

type topology int

const (
	singleServer topology = iota
	threeDisks
	threeMachines
)

// copies returns the replication factor of blocks.
func (t topology) copies() int64 { return [...]int64{1, 2, 3}[t] }

// store is the hardware and the processes. Clients and commands use the first server. With
// threeMachines, each server has the disk of the same index.
type store struct {
	topology topology
	disks    []*drills.Disk
	servers  []*harness.Server
	s3       *s3.Client
	binary   string
	env      []string // of servers and commands
	hosts    int      // the number of host names given out
}

func (w *world) currentBinary() string {
	if dir := os.Getenv("HANGAR_TEST_BIN"); dir != "" {
		return filepath.Join(dir, "hangar")
	}
	return harness.Bin(w.t, "hangar")
}

func (w *world) install(shape topology, previous bool) {
	w.topology = shape
	w.skipFile = filepath.Join(w.t.TempDir(), "skipped")
	w.env = []string{simtime.Variable + "=" + w.skipFile, "TZ=UTC", "HANGAR_ADMIN_TOKEN=" + harness.AdminToken}
	w.binary = w.currentBinary()
	if previous {
		w.binary = filepath.Join(harness.Root(w.t), ".tools", previousRelease, "hangar")
		if _, err := os.Stat(w.binary); err != nil {
			w.t.Skipf("%v: run tests/released.sh", err)
		}
	}

	var paths []string
	w.disks, paths = drills.NewDisksOfSize(w.t, [...]int{1, 3, 3}[shape], diskSize)
	dir := filepath.Join(paths[0], "data")
	env := harness.DefaultKeyEnv()
	if shape == threeDisks {
		dir = w.t.TempDir()
		env = append(env, "HANGAR_DISKS="+strings.Join(paths, ","))
	}

	w.record("export %s", strings.Join(slices.Concat(w.env, env), " "))
	w.skip(0)
	w.servers = []*harness.Server{w.newServer(dir, env...)}
	w.connectClients()
	w.start(w.servers...)
	if shape == threeMachines {
		w.servers = append(w.servers, w.join(w.disks[1]), w.join(w.disks[2]))
		w.hangar("layout", "config", "--copies", "3")
		w.hangar("layout", "apply", "--yes", "--wait")
	}
	w.followAdvice()
}

// newServer prepares a server with a host name of its own.
func (w *world) newServer(dir string, env ...string) *harness.Server {
	addr := harness.FreeAddr(w.t)
	own := []string{"HANGAR_CLUSTER_ADDR=" + addr, "HANGAR_CLUSTER_ANNOUNCE=" + addr, "XDG_STATE_HOME=" + w.t.TempDir()}
	s := harness.NewServer(w.t, dir, slices.Concat(w.env, own, env)...)
	s.Binary = w.binary

	w.hosts++
	s.Wrapper = []string{"unshare", "--uts", "sh", "-c", `hostname "$0" && exec "$@"`, fmt.Sprint("machine", w.hosts)}
	return s
}

func (w *world) start(servers ...*harness.Server) { w.startWith(nil, servers...) }

func (w *world) startWith(env []string, servers ...*harness.Server) {
	w.missedDeletions = w.missedDeletions || len(w.servers) > 1
	for _, s := range servers {
		w.record("%s server --data %s &", s.Binary, s.Dir)
		s.Launch(env, "server")
	}
	for _, s := range servers {
		s.Process.AwaitReady(require.Within(timeout))
	}
}

func (w *world) stop(s *harness.Server) {
	w.record("kill %d # the server on %s", s.PID(), s.Dir)
	s.Stop()
}

func (w *world) kill(s *harness.Server) {
	w.record("kill -9 %d # the server on %s", s.PID(), s.Dir)
	s.Kill()
}

func (w *world) join(d *drills.Disk) *harness.Server {
	s := w.newServer(filepath.Join(d.Path, "data"))
	invitation := strings.Fields(w.hangar("invite"))
	w.record("hangar join INVITATION --data %s &", s.Dir)
	s.Launch(nil, invitation[1:3]...).AwaitReady(require.Within(timeout))
	return s
}

// hangar runs a command that must succeed, and returns its standard output.
func (w *world) hangar(args ...string) string {
	w.t.Helper()
	return w.hangarOn(w.servers[0], args...)
}

// callAdmin calls an operation of the Admin API.
func (w *world) callAdmin(operation string, request, response any) {
	w.t.Helper()
	output := w.hangar("json-api", operation, string(require.Value(json.Marshal(request))(w.t)))
	require.NoError(w.t, json.Unmarshal([]byte(output), response))
}

func (w *world) hangarOn(s *harness.Server, args ...string) string {
	w.t.Helper()
	stdout, _ := w.hangarStreams(s, args...)
	return stdout
}

func (w *world) hangarStreams(s *harness.Server, args ...string) (stdout, stderr string) {
	w.t.Helper()
	line := []string{"hangar"}
	for _, arg := range args {
		line = append(line, shell.Quote(arg))
	}

	w.record("%s", strings.Join(line, " "))
	return w.executeStreams(s.Binary, append([]string{"--data", s.Dir}, args...)...)
}

// hangarFails runs a command that must fail with the given text, and returns its standard output.
func (w *world) hangarFails(text string, args ...string) string {
	w.t.Helper()
	w.record("hangar %s # fails", strings.Join(args, " "))
	out, err := harness.TryCommand(w.t, w.env, w.binary, append([]string{"--data", w.servers[0].Dir}, args...)...)
	if err == nil || !strings.Contains(err.Error(), text) {
		w.t.Fatalf("expected hangar %q to fail with %q, got: %v\n%s", args, text, err, out)
	}
	return out
}

// execute runs a program that must succeed, and leaves it out of the story.
func (w *world) execute(program string, args ...string) string {
	w.t.Helper()
	stdout, _ := w.executeStreams(program, args...)
	return stdout
}

func (w *world) executeStreams(program string, args ...string) (stdout, stderr string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), timeout)
	defer cancel()

	var messages strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(harness.Environ(), w.env...)
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		w.t.Fatalf("expected %s to succeed, got: %v\n%s%s", cmd, err, out, &messages)
	}
	return string(out), messages.String()
}

// query calls a GET operation of the Admin API. Polling it is cheaper than starting a command.
func (w *world) query(operation string, result any) error {
	return harness.AdminCall(w.servers[0].Admin, "GET", "/v2/"+operation, nil, result)
}

func (w *world) await(expected string, check func() error) {
	w.t.Helper()
	w.servers[0].Process.Await(expected, check, require.Within(timeout), require.Every(pollInterval))
}
