package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"hangar.example/hangar.git/tests/harness"
)

func TestAWSCLI(t *testing.T) {
	t.Parallel()
	harness.EachVersion(t, "aws", testAWSCLI)
}

func testAWSCLI(t *testing.T, program string) {
	s := sharedServer(t)
	home := t.TempDir()
	env := harness.ClientEnv(home, s.S3)
	aws := func(args ...string) string {
		t.Helper()
		return harness.Command(t, env, program, append([]string{"--endpoint-url", s.S3}, args...)...)
	}
	small, large := filepath.Join(home, "small.txt"), filepath.Join(home, "large.bin")
	writeFile(t, small, []byte("hello hangar\n"))
	writeFile(t, large, content(1, 20<<20)) // above the client's multipart threshold
	bucket := "awscli-bucket"

	aws("s3", "mb", "s3://"+bucket)
	aws("s3", "cp", small, "s3://"+bucket+"/dir/small.txt")
	aws("s3", "cp", large, "s3://"+bucket+"/dir/large.bin", "--metadata", "color=blue")
	if out := aws("s3", "ls", "s3://"+bucket+"/", "--recursive"); !strings.Contains(out, "dir/small.txt") || !strings.Contains(out, "20971520 dir/large.bin") {
		t.Fatalf("ls printed %q", out)
	}
	if out := aws("s3", "ls", "s3://"+bucket); !strings.Contains(out, "PRE dir/") {
		t.Fatalf("ls printed %q", out)
	}
	aws("s3", "cp", "s3://"+bucket+"/dir/large.bin", filepath.Join(home, "back.bin"))
	same(t, large, filepath.Join(home, "back.bin"))
	if out := aws("s3api", "head-object", "--bucket", bucket, "--key", "dir/large.bin"); !strings.Contains(out, `"color": "blue"`) {
		t.Fatalf("head-object printed %s", out)
	}
	aws("s3", "cp", "s3://"+bucket+"/dir/large.bin", "s3://"+bucket+"/copy.bin")
	aws("s3", "mv", "s3://"+bucket+"/dir/small.txt", "s3://"+bucket+"/moved ü+%.txt")
	if out := aws("s3", "cp", "s3://"+bucket+"/moved ü+%.txt", "-"); out != "hello hangar\n" {
		t.Fatalf("read back %q", out)
	}
	presigned := strings.TrimSpace(aws("s3", "presign", "s3://"+bucket+"/moved ü+%.txt"))
	if out := harness.Command(t, nil, "curl", "-sf", presigned); out != "hello hangar\n" {
		t.Fatalf("presigned GET returned %q", out)
	}
	aws("s3", "sync", home, "s3://"+bucket+"/sync", "--exclude", "*", "--include", "*.bin")
	if out := aws("s3api", "get-bucket-location", "--bucket", bucket); !strings.Contains(out, harness.Region) {
		t.Fatalf("location %s", out)
	}
	aws("s3", "rm", "s3://"+bucket, "--recursive")
	aws("s3", "rb", "s3://"+bucket)
	if out := aws("s3", "ls"); strings.Contains(out, bucket) || !strings.Contains(out, harness.Bucket) {
		t.Fatalf("buckets %q", out)
	}
}

func same(t *testing.T, a, b string) {
	t.Helper()
	x, err := os.ReadFile(a)
	if err != nil {
		t.Fatal(err)
	}
	y, err := os.ReadFile(b)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(x, y) {
		t.Fatalf("%s and %s differ", a, b)
	}
}

func TestBoto3(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	python(t, "testdata/boto3_client.py", append(harness.ClientEnv(t.TempDir(), s.S3), "BUCKET="+harness.Bucket)...)
	python(t, "testdata/boto3_protection.py", harness.ClientEnv(t.TempDir(), s.S3)...)
}

// TestK2VByBotocore: a client of another ecosystem, by the specification alone.
func TestK2VByBotocore(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	python(t, "testdata/k2v_client.py", append(harness.ClientEnv(t.TempDir(), s.S3), "K2V="+s.K2V, "K2V_BUCKET="+newBucket(t, s))...)
}

