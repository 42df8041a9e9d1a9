package e2e

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/klauspost/compress/zstd"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// holds returns an error for each file under dir that contains one of the texts, literally or in
// Base64. Files that end in .zst are decompressed first.
func holds(dir string, texts ...string) error {
	unpack, err := zstd.NewReader(nil)
	if err != nil {
		return err
	}
	defer unpack.Close()

	files, found := 0, error(nil)
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}

		files++
		b, err := os.ReadFile(path)
		if err == nil && filepath.Ext(path) == ".zst" {
			b, err = unpack.DecodeAll(b, nil)
		}

		for _, text := range texts {
			if slices.ContainsFunc(spellings(text), func(s string) bool { return bytes.Contains(b, []byte(s)) }) {
				found = errors.Join(found, fmt.Errorf("%q is in %s", text, path))
			}
		}
		return err
	})

	if files == 0 {
		return errors.New("there is nothing in " + dir)
	}
	return errors.Join(err, found)
}

// spellings returns the given text and its Base64 encodings for all three byte alignments.
func spellings(text string) []string {
	all := []string{text}
	for skip := range 3 {
		all = append(all, base64.StdEncoding.EncodeToString([]byte(text[skip:skip+(len(text)-skip)/3*3])))
	}
	return all
}

// unfound fails the test if a file under dir contains one of the texts.
func unfound(t *testing.T, dir string, texts ...string) {
	t.Helper()
	if err := holds(dir, texts...); err != nil {
		t.Error(err)
	}
}

// TestStolenDisks checks that object content, user metadata, secret keys, tokens and the root key
// appear nowhere on the disks of storage nodes and NATS, in an export, or in a backup.
func TestStolenDisks(t *testing.T) {
	t.Parallel()
	home, ctx := t.TempDir(), harness.Context(t)
	file, place := filepath.Join(home, "seal.key"), filepath.Join(home, "backup")
	root := addRootKey(t, file)
	const mark, visible = "nobody else may read this", "a name that stays readable"
	c := harness.StartClusterOf(t, filepath.Dir(harness.Bin(t, "hangar")), []string{"HANGAR_SEAL_KEY_FILE=" + file}, "--meta", "1", "--blocks", "1", "--gateways", "1", "--replication-factor", "1")
	env := harness.ClientEnv(home, c.S3[0])
	python(t, "testdata/boto3_seal.py", append(env, "BUCKET="+harness.Bucket, "CONTENT="+mark)...)
	large, back := filepath.Join(home, "large"), filepath.Join(home, "back")
	writeFile(t, large, append([]byte(strings.Repeat(mark+"\n", 1000)), content(7, 9<<20)...))
	object := "s3://" + harness.Bucket + "/aws"
	harness.Command(t, env, "aws", "--endpoint-url", c.S3[0], "s3", "cp", "--no-progress", "--sse", "aws:kms", large, object)
	harness.Command(t, env, "aws", "--endpoint-url", c.S3[0], "s3", "cp", "--no-progress", object, back)
	same(t, large, back)
	_, err := harness.SDK(c.S3[0]).PutObject(ctx, &s3.PutObjectInput{
		Bucket: aws.String(harness.Bucket), Key: aws.String(visible), Tagging: aws.String(url.Values{mark: {mark}}.Encode()),
	})
	require.NoError(t, err)

	items := itemsOf(t, c.K2V[0], harness.Bucket, &gatewayKey{ID: harness.AccessKey, Secret: harness.SecretKey})
	require.NoError(t, items.InsertItem(ctx, "p", "small", "", []byte(mark)))
	require.NoError(t, items.InsertItem(ctx, "p", "large", "", []byte(strings.Repeat(mark, 1000))))
	var first, renewed struct{ AccessKeyID, SecretAccessKey string }
	var token struct{ SecretToken string }
	require.NoError(t, harness.AdminCall(c.Admin, http.MethodPost, "/v2/CreateKey", map[string]any{"name": "app"}, &first))
	require.NoError(t, harness.AdminCall(c.Admin, http.MethodPost, "/v2/RenewKey?id="+first.AccessKeyID, map[string]any{}, &renewed))
	require.NoError(t, harness.AdminCall(c.Admin, http.MethodPost, "/v2/CreateAdminToken", map[string]any{"name": "app", "scope": []string{"*"}}, &token))
	harness.Command(t, []string{"HANGAR_ADMIN_ENDPOINT=" + c.Admin, "HANGAR_ADMIN_TOKEN=" + harness.AdminToken}, harness.Bin(t, "hangar"), "backup", place, "--new")
	c.Stop()
	// These files hold the local command line's credentials for the development cluster.
	require.NoError(t, errors.Join(os.Remove(filepath.Join(c.Dir, "credentials.json")), os.Remove(filepath.Join(c.Dir, "cluster.json"))))

	for _, dir := range []string{c.Dir, place} {
		unfound(t, dir, mark, "text/secret", root.text, harness.SecretKey, first.SecretAccessKey, renewed.SecretAccessKey, token.SecretToken)
		if holds(dir, visible) == nil || holds(dir, first.AccessKeyID) == nil {
			t.Errorf("the search of %s does not find what is there", dir)
		}
	}
}

