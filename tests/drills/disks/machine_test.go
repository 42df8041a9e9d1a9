package disks

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// machine is a server, and the changes that it has acknowledged.
type machine struct {
	*harness.Server
	t      *testing.T
	facts  drills.Facts
	rounds atomic.Int64
}

func directories(t *testing.T, n int) (paths []string) {
	root := t.TempDir()
	for i := range n {
		paths = append(paths, filepath.Join(root, fmt.Sprint("disk ", i)))
		require.NoError(t, os.Mkdir(paths[i], 0o700))
	}
	return paths
}

func setting(paths []string) string { return "HANGAR_DISKS=" + strings.Join(paths, ",") }

func start(t *testing.T, env ...string) *machine {
	t.Helper()
	env = append(env, "XDG_STATE_HOME="+t.TempDir(), "HANGAR_BLOCKS_RESERVE_MIB=128", "HANGAR_META_RESERVE_MIB=64", "HANGAR_BLOCKS_SEGMENT_MIB=16")
	return &machine{Server: harness.Start(t, env...), t: t}
}

func (m *machine) client() *s3.Client {
	return harness.SDK(m.S3, func(o *s3.Options) { o.Retryer = aws.NopRetryer{} })
}

func random(size int) string {
	b := make([]byte, size)
	rand.Read(b)
	return string(b)
}

// round writes and reads a small and a large object, and deletes most of them. An object whose
// deletion failed may or may not exist, so it is no fact.
func (m *machine) round() error {
	ctx, c, n := harness.Context(m.t), m.client(), m.rounds.Load()
	for _, size := range []int{900, 70_000 + int(n%8/7)<<21} {
		key, body := rand.Text(), random(size)
		if err := m.facts.Put(ctx, c, key, body); err != nil {
			return err
		}
		if err := drills.Expect(ctx, c, key, body, ""); err != nil {
			return err
		}
		if n%3 > 0 {
			m.facts.Forget(key)
			if err := m.facts.Delete(ctx, c, key); err != nil {
				return err
			}
		}
	}

	if n%16 == 0 {
		if err := m.facts.CreateBucket(ctx, c, fmt.Sprint("bucket-", n)); err != nil {
			return err
		}
	}
	m.rounds.Add(1)
	return nil
}

func (m *machine) write() {
	m.t.Helper()
	for range 17 {
		require.NoError(m.t, m.round())
	}
}

// underLoad runs a drill while a client works without retries. Unless mayFail is set, each of its
// requests must succeed.
func (m *machine) underLoad(mayFail bool, drill func()) {
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		pace := time.Tick(100 * time.Millisecond)
		for {
			if err := m.round(); err != nil && (!mayFail || errors.Is(err, bucketmodel.ErrWrong)) {
				m.t.Errorf("under load: %v", err)
			}
			select {
			case <-stop:
				return
			case <-pace:
			}
		}
	}()
	defer func() { close(stop); <-stopped }()
	m.awaitRounds()
	drill()
}

// awaitRounds waits until the client of underLoad has used every kind of request.
func (m *machine) awaitRounds() {
	m.t.Helper()
	want := m.rounds.Load() + 17
	require.Eventually(m.t, "17 more rounds of requests", func() error {
		if m.rounds.Load() < want {
			return errors.New("the client makes no progress")
		}
		return nil
	}, require.Within(2*time.Minute))
}

func (m *machine) check() {
	m.t.Helper()
	ctx := harness.Context(m.t)
	require.NoError(m.t, m.facts.CheckObjects(ctx, m.client()))
	for _, name := range m.facts.Buckets {
		_, err := m.client().HeadBucket(ctx, &s3.HeadBucketInput{Bucket: &name})
		require.NoError(m.t, err)
	}
}

func (m *machine) try(args ...string) (string, error) {
	return harness.TryCommand(m.t, nil, harness.Bin(m.t, "hangar"), append([]string{"--data", m.Dir}, args...)...)
}

func (m *machine) hangar(args ...string) string {
	m.t.Helper()
	out, err := m.try(args...)
	if err != nil {
		status, _ := m.try("status")
		m.t.Fatalf("hangar %q: %v\n%s\n%s", args, err, out, status)
	}
	return out
}

func (m *machine) refuses(reason string, args ...string) {
	m.t.Helper()
	if out, err := m.try(args...); err == nil || !strings.Contains(err.Error(), reason) {
		m.t.Fatalf("hangar %q: got %v, want %q\n%s", args, err, reason, out)
	}
}

func (m *machine) awaitStatus(text string) {
	m.t.Helper()
	require.Eventually(m.t, "the status changes", func() error {
		if out, err := m.try("status"); !strings.Contains(out, text) {
			return errors.Join(fmt.Errorf("the status lacks %q:\n%s", text, out), err)
		}
		return nil
	}, require.Within(2*time.Minute))
}

// awaitLayoutChange waits until the first layout change has begun.
func (m *machine) awaitLayoutChange() {
	m.t.Helper()
	require.Until(m.t, "the layout change has begun", func() bool {
		var l struct{ Version int }
		m.AdminCall("GET", "/v2/GetClusterLayout", nil, &l)
		return l.Version > 1
	})
}

// awaitRedundant waits until the server says that another disk may fail.
func (m *machine) awaitRedundant() {
	m.t.Helper()
	require.Eventually(m.t, "all disks are in sync", func() error { return drills.DisksRedundant(m.Admin) }, require.Within(2*time.Minute))
}

func checkEmpty(t *testing.T, dir string) {
	t.Helper()
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("the server wrote into the mount point of an absent disk: %v, %v", entries, err)
	}
}

// unplug leaves an empty directory in place of a disk, and returns the function that undoes this.
func unplug(t *testing.T, path string) (plug func()) {
	require.NoError(t, errors.Join(os.Rename(path, path+" unplugged"), os.Mkdir(path, 0o700)))
	return func() {
		checkEmpty(t, path)
		require.NoError(t, errors.Join(os.Remove(path), os.Rename(path+" unplugged", path)))
	}
}
