package e2e

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// madeKey is the JSON output of `hangar key create`.
type madeKey struct {
	ID     string `json:"accessKeyId"`
	Secret string `json:"secretAccessKey"`
}

// makeKey creates an access key as described in docs/guide/keys.md.
func makeKey(t *testing.T, s *harness.Server, args ...string) (k madeKey) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(hangarOn(t, s, 0, append([]string{"--json", "key", "create"}, args...)...)), &k))
	return k
}

// env returns the environment of a client that uses the key.
func (k madeKey) env(home, endpoint string) []string {
	return append(harness.ClientEnv(home, endpoint), "AWS_ACCESS_KEY_ID="+k.ID, "AWS_SECRET_ACCESS_KEY="+k.Secret,
		"RCLONE_CONFIG_HANGAR_ACCESS_KEY_ID="+k.ID, "RCLONE_CONFIG_HANGAR_SECRET_ACCESS_KEY="+k.Secret)
}

// TestOrdinaryKeys checks that common clients work unmodified with a key that may only read and
// write one bucket or one prefix.
func TestOrdinaryKeys(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	bucket := newBucket(t, s)
	whole := makeKey(t, s, "whole-"+bucket)
	hangarOn(t, s, 0, "bucket", "allow", bucket, "whole-"+bucket, "--read", "--write")
	folder := makeKey(t, s, "folder-"+bucket, "--bucket", bucket, "--prefix", "incoming/", "--read", "--write")
	home := t.TempDir()
	file, host := filepath.Join(home, "file"), strings.TrimPrefix(s.S3, "http://")
	writeFile(t, file, []byte("hello"))

	for name, k := range map[string]madeKey{"whole": whole, "folder": folder} {
		t.Run(name, func(t *testing.T) {
			env, at := k.env(t.TempDir(), s.S3), bucket+"/incoming/"+name
			run := func(want string, args ...string) {
				t.Helper()
				if out := harness.Command(t, env, args[0], args[1:]...); !strings.Contains(out, want) {
					t.Errorf("%v: %s, want %q in it", args, out, want)
				}
			}

			run("", "rclone", "copy", file, "hangar:"+at)
			run("hello", "rclone", "cat", "hangar:"+at+"/file")
			run("file", "aws", "s3", "ls", "s3://"+at+"/", "--endpoint-url", s.S3)
			run("upload", "aws", "s3", "sync", home, "s3://"+at+"/sync", "--endpoint-url", s.S3)
			run(bucket, "aws", "s3", "ls", "--endpoint-url", s.S3)
			cfg := filepath.Join(home, name+".cfg")
			writeFile(t, cfg, fmt.Appendf(nil, "[default]\naccess_key = %s\nsecret_key = %s\nhost_base = %s\nhost_bucket = %s\nuse_https = False\n", k.ID, k.Secret, host, host))
			run("", "s3cmd", "-c", cfg, "put", file, "s3://"+at+"/s3cmd")
			run("s3cmd", "s3cmd", "-c", cfg, "ls", "s3://"+at+"/")
			env = append(env, "RESTIC_REPOSITORY=s3:"+s.S3+"/"+at+"/restic")
			run("created", "restic", "init")
			run("saved", "restic", "backup", file)
			run("no errors", "restic", "check")
		})
	}

	if out, err := harness.TryCommand(t, folder.env(home, s.S3), "aws", "s3", "ls", "s3://"+bucket, "--endpoint-url", s.S3); err == nil {
		t.Errorf("the key of a folder lists what is beside it: %s", out)
	}
}

// TestKeyOfAFolderBelongsToItsBucket checks that an access key that is limited to a prefix follows
// its bucket through a rename, and has no access to a new bucket with the old name.
func TestKeyOfAFolderBelongsToItsBucket(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	bucket := newBucket(t, s)
	k := makeKey(t, s, "app-"+bucket, "--bucket", bucket, "--prefix", "in/", "--read", "--write")
	use := func(bucket, want string) {
		t.Helper()
		c := harness.SDKWithKey(s.S3, k.ID, k.Secret)
		if err := reading(t.Context(), bucket, "in/x")(c); answer(err) != want {
			t.Errorf("%s: %v, want %s", bucket, err, want)
		}
	}

	use(bucket, "NoSuchKey")
	for _, args := range [][]string{{"bucket", "info", bucket}, {"key", "info", k.ID}} {
		if out := hangarOn(t, s, 0, args...); !strings.Contains(out, "read, write in in/") {
			t.Errorf("%v does not say so: %s", args, out)
		}
	}

	hangarOn(t, s, 0, "bucket", "alias", bucket, bucket+"-new")
	hangarOn(t, s, 0, "bucket", "unalias", bucket, bucket)
	use(bucket+"-new", "NoSuchKey")
	hangarOn(t, s, 0, "bucket", "create", bucket)
	use(bucket, "AccessDenied")
}

// TestConsoleWithTheKeyOfAFolder checks that a user can sign in with an access key that is limited
// to a prefix, and browse that prefix.
func TestConsoleWithTheKeyOfAFolder(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	bucket := newBucket(t, s)
	k := makeKey(t, s, "app-"+bucket, "--bucket", bucket, "--prefix", "in/", "--read", "--write")
	_, err := harness.SDKWithKey(s.S3, k.ID, k.Secret).PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: aws.String("in/mine.txt"), Body: strings.NewReader("x")})
	require.NoError(t, err)

	p := openPage(t)
	p.tab.Load(s.Admin+"/console/", "form")
	p.script(`const { own } = await import('./lib.js'); await own('login', { accessKeyId: '` + k.ID + `', secretAccessKey: '` + k.Secret + `' });`)
	p.tab.Load(s.Admin+"/console/", "nav a")
	p.shows("in/")
	p.script(`[...document.querySelectorAll('main td a')].find(a => a.textContent.endsWith('/in/')).click()`)
	p.shows("mine.txt")
	p.script(`location.hash = '#/buckets/` + bucket + `/files'`)
	p.shows("mine.txt")
}
