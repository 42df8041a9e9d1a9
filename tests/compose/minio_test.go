//go:build compose

package compose

import (
	"bytes"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// minioFiles lists typical Compose files for MinIO, with the root credentials of each file. Every
// file creates a bucket named uploads.
var minioFiles = []struct{ file, user, password string }{
	{"01-photos", "photos", "photos-secret"},
	{"02-wiki", "wiki", "wikiwiki"},
	{"03-folder-is-a-bucket", "minio", "minio123"},
	{"04-older-names", "AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"},
	{"05-other-port", "admin", "adminadmin"},
	{"06-web-application", "application", "0123456789abcdef"},
	{"07-monitored", "root", "rootroot"},
	{"08-secrets-in-files", "filed", "filed-secret"},
	{"09-default-credentials", "minioadmin", "minioadmin"},
	{"10-lifecycle", "backup", "backup-secret"},
	{"11-strict-shell", "traces", "traces-secret"},
	{"12-mc-in-the-server", "site", "site-secret"},
	{"13-bitnami", "shop", "shop-secret"},
	{"14-encrypted", "chat", "chat-secret"},
	{"15-several-drives", "archive", "archive-secret"},
}

// minioImage returns the name of Hangar's drop-in replacement for the MinIO image. Without Docker,
// the test is skipped.
func minioImage(t *testing.T) string {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "docker", "info").CombinedOutput(); err != nil {
		t.Skipf("Docker is not here: %s", bytes.TrimSpace(out))
	}
	tag := os.Getenv("HANGAR_IMAGES_TAG")
	if tag == "" {
		t.Fatal("HANGAR_IMAGES_TAG names no images: run make compose-test")
	}
	return "hangar-minio:" + tag
}

// minioProject is the Compose project of a file in the directory minio. The project and its volumes
// are removed when the test ends.
type minioProject struct {
	*deployment
	file, port string
}

func newMinIOProject(t *testing.T, name string, environ ...string) *minioProject {
	p := &minioProject{file: "minio/" + name + ".yaml", port: freePort(t)}
	p.deployment = &deployment{t: t, environ: slices.Concat(os.Environ(), environ, []string{"COMPOSE_PROJECT_NAME=hangar-test-" + name, "PORT=127.0.0.1:" + p.port})}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(p.compose("logs", "--no-color"))
		}
		p.compose("down", "--volumes", "--timeout", "5")
	})
	return p
}

func (p *minioProject) compose(args ...string) string {
	p.t.Helper()
	name, all := composeCommand(append([]string{"-f", p.file}, args...))
	return p.run(name, all...)
}

// up starts the project with the given server image, and waits for all containers.
func (p *minioProject) up(server string) {
	p.t.Helper()
	p.environ = append(p.environ, "MINIO_IMAGE="+server)
	p.compose("up", "-d")
	for id := range strings.FieldsSeq(p.compose("ps", "-a", "-q")) {
		awaitSettled(p.deployment, id, server)
	}
}

func (p *minioProject) client(user, password string) *s3.Client {
	return harness.SDKWithKey("http://127.0.0.1:"+p.port, user, password)
}

// TestMinIOFiles starts each file of minioFiles with only the image names changed.
func TestMinIOFiles(t *testing.T) {
	server := minioImage(t)
	client := peerImage(t, server, "mc", "mc")
	for _, f := range minioFiles {
		t.Run(f.file, func(t *testing.T) {
			folder := t.TempDir()
			require.NoError(t, os.WriteFile(filepath.Join(folder, "user"), []byte(f.user+"\n"), 0o600))
			require.NoError(t, os.WriteFile(filepath.Join(folder, "password"), []byte(f.password), 0o600))
			require.NoError(t, os.MkdirAll(filepath.Join(folder, "store", "uploads"), 0o700))
			p := newMinIOProject(t, f.file, "MC_IMAGE="+client, "FOLDER="+folder)
			p.up(server)
			c := p.client(f.user, f.password)
			require.Eventually(t, "an upload succeeds", func() error {
				_, err := c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String("uploads"), Key: aws.String("a photo"), Body: strings.NewReader("of somebody")})
				return err
			})
			if _, err := c.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: aws.String("uploads"), Key: aws.String("a photo")}); err != nil {
				t.Error(err)
			}

			id := strings.TrimSpace(p.run("docker", "ps", "-q", "--filter", "label=com.docker.compose.project=hangar-test-"+f.file))
			if out := p.run("docker", "exec", id, "hangar", "bucket", "list"); !strings.Contains(out, "uploads") {
				t.Errorf("hangar bucket list: %s", out)
			}
		})
	}
	t.Run("takeover", func(t *testing.T) { takeOverVolume(t, server, client) })
}