// python runs a script with the pinned boto3.
func python(t *testing.T, script string, env ...string) {
	t.Helper()
	libraries := filepath.Join(tools, "python", "quick")
	needLibraries(t, libraries)
	cmd := exec.Command(filepath.Join(libraries, "bin", "python"), script)
	cmd.Env = append(harness.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("%s", out)
}

func TestRcloneSyncAndCheck(t *testing.T) {
	t.Parallel()
	harness.EachVersion(t, "rclone", testRcloneSyncAndCheck)
}

func testRcloneSyncAndCheck(t *testing.T, program string) {
	s := sharedServer(t)
	home := t.TempDir()
	env := harness.ClientEnv(home, s.S3)
	tree := filepath.Join(home, "tree")
	files := harness.Size(400, 2000)
	for i := range files {
		size := (i * 37) % 9000
		if i%400 == 0 {
			size = 6 << 20
		}
		writeFile(t, filepath.Join(tree, fmt.Sprintf("d%02d", i%40), fmt.Sprintf("file %04d ä.dat", i)), content(uint64(i), size))
	}
	remote := "hangar:" + harness.Bucket + "/rclone"
	harness.Command(t, env, program, "sync", tree, remote, "--transfers", "8")
	harness.Command(t, env, program, "check", tree, remote)
	harness.Command(t, env, program, "check", "--download", tree, remote)
	// A second sync finds nothing to do; a deletion is carried over.
	if err := os.RemoveAll(filepath.Join(tree, "d07")); err != nil {
		t.Fatal(err)
	}
	harness.Command(t, env, program, "sync", tree, remote)
	harness.Command(t, env, program, "check", tree, remote)
	if out := harness.Command(t, env, program, "size", "--json", remote); !strings.Contains(out, fmt.Sprintf(`"count":%d,`, files-files/40)) {
		t.Fatalf("size printed %q", out)
	}
	harness.Command(t, env, program, "purge", remote)

	kept := "hangar:" + newBucket(t, s)
	harness.Command(t, env, program, "backend", "versioning", kept, "Enabled")
	file := filepath.Join(t.TempDir(), "f")
	for _, body := range []string{"one", "two"} {
		writeFile(t, file, []byte(body))
		harness.Command(t, env, program, "copyto", file, kept+"/f")
	}
	old, _, _ := strings.Cut(harness.Command(t, env, program, "lsf", "--s3-versions", kept, "--include", "f-v*"), "\n")
	if got := harness.Command(t, env, program, "cat", "--s3-versions", kept+"/"+old); got != "one" {
		t.Errorf("the old version is %q", got)
	}
}

func TestRestic(t *testing.T) {
	t.Parallel()
	harness.EachVersion(t, "restic", testRestic)
}

func testRestic(t *testing.T, program string) {
	s := sharedServer(t)
	home := t.TempDir()
	env := append(harness.ClientEnv(home, s.S3), "RESTIC_REPOSITORY=s3:"+s.S3+"/"+newBucket(t, s)+"/restic")
	src := filepath.Join(home, "src")
	for i := range 60 {
		writeFile(t, filepath.Join(src, fmt.Sprint("f", i)), content(uint64(i), 200_000))
	}
	harness.Command(t, env, program, "init")
	harness.Command(t, env, program, "backup", src)
	writeFile(t, filepath.Join(src, "f1"), []byte("changed"))
	harness.Command(t, env, program, "backup", src)
	harness.Command(t, env, program, "check", "--read-data")
	target := filepath.Join(home, "restored")
	harness.Command(t, env, program, "restore", "latest", "--target", target)
	for i := range 60 {
		same(t, filepath.Join(src, fmt.Sprint("f", i)), filepath.Join(target, src, fmt.Sprint("f", i)))
	}
	harness.Command(t, env, program, "forget", "--keep-last", "1", "--prune")
	harness.Command(t, env, program, "check", "--read-data")
}

func TestDuplicity(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	home := t.TempDir()
	src, repository := filepath.Join(home, "src"), "boto3+s3://"+harness.Bucket+"/duplicity"
	duplicity := func(args ...string) {
		t.Helper()
		options := []string{"--no-encryption", "--s3-endpoint-url", s.S3, "--s3-region-name", harness.Region, "--volsize", "5", "--archive-dir", filepath.Join(home, "cache")}
		harness.Command(t, harness.ClientEnv(home, s.S3), "duplicity", append(args[:len(args):len(args)], options...)...)
	}
	for i := range 30 {
		writeFile(t, filepath.Join(src, fmt.Sprint("f", i)), content(uint64(i), 400_000))
	}
	duplicity("full", src, repository)
	changed := filepath.Join(src, "f1")
	writeFile(t, changed, []byte("changed"))
	// Duplicity takes a file for unchanged whose time is the same to the second.
	if later := time.Now().Add(time.Minute); os.Chtimes(changed, later, later) != nil {
		t.Fatal("the time of the file cannot be set")
	}
	duplicity("incremental", src, repository)
	// Whoever lost the machine has the store alone.
	if err := os.RemoveAll(filepath.Join(home, "cache")); err != nil {
		t.Fatal(err)
	}
	target := filepath.Join(home, "restored")
	duplicity("restore", repository, target)
	for i := range 30 {
		same(t, filepath.Join(src, fmt.Sprint("f", i)), filepath.Join(target, fmt.Sprint("f", i)))
	}
}

func TestS3cmd(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	home := t.TempDir()
	host := strings.TrimPrefix(s.S3, "http://")
	cfg := filepath.Join(home, "s3cfg")
	writeFile(t, cfg, []byte(fmt.Sprintf("[default]\naccess_key = %s\nsecret_key = %s\nhost_base = %s\nhost_bucket = %s\nuse_https = False\nbucket_location = %s\nmultipart_chunk_size_mb = 5\n", harness.AccessKey, harness.SecretKey, host, host, harness.Region)))
	s3cmd := func(args ...string) string {
		t.Helper()
		return harness.Command(t, harness.ClientEnv(home, s.S3), "s3cmd", append([]string{"-c", cfg}, args...)...)
	}
	file := filepath.Join(home, "file.bin")
	writeFile(t, file, content(3, 12<<20))
	s3cmd("mb", "s3://s3cmd-bucket")
	s3cmd("put", file, "s3://s3cmd-bucket/a/file.bin")
	if out := s3cmd("ls", "s3://s3cmd-bucket/a/"); !strings.Contains(out, "12582912") {
		t.Fatalf("ls printed %q", out)
	}
	s3cmd("get", "s3://s3cmd-bucket/a/file.bin", filepath.Join(home, "back.bin"))
	same(t, file, filepath.Join(home, "back.bin"))
	s3cmd("cp", "s3://s3cmd-bucket/a/file.bin", "s3://s3cmd-bucket/b")
	s3cmd("info", "s3://s3cmd-bucket/b")
	s3cmd("del", "--recursive", "--force", "s3://s3cmd-bucket/")
	s3cmd("rb", "s3://s3cmd-bucket")
}

func TestMinioGo(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	ctx := harness.Context(t)
	c, err := minio.New(strings.TrimPrefix(s.S3, "http://"), &minio.Options{
		Creds: credentials.NewStaticV4(harness.AccessKey, harness.SecretKey, ""), Region: harness.Region,
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.MakeBucket(ctx, "minio-go-bucket", minio.MakeBucketOptions{Region: harness.Region}); err != nil {
		t.Fatal(err)
	}
	for _, size := range []int{0, 1, 100_000, 17 << 20} {
		minioRoundTrip(ctx, t, c, size)
	}
	// A stream of unknown length is uploaded in parts.
	body := content(9, 18<<20)
	if _, err := c.PutObject(ctx, "minio-go-bucket", "stream", io.MultiReader(bytes.NewReader(body)), -1, minio.PutObjectOptions{PartSize: 6 << 20}); err != nil {
		t.Fatal(err)
	}
	n := 0
	for o := range c.ListObjects(ctx, "minio-go-bucket", minio.ListObjectsOptions{Recursive: true}) {
		if o.Err != nil {
			t.Fatal(o.Err)
		}
		n++
		if err := c.RemoveObject(ctx, "minio-go-bucket", o.Key, minio.RemoveObjectOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if n != 5 {
		t.Fatalf("listed %d objects", n)
	}
	if err := c.RemoveBucket(ctx, "minio-go-bucket"); err != nil {
		t.Fatal(err)
	}
}

func minioRoundTrip(ctx context.Context, t *testing.T, c *minio.Client, size int) {
	t.Helper()
	body := content(uint64(size), size)
	key := fmt.Sprintf("a//b/../%d +%%.bin", size)
	_, err := c.PutObject(ctx, "minio-go-bucket", key, bytes.NewReader(body), int64(size), minio.PutObjectOptions{
		UserMetadata: map[string]string{"Color": "blau"}, ContentType: "application/x-test",
	})
	if err != nil {
		t.Fatalf("%s: %v", key, err)
	}
	o, err := c.GetObject(ctx, "minio-go-bucket", key, minio.GetObjectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	back, err := io.ReadAll(o)
	if err != nil || !bytes.Equal(back, body) {
		t.Fatalf("%s: read %d bytes, %v", key, len(back), err)
	}
	info, err := c.StatObject(ctx, "minio-go-bucket", key, minio.StatObjectOptions{})
	if err != nil || info.Size != int64(size) || info.UserMetadata["Color"] != "blau" || info.ContentType != "application/x-test" {
		t.Fatalf("%s: %+v, %v", key, info, err)
	}
}
