// Package platforms tests a build for another operating system or processor in an emulator.
// run.sh builds the binary and prepares the emulator.
package platforms

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// build is a hangar binary and the emulator that runs it.
type build struct{ emulator, binary string }

func (b build) isWindows() bool { return filepath.Ext(b.binary) == ".exe" }

// path converts an absolute path of this machine to the form that the binary expects.
func (b build) path(local string) string {
	if b.isWindows() {
		return "Z:" + strings.ReplaceAll(local, "/", `\`) // Wine's drive for the root directory
	}
	return local
}

// server is an emulated server and its data directory.
type server struct {
	*harness.Server
	build
	t   *testing.T
	dir string // Dir in the form of this machine
}

func newServer(t *testing.T, b build) *server {
	t.Helper()
	s := prepareServer(t, b, filepath.Join(t.TempDir(), "my data"))
	s.start()
	return s
}

func prepareServer(t *testing.T, b build, dir string) *server {
	s := harness.NewServer(t, b.path(dir), "HANGAR_DEFAULT_ACCESS_KEY="+harness.AccessKey, "HANGAR_DEFAULT_SECRET_KEY="+harness.SecretKey)
	s.Wrapper = []string{b.emulator}
	s.Binary = b.binary
	return &server{Server: s, build: b, t: t, dir: dir}
}

func (s *server) start() {
	s.t.Helper()
	s.Launch(nil, "server").AwaitHealthy(s.Admin + "/health")
}

// hangar runs a command of the emulated binary against the server.
func (s *server) hangar(args ...string) {
	s.t.Helper()
	harness.Command(s.t, nil, s.emulator, append([]string{s.binary, "--data", s.path(s.dir)}, args...)...)
}

const bucket = "photos"

// objects holds the contents of the bucket by key.
type objects map[string][]byte

// upload adds objects of each storage form: inline in the metadata row, in a separate body file,
// and in several blocks. The object keys are not valid file names on Windows.
func (o objects) upload(t *testing.T, endpoint string) {
	t.Helper()
	for _, size := range []int{0, 100, 2 << 10, 300 << 10, 5<<20 + 1} {
		key, content := fmt.Sprintf(`CON/a:b\ü?%d`, len(o)), make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{byte(len(o))}).Read(content[:size/2]) // the other half compresses
		_, err := harness.SDK(endpoint).PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String(bucket), Key: &key, Body: bytes.NewReader(content)})
		if err != nil {
			t.Fatal(err)
		}
		o[key] = content
	}
}

// verify checks that the bucket holds exactly these objects.
func (o objects) verify(t *testing.T, endpoint string) {
	t.Helper()
	client := harness.SDK(endpoint)
	list, err := client.ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: aws.String(bucket)})
	if err != nil {
		t.Fatal(err)
	}
	if len(list.Contents) != len(o) {
		t.Errorf("the bucket lists %d objects, want %d", len(list.Contents), len(o))
	}

	for key, want := range o {
		out, err := client.GetObject(t.Context(), &s3.GetObjectInput{Bucket: aws.String(bucket), Key: &key})
		if err != nil {
			t.Fatalf("%s: %v", key, err)
		}
		got, err := io.ReadAll(out.Body)
		_ = out.Body.Close() // the body was only read
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: read %d bytes that differ from the %d uploaded: %v", key, len(got), len(want), err)
		}
	}
}

func TestEmulatedServer(t *testing.T) {
	t.Parallel()
	b := build{os.Getenv("HANGAR_TEST_EMULATOR"), os.Getenv("HANGAR_TEST_BINARY")}
	if b.emulator == "" {
		t.Skip("make emulator-test runs it")
	}
	s, stored := newServer(t, b), objects{}
	endpoint := s.S3
	if _, err := harness.SDK(endpoint).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: aws.String(bucket)}); err != nil {
		t.Fatal(err)
	}

	second := prepareServer(t, b, s.dir).Launch(nil, "server")
	if code, err := second.Wait(2 * time.Minute); err != nil || code != 1 || !strings.Contains(second.Output(), "in use by another hangar server") {
		t.Errorf("a second server on the directory: exit code %d, %v\n%s", code, err, second.Output())
	}

	// The second round recovers from Badger's tables as well as from the write-ahead logs.
	for range 2 {
		stored.upload(t, endpoint)
		s.Kill()
		s.start()
		stored.verify(t, endpoint)
	}
	s.hangar("meta", "snapshot", "--all")

	backup := b.path(filepath.Join(t.TempDir(), "backup"))
	s.hangar("backup", backup, "--new")
	stored.upload(t, endpoint)
	s.hangar("backup", backup, "--verify")
	s.Kill()
	if out := s.Output(); strings.Contains(out, "ERROR") {
		t.Errorf("the server logged errors:\n%s", out)
	}

	restored := newServer(t, b)
	restored.hangar("restore", backup)
	stored.verify(t, restored.S3)

	// The native build reads the data directory of the emulated build.
	stored.verify(t, harness.StartOn(t, s.dir).S3)

	if b.isWindows() { // a program under qemu-user cannot start another without binfmt_misc
		t.Run("several disks", func(t *testing.T) { testDiskProcesses(t, b) })
		t.Run("missing secret file", func(t *testing.T) { testMissingSecretFile(t, b) })
	}
}

// Other systems look for a relative file in /run/secrets, and start without it.
func testMissingSecretFile(t *testing.T, b build) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, b.emulator, b.binary, "minio", "server", "--address", harness.FreeAddr(t), b.path(t.TempDir()))
	cmd.Env = append(os.Environ(), "MINIO_ROOT_PASSWORD_FILE=password")

	const want = "MINIO_ROOT_PASSWORD_FILE: open password"
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
		t.Errorf("got %v, want a refusal with %q:\n%s", err, want, out)
	}
}

// Wine shows the /proc of its host, which must not be taken for the server's own.
func testDiskProcesses(t *testing.T, b build) {
	s := prepareServer(t, b, t.TempDir())
	s.Launch(nil, "server", "--disks", b.path(t.TempDir())+","+b.path(t.TempDir())).AwaitHealthy(s.Admin + "/health")
	require.Value(harness.SDK(s.S3).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: aws.String(bucket)}))(t)

	stored := objects{}
	stored.upload(t, s.S3)
	stored.verify(t, s.S3)
}