// takeOverVolume writes users and data with the real MinIO, and then changes only the image name to
// Hangar's.
func takeOverVolume(t *testing.T, server, client string) {
	minio := peerImage(t, server, "minio", "docker-entrypoint.sh")
	p := newMinIOProject(t, "takeover", "MC_IMAGE="+client)
	versions := func() (all string) {
		for _, id := range []string{"admin", "app", "worker"} {
			c := p.client(id, id+"-secret")
			list, err := c.ListObjectVersions(t.Context(), &s3.ListObjectVersionsInput{Bucket: aws.String("uploads")})
			require.NoError(t, err)
			for _, v := range list.Versions {
				o, err := c.GetObject(t.Context(), &s3.GetObjectInput{Bucket: aws.String("uploads"), Key: v.Key, VersionId: v.VersionId})
				require.NoError(t, err)
				content, err := io.ReadAll(o.Body)
				require.NoError(t, errors.Join(err, o.Body.Close()))
				all += fmt.Sprintln(id, *v.Key, *v.VersionId, *v.ETag, string(content))
			}
		}
		return all
	}

	p.up(minio)
	p.compose("run", "--rm", "-T", "fill")
	want := versions()
	for _, image := range []string{server, minio, server} {
		p.up(image)
		if got := versions(); got != want || strings.Count(got, "first") != 3 {
			t.Fatalf("with %s:\n%s\nwant\n%s", image, got, want)
		}
	}

	p.compose("exec", "-T", "minio", "hangar", "status")
	p.compose("exec", "-T", "minio", "hangar", "minio", "cleanup", "--yes")
	if left := p.compose("exec", "-T", "minio", "ls", "-A", "/export"); strings.TrimSpace(left) != ".hangar" || versions() != want {
		t.Errorf("after the cleanup the volume has %s", left)
	}
}

// awaitSettled waits until the server's container is healthy, or an init container has exited with
// code 0.
func awaitSettled(d *deployment, container, server string) {
	d.t.Helper()
	const format = "{{.Config.Image}} {{.State.Status}} {{.State.ExitCode}} {{if .State.Health}}{{.State.Health.Status}}{{else}}healthy{{end}}"
	require.Eventually(d.t, "the container is healthy or has finished", func() error {
		state := strings.TrimSpace(d.run("docker", "inspect", "-f", format, container))
		finished := !strings.HasPrefix(state, server) && strings.HasSuffix(state, " exited 0 healthy")
		return require.That(finished || state == server+" running 0 healthy", "got %s", state)
	}, require.Within(2*time.Minute))
}

// peerImage builds a variant of the server image, in which the real minio or mc replaces Hangar's
// binary of that name.
func peerImage(t *testing.T, server, command, entrypoint string) string {
	t.Helper()
	path, err := exec.LookPath(command)
	require.NoError(t, err)
	folder := t.TempDir()
	files := map[string]string{"/usr/bin/" + command: path}
	program, err := elf.Open(path)
	require.NoError(t, err)
	defer program.Close()

	if section := program.Section(".interp"); section != nil { // conda-forge's builds need the dynamic loader, although they load no library
		name, err := section.Data()
		require.NoError(t, err)
		loader := strings.TrimRight(string(name), "\x00")
		files[loader] = loader
	}

	for to, from := range files {
		content, err := os.ReadFile(from)
		require.NoError(t, err)
		to = filepath.Join(folder, "root", to)
		require.NoError(t, os.MkdirAll(filepath.Dir(to), 0o755))
		require.NoError(t, os.WriteFile(to, content, 0o700))
	}

	require.NoError(t, os.WriteFile(filepath.Join(folder, "Dockerfile"), fmt.Appendf(nil, `FROM %s
RUN rm /usr/bin/%s
COPY root /
ENTRYPOINT [%q]
`, server, command, entrypoint), 0o600))

	name := "hangar-test-" + command
	if out, err := exec.CommandContext(t.Context(), "docker", "build", "-q", "-t", name, folder).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() { _ = exec.Command("docker", "rmi", name).Run() }) // the test's context has ended
	return name
}