// TestMissingSealKey adds a root key to a server that has objects, and then restarts the server
// twice: first without the root key, and then with the key.
func TestMissingSealKey(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "seal.key")
	harness.Command(t, nil, harness.Bin(t, "hangar"), "seal", "key", "new", file)
	s := harness.Start(t)
	c := harness.SDK(s.S3)
	put := func(key, body string) {
		t.Helper()
		_, err := c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: &key, Body: strings.NewReader(body)})
		require.NoError(t, err)
	}
	read := func(key string) (string, error) {
		out, err := c.GetObject(t.Context(), &s3.GetObjectInput{Bucket: aws.String(harness.Bucket), Key: &key})
		if err != nil {
			return "", err
		}
		defer out.Body.Close()
		var b bytes.Buffer
		_, err = b.ReadFrom(out.Body)
		return b.String(), err
	}
	holds := func(key, want string) {
		t.Helper()
		if got, err := read(key); err != nil || got != want {
			t.Errorf("%s holds %q, %v", key, got, err)
		}
	}
	put("plain", "before")
	without := s.Env
	s.Env = append(s.Env[:len(s.Env):len(s.Env)], "HANGAR_SEAL_KEY_FILE="+file)
	s.Stop()
	s.Restart()
	put("sealed", "with the key")
	holds("plain", "before")
	holds("sealed", "with the key")
	require.Eventually(t, "the key is known", func() error {
		var status struct{ SealKeys []string }
		s.AdminCall(http.MethodGet, "/v2/GetClusterStatus", nil, &status)
		if len(status.SealKeys) != 1 {
			return errors.New("it is not yet")
		}
		return nil
	})
	awaitSealed(t, s.Admin)

	s.Env = without
	s.Stop()
	s.RestartFailing()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	id := string(text[len("# key ") : len("# key ")+8])
	if _, err := read("sealed"); code(err) != "KMS.NotFoundException" || !strings.Contains(err.Error(), id) || !strings.Contains(err.Error(), "HANGAR_SEAL_KEY") {
		t.Errorf("without the key: %v", err)
	}
	if !strings.Contains(s.Output(), "key "+id+" is missing") {
		t.Errorf("the start does not name key %s:\n%s", id, s.Output())
	}
	if _, err := c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String("later")}); code(err) != "KMS.NotFoundException" {
		t.Errorf("a write without the key: %v", err)
	}

	s.Env = append(without[:len(without):len(without)], "HANGAR_SEAL_KEY_FILE="+file)
	s.Stop()
	s.Restart()
	holds("sealed", "with the key")
	holds("plain", "before")
}
