package copies

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// failure is the panic value that ends a run. A run cannot use t.Fatal, because shrinking continues
// after a failed run.
type failure struct{ error }

func failf(format string, args ...any) { panic(failure{fmt.Errorf(format, args...)}) }

func must(err error) {
	if err != nil {
		panic(failure{err})
	}
}

func value[T any](v T, err error) T {
	must(err)
	return v
}

// attempt calls f and returns its failure, if any.
func attempt(f func()) (err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case failure:
			err = r.error
		default:
			panic(r)
		}
	}()
	f()
	return nil
}

// await polls another process until the given check succeeds.
func await(what string, check func() error) {
	if err := require.Poll(context.Background(), check, require.Within(3*time.Minute)); err != nil {
		failf("expected: %s; %w", what, err)
	}
}

// lab starts the servers of one run in one temporary folder.
type lab struct {
	t        *testing.T
	ctx      context.Context
	bin, dir string
	servers  []*server
}

// inLab runs f, and afterwards removes the servers that f started and their data.
func inLab(t *testing.T, f func(*lab)) error {
	l := &lab{t: t, ctx: t.Context(), bin: harness.Bin(t, "hangar"), dir: t.TempDir()}
	defer func() {
		for _, s := range l.servers {
			s.signal(syscall.SIGKILL)
		}
		if err := os.RemoveAll(l.dir); err != nil {
			t.Error(err)
		}
	}()
	return attempt(func() { f(l) })
}

// server is one hangar server, which keeps its addresses when it is restarted.
type server struct {
	*lab
	*s3.Client
	name, s3URL, adminURL string
	// env is added to the environment of each start.
	env     []string
	process *harness.Process
}

func (l *lab) newServer(name string, env ...string) *server {
	s := &server{lab: l, name: name, s3URL: "http://" + value(harness.FindAddr()), adminURL: "http://" + value(harness.FindAddr()), env: env}
	s.Client = harness.SDK(s.s3URL)
	l.servers = append(l.servers, s)
	return s
}

func (l *lab) startServer(name string, env ...string) *server {
	s := l.newServer(name, env...)
	s.start()
	return s
}

// path returns the path of one of the server's files or directories.
func (s *server) path(name string) string { return filepath.Join(s.dir, s.name+"-"+name) }

func (s *server) environ(more ...string) []string {
	return slices.Concat(harness.Environ(), harness.ClientEnv(s.dir, s.s3URL), []string{"HANGAR_ADMIN_TOKEN=" + harness.AdminToken, "XDG_STATE_HOME=" + s.path("state")}, more)
}

// launch starts the server process, without waiting until the server is ready.
func (s *server) launch(env ...string) {
	cmd := exec.Command(s.bin, "server", "--data", s.path("data"))
	cmd.Env = s.environ(slices.Concat([]string{
		"HANGAR_S3_ADDR=" + strings.TrimPrefix(s.s3URL, "http://"), "HANGAR_ADMIN_ADDR=" + strings.TrimPrefix(s.adminURL, "http://"),
		"HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR=", "HANGAR_DEFAULT_ACCESS_KEY=" + harness.AccessKey, "HANGAR_DEFAULT_SECRET_KEY=" + harness.SecretKey,
	}, s.env, env)...)
	s.process = value(harness.Launch(s.t, cmd, (*exec.Cmd).Start))
}

func (s *server) start(env ...string) {
	s.launch(env...)
	s.awaitHealth(http.StatusOK)
}

// awaitHealth waits until the server has started and /health returns the wanted status.
func (s *server) awaitHealth(want int) (body string) {
	await("the health of "+s.name, func() error {
		select {
		case <-s.process.Done():
			failf("%s has ended:\n%s", s.name, s.process.Output())
		default:
		}
		status, text, err := s.get(s.adminURL+"/health", "")
		body = text
		if err == nil && (status != want || strings.Contains(text, "ready: ")) {
			err = fmt.Errorf("%d %s", status, text)
		}
		return err
	})
	return body
}

