package harness

import (
	"context"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

// commandTimeout ends a hangar command that hangs.
const commandTimeout = 3 * time.Minute

// Server is a data directory with its settings, and the hangar process that runs on it. A test may
// change the fields between starts.
type Server struct {
	Dir string
	// The endpoints have the form http://127.0.0.1:PORT.
	S3, K2V, Web, Admin string
	// Env is added to the environment of every start.
	Env []string
	// Binary replaces bin/hangar, for example with an earlier release.
	Binary string
	// Wrapper is a command that starts the server's binary, such as unshare.
	Wrapper []string
	// Process is the newest process, or nil before the first start.
	Process *Process

	t         testing.TB
	host      Host
	inherited []string // the environment without Env
}

// Host starts processes on a machine. netns.Host implements it.
type Host interface {
	Name() string
	Start(*exec.Cmd) error
	Run(*exec.Cmd) error
}

type localhost struct{}

func (localhost) Name() string              { return "hangar" }
func (localhost) Start(cmd *exec.Cmd) error { return cmd.Start() }
func (localhost) Run(cmd *exec.Cmd) error   { return cmd.Run() }

// DefaultKeyEnv returns the settings with which a new cluster creates AccessKey and Bucket.
func DefaultKeyEnv() []string {
	return []string{"HANGAR_DEFAULT_ACCESS_KEY=" + AccessKey, "HANGAR_DEFAULT_SECRET_KEY=" + SecretKey, "HANGAR_DEFAULT_BUCKET=" + Bucket}
}

// Start runs a server with AdminToken, AccessKey and Bucket on a new directory, and waits until it is
// healthy.
func Start(t testing.TB, env ...string) *Server {
	t.Helper()
	return StartOn(t, t.TempDir(), env...)
}

// StartOn is Start on a given directory.
func StartOn(t testing.TB, dir string, env ...string) *Server {
	t.Helper()
	s := NewServer(t, dir, slices.Concat(DefaultKeyEnv(), []string{"HANGAR_ADMIN_TOKEN=" + AdminToken}, env)...)
	s.Restart()
	return s
}

// NewServer prepares a server on free loopback ports, without credentials, and does not start it. The
// server is stopped when the test ends.
func NewServer(t testing.TB, dir string, env ...string) *Server {
	t.Helper()
	s := &Server{Dir: dir, t: t, host: localhost{}, inherited: Environ()}
	listen := func(setting string) string {
		addr := FreeAddr(t)
		s.Env = append(s.Env, setting+"="+addr)
		return "http://" + addr
	}
	s.S3 = listen("HANGAR_S3_ADDR")
	s.K2V = listen("HANGAR_K2V_ADDR")
	s.Web = listen("HANGAR_WEB_ADDR")
	s.Admin = listen("HANGAR_ADMIN_ADDR")
	s.Env = append(s.Env, env...)

	t.Cleanup(s.Stop)
	return s
}

// NewMachine prepares a server on a host of its own, as after a fresh installation: it has no settings
// but env, and inherits only PATH. Start it with Launch. It uses the default ports of that host, so
// its endpoint fields are empty.
func NewMachine(t testing.TB, host Host, dir string, env ...string) *Server {
	return &Server{Dir: dir, Env: env, t: t, host: host, inherited: []string{"PATH=" + os.Getenv("PATH")}}
}

// Addr returns the host and port of one of a server's endpoints.
func Addr(endpoint string) string { return strings.TrimPrefix(endpoint, "http://") }

// Launch starts a long-running command, such as "server" or "join", with env added for this start. It
// does not wait. The process is killed when the test ends.
func (s *Server) Launch(env []string, args ...string) *Process {
	s.t.Helper()
	s.launch(env, args...)
	s.t.Cleanup(s.Process.Kill)
	return s.Process
}

// Restart starts a server that is not running, and waits until it is healthy.
func (s *Server) Restart() {
	s.t.Helper()
	s.launch(nil, "server")
	s.Process.AwaitHealthy(s.Admin + "/health")
}

// RestartFailing is Restart for a server that does not become healthy. It waits until S3 answers.
func (s *Server) RestartFailing() {
	s.t.Helper()
	s.launch(nil, "server")
	s.Process.awaitStatus(s.S3+"/", http.StatusForbidden) // the request is not signed
}

// launch leaves the process to the cleanup of NewServer, so that a restarted server outlives the
// cleanups that still need it.
func (s *Server) launch(env []string, args ...string) {
	s.t.Helper()
	line := slices.Concat(s.Wrapper, s.commandLine(args))
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = slices.Concat(s.inherited, s.Env, env)
	s.Process = runLogged(s.t, s.host.Name(), cmd, s.host.Start)
}

func (s *Server) commandLine(args []string) []string {
	binary := s.Binary
	if binary == "" {
		binary = Bin(s.t, "hangar")
	}
	return slices.Concat([]string{binary}, args, []string{"--data", s.Dir})
}

// Hangar runs a command that must succeed, and returns its stdout and stderr. The command gets none of
// the server's settings, and finds the server through the data directory.
func (s *Server) Hangar(args ...string) string {
	s.t.Helper()
	out, err := s.TryHangar(args...)
	if err != nil {
		s.t.Fatalf("expected `hangar %s` to succeed on %s, got: %v\n%s", strings.Join(args, " "), s.Dir, err, out)
	}
	return out
}

// TryHangar is Hangar for a command that may fail.
func (s *Server) TryHangar(args ...string) (string, error) {
	var out strings.Builder
	err := s.Exec(&out, &out, args...)
	return out.String(), err
}

// Exec is TryHangar with separate output streams.
func (s *Server) Exec(stdout, stderr io.Writer, args ...string) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), commandTimeout)
	defer cancel()

	line := s.commandLine(args)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Env = s.inherited
	cmd.Stdout, cmd.Stderr = stdout, stderr
	return runChecked(s.t, cmd, s.host.Run)
}

// PID returns the id of the newest process.
func (s *Server) PID() int { return s.Process.PID() }

// Kill ends the process as kill -9 does.
func (s *Server) Kill() { s.Process.Kill() }

// Stop asks the process, if there is one, to exit and waits for it.
func (s *Server) Stop() {
	if s.Process != nil {
		s.Process.Stop()
	}
}

// Output returns the output of the newest process so far.
func (s *Server) Output() string { return s.Process.Output() }

// AdminCall sends one Admin API request with AdminToken, and decodes the response.
func (s *Server) AdminCall(method, path string, in, out any) {
	s.t.Helper()
	require.NoError(s.t, AdminCall(s.Admin, method, path, in, out))
}
