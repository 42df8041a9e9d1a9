//go:build compose

package compose

import (
	"bytes"
	"debug/elf"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// minioFiles are compose files as people have them for MinIO, with the user and the password
// that each names. All end with a bucket called uploads.
var minioFiles = []struct{ file, user, password string }{
	{"01-photos", "photos", "photos-secret"},
	{"02-wiki", "wiki", "wikiwiki"},
	{"03-folder-is-a-bucket", "minio", "minio123"},
	{"04-older-names", "AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"},
	{"05-other-port", "admin", "adminadmin"},
	{"06-web-application", "application", "0123456789abcdef"},
	{"07-monitored", "root", "rootroot"},
	{"08-secrets-in-files", "filed", "filed-secret"},
	{"09-no-credentials", "minioadmin", "minioadmin"},
	{"10-lifecycle", "backup", "backup-secret"},
}

// minioImage names the image that takes the place of MinIO's.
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

// TestMinIOFiles starts each with the names of the images changed, and nothing else.
func TestMinIOFiles(t *testing.T) {
	server := minioImage(t)
	client := clientImage(t, server)
	for _, f := range minioFiles {
		t.Run(f.file, func(t *testing.T) {
			folder := t.TempDir()
			must(t, os.WriteFile(filepath.Join(folder, "user"), []byte(f.user+"\n"), 0o600))
			must(t, os.WriteFile(filepath.Join(folder, "password"), []byte(f.password), 0o600))
			must(t, os.MkdirAll(filepath.Join(folder, "store", "uploads"), 0o700))
			port := freePort(t)
			d := &deployment{t: t, environ: append(os.Environ(), "COMPOSE_PROJECT_NAME=hangar-test-"+f.file, "MINIO_IMAGE="+server, "MC_IMAGE="+client, "PORT=127.0.0.1:"+port, "FOLDER="+folder)}
			compose := func(args ...string) (string, error) {
				name, all := composeCommand(append([]string{"-f", "minio/" + f.file + ".yaml"}, args...))
				return d.command(name, all...)
			}
			t.Cleanup(func() {
				if t.Failed() {
					logs, _ := compose("logs", "--no-color")
					t.Log(logs)
				}
				if out, err := compose("down", "--volumes", "--timeout", "5"); err != nil {
					t.Error(out, err)
				}
			})
			if _, err := compose("up", "-d"); err != nil {
				t.Fatal(err)
			}
			c := s3.New(s3.Options{BaseEndpoint: aws.String("http://127.0.0.1:" + port), Region: "us-east-1", UsePathStyle: true,
				Credentials: credentials.NewStaticCredentialsProvider(f.user, f.password, "")})
			var err error
			for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(200 * time.Millisecond) {
				if _, err = c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String("uploads"), Key: aws.String("a photo"), Body: strings.NewReader("of somebody")}); err == nil {
					break
				}
			}
			if err != nil {
				t.Fatal(err)
			}
			if _, err := c.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: aws.String("uploads"), Key: aws.String("a photo")}); err != nil {
				t.Error(err)
			}
			containers, err := compose("ps", "-a", "-q")
			must(t, err)
			for id := range strings.FieldsSeq(containers) {
				awaitSettled(d, id, server)
			}
		})
	}
}

// awaitSettled waits until the server's container is healthy, or an init container has ended well.
func awaitSettled(d *deployment, container, server string) {
	d.t.Helper()
	const format = "{{.Config.Image}} {{.State.Status}} {{.State.ExitCode}} {{if .State.Health}}{{.State.Health.Status}}{{else}}healthy{{end}}"
	var state string
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(200 * time.Millisecond) { // polls Docker
		state = strings.TrimSpace(d.run("docker", "inspect", "-f", format, container))
		if state == server+" running 0 healthy" || !strings.HasPrefix(state, server) && strings.HasSuffix(state, " exited 0 healthy") {
			return
		}
	}
	d.t.Errorf("a container is %s", state)
}

// clientImage makes an image with MinIO's client and a shell, as init containers use.
func clientImage(t *testing.T, server string) string {
	t.Helper()
	mc, err := exec.LookPath("mc")
	must(t, err)
	folder := t.TempDir()
	files := map[string]string{"/usr/bin/mc": mc}
	program, err := elf.Open(mc)
	must(t, err)
	defer program.Close()
	if section := program.Section(".interp"); section != nil { // conda-forge's mc needs a loader, though no library
		name, err := section.Data()
		must(t, err)
		loader := strings.TrimRight(string(name), "\x00")
		files[loader] = loader
	}
	for to, from := range files {
		content, err := os.ReadFile(from)
		must(t, err)
		to = filepath.Join(folder, "root", to)
		must(t, os.MkdirAll(filepath.Dir(to), 0o755))
		must(t, os.WriteFile(to, content, 0o700))
	}
	must(t, os.WriteFile(filepath.Join(folder, "Dockerfile"), fmt.Appendf(nil, `FROM %s AS server
FROM scratch
COPY --from=server /minio-tools /bin/sh
COPY --from=server /minio-tools /bin/bash
COPY --from=server /minio-tools /bin/sleep
COPY --from=server /tmp /tmp
COPY root /
ENV PATH=/usr/bin:/bin MC_CONFIG_DIR=/tmp/.mc
ENTRYPOINT ["mc"]
`, server), 0o600))
	const name = "hangar-test-mc"
	if out, err := exec.CommandContext(t.Context(), "docker", "build", "-q", "-t", name, folder).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() { _ = exec.Command("docker", "rmi", name).Run() }) // the test's context is over
	return name
}