func (s *server) get(url, token string) (status int, body string, err error) {
	req := value(http.NewRequestWithContext(s.ctx, http.MethodGet, url, nil))
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text), err
}

// signal sends a signal and waits for the process to exit.
func (s *server) signal(sig syscall.Signal) {
	if s.process == nil {
		return
	}
	select {
	case <-s.process.Done():
	default:
		_ = child.Signal(s.process.PID(), sig) // fails only if the process has just ended
		<-s.process.Done()
	}
}

func (s *server) restart(env ...string) {
	s.signal(syscall.SIGTERM)
	s.start(env...)
}

// wipe kills the server and deletes all its data.
func (s *server) wipe() {
	s.signal(syscall.SIGKILL)
	for _, folder := range append(value(glob.In(s.dir, s.name+"-disk*")), s.path("data"), s.path("state")) {
		must(os.RemoveAll(folder))
	}
}

// try runs a hangar command against the server.
func (s *server) try(args ...string) (output string, err error) {
	cmd := exec.CommandContext(s.ctx, s.bin, append([]string{"--data", s.path("data")}, args...)...)
	cmd.Env = s.environ()
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (s *server) hangar(args ...string) string {
	out, err := s.try(args...)
	if err != nil {
		failf("command: hangar %s at %s: %w\n%s", strings.Join(args, " "), s.name, err, out)
	}
	return out
}

// kind is the versioning state of a bucket.
type kind int

const (
	unversioned kind = iota
	versioned
	locked
	suspended
)

func (s *server) createBucket(name string, k kind) {
	value(s.CreateBucket(s.ctx, &s3.CreateBucketInput{Bucket: &name, ObjectLockEnabledForBucket: aws.Bool(k == locked)}))
	if k == versioned {
		s.setVersioning(name, k)
	}
}

func (s *server) setVersioning(bucket string, k kind) {
	status := map[kind]types.BucketVersioningStatus{suspended: types.BucketVersioningStatusSuspended}[k]
	to := &types.VersioningConfiguration{Status: cmp.Or(status, types.BucketVersioningStatusEnabled)}
	value(s.PutBucketVersioning(s.ctx, &s3.PutBucketVersioningInput{Bucket: &bucket, VersioningConfiguration: to}))
}

func (s *server) replicate(bucket string, to *server, flags ...string) string {
	return s.hangar(append([]string{"replicate", "add", bucket, to.s3URL + "/" + bucketName, "--name", to.name}, flags...)...)
}

// targetStatus is a part of the answer to GetReplicationStatus.
type targetStatus struct {
	State, Mode, Problem string
	Mutual               bool
	Refusals             []struct{ Key, Reason string }
	Compared             struct{ Mended int }
	Target               struct {
		Name          string
		GlobalAliases []string
	}
}

// awaitRest waits until replication from a bucket to a target is idle.
func (s *server) awaitRest(bucket string, to *server) targetStatus {
	return s.awaitState(bucket, to, "current", "ahead", "incomplete")
}

func (s *server) awaitState(bucket string, to *server, states ...string) (status targetStatus) {
	await("replication from "+s.name+" to "+to.name, func() error {
		var all struct{ Targets []targetStatus }
		if err := harness.AdminCall(s.adminURL, http.MethodGet, "/v2/GetReplicationStatus", nil, &all); err != nil {
			return err
		}
		for _, status = range all.Targets {
			if status.Target.Name == to.name && slices.Contains(status.Target.GlobalAliases, bucket) && slices.Contains(states, status.State) {
				return nil
			}
		}
		return fmt.Errorf("%+v", all.Targets)
	})
	return status
}

func (s *server) awaitEncrypted() {
	await("encryption at "+s.name, func() error {
		var status struct {
			SecretsSealed bool
			OldData       struct {
				Finished bool
				Problem  string
			}
		}
		err := harness.AdminCall(s.adminURL, http.MethodGet, "/v2/GetSealStatus", nil, &status)
		if err == nil && (!status.SecretsSealed || !status.OldData.Finished) {
			err = fmt.Errorf("%+v", status)
		}
		return err
	})
}
