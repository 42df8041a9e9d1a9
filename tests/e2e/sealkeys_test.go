package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// rootKey is the id and the text form of a root key.
type rootKey struct{ id, text string }

// addRootKey generates a root key and adds it to a key file.
func addRootKey(t *testing.T, file string) rootKey {
	t.Helper()
	words := strings.Fields(harness.Command(t, nil, harness.Bin(t, "hangar"), "seal", "key", "new", file))
	return rootKey{strings.TrimSuffix(words[3], "."), words[len(words)-1]}
}

func newRootKey(t *testing.T) string {
	t.Helper()
	return addRootKey(t, filepath.Join(t.TempDir(), "seal.key")).text
}

type sealStatus struct {
	SecretsSealed bool
	Obstacle      string
	OldData       struct {
		Finished     bool
		Sealed, Left int64
		Problem      string
	}
}

// awaitSealed waits until all secrets and existing objects are encrypted.
func awaitSealed(t *testing.T, admin string) (status sealStatus) {
	t.Helper()
	require.Eventually(t, "secrets and old data are encrypted", func() error {
		err := harness.AdminCall(admin, http.MethodGet, "/v2/GetSealStatus", nil, &status)
		return require.That(err == nil && status.SecretsSealed && status.OldData.Finished, "got %+v, %v", status, err)
	}, require.During(harness.Context(t)))
	return status
}

// restartWith restarts a server with the given base environment plus the given extra variables.
func restartWith(s *harness.Server, first []string, more ...string) {
	s.Stop()
	s.Env = slices.Concat(first, more)
	s.Restart()
}

// restartLockedOut is like restartWith, for a server that will lack its root key and therefore fail
// /health.
func restartLockedOut(s *harness.Server, first []string, more ...string) {
	s.Stop()
	s.Env = slices.Concat(first, more)
	s.RestartFailing()
}

// TestSealKeysChange adds a root key to a store with data, creates named keys, rotates the root
// key, and restores a backup with only the new root key.
func TestSealKeysChange(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	file, place := filepath.Join(home, "seal.key"), filepath.Join(home, "backup")
	s, ctx := harness.Start(t), harness.Context(t)
	c, env := harness.SDK(s.S3), s.Env
	fillStore(ctx, t, s, c)
	other := makeKey(t, s, "other")
	items := itemsOf(t, s.K2V, harness.Bucket, &gatewayKey{ID: harness.AccessKey, Secret: harness.SecretKey})
	require.NoError(t, items.InsertItem(ctx, "p", "s", "", []byte("an old item")))
	want := everything(ctx, t, c, harness.Bucket)
	if out := hangarOn(t, s, 0, "seal", "status"); !strings.Contains(out, "HANGAR_SEAL_KEY_FILE") {
		t.Errorf("the status does not say what to do:\n%s", out)
	}

	first := addRootKey(t, file)
	restartWith(s, env, "HANGAR_SEAL_KEY_FILE="+file)
	if old := awaitSealed(t, s.Admin).OldData; old.Sealed <= int64(len(want)) {
		t.Errorf("%d objects and an item, and %+v", len(want), old)
	}
	sameObjects(t, "sealed", everything(ctx, t, c, harness.Bucket), want)
	require.Eventually(t, "the old secret is gone", func() error { return holds(s.Dir, other.Secret) })

	hangarOn(t, s, 0, "seal", "key", "create", "payroll")
	python(t, "testdata/boto3_kms.py", append(harness.ClientEnv(home, s.S3), "BUCKET="+harness.Bucket)...)
	hangarOn(t, s, 0, "seal", "key", "rotate", "payroll")
	named := &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String("rotated"), ServerSideEncryption: types.ServerSideEncryptionAwsKms, SSEKMSKeyId: aws.String("payroll")}
	_, err := c.PutObject(ctx, named)
	require.NoError(t, err)
	hangarOn(t, s, 0, "seal", "key", "retire", "payroll")
	if _, err := c.PutObject(ctx, named); code(err) != "KMS.DisabledException" {
		t.Errorf("with a retired key: %v", err)
	}
	want = everything(ctx, t, c, harness.Bucket)

	if out := hangarOn(t, s, 1, "seal", "key", "retire", first.id); !strings.Contains(out, "no other root key") {
		t.Errorf("the only root key:\n%s", out)
	}
	second := addRootKey(t, file)
	restartWith(s, env, "HANGAR_SEAL_KEY_FILE="+file)
	hangarOn(t, s, 0, "seal", "key", "retire", first.id)
	s.Kill() // at any point during the re-encryption of the secrets
	s.Env = append(slices.Clone(env), "HANGAR_SEAL_KEY="+second.text)
	s.Restart()
	awaitSealed(t, s.Admin)
	sameObjects(t, "without the first key", everything(ctx, t, c, harness.Bucket), want)
	if out := hangarOn(t, s, 0, "seal", "key", "list"); strings.Count(out, "retired") != 2 || strings.Contains(out, "missing") {
		t.Errorf("the keys:\n%s", out)
	}

	hangarOn(t, s, 0, "backup", place, "--new")
	fresh := harness.Start(t, "HANGAR_SEAL_KEY="+second.text, "HANGAR_DEFAULT_BUCKET=unused")
	hangarOn(t, fresh, 0, "restore", place)
	sameObjects(t, "restored", everything(ctx, t, harness.SDK(fresh.S3), harness.Bucket), want)
	_, err = harness.SDKWithKey(fresh.S3, other.ID, other.Secret).ListBuckets(ctx, &s3.ListBucketsInput{})
	require.NoError(t, err)
	item, err := itemsOf(t, fresh.K2V, harness.Bucket, &gatewayKey{ID: harness.AccessKey, Secret: harness.SecretKey}).ReadItem(ctx, "p", "s")
	if err != nil || !strings.Contains(fmt.Sprintf("%s", item.Values), "an old item") {
		t.Errorf("the item: %v, %v", item, err)
	}
}

// TestAllRootKeysAreLost resets a store to a new root key. Old objects become readable again when
// the lost key is found.
func TestAllRootKeysAreLost(t *testing.T) {
	t.Parallel()
	lost, young := newRootKey(t), newRootKey(t)
	s, ctx := harness.Start(t, "HANGAR_SEAL_KEY="+lost), harness.Context(t)
	c := harness.SDK(s.S3)
	env := slices.DeleteFunc(slices.Clone(s.Env), func(e string) bool { return strings.HasPrefix(e, "HANGAR_SEAL") })
	require.NoError(t, put(ctx, c, "old", []byte("old")))
	restartLockedOut(s, env, "HANGAR_SEAL_KEY="+young)
	if err := put(ctx, c, "young", nil); code(err) != "KMS.NotFoundException" {
		t.Errorf("with a wrong key: %v", err)
	}

	hangarOn(t, s, 0, "seal", "reset", "--yes")
	restartWith(s, env, "HANGAR_SEAL_KEY="+young) // the restart sets the default key's secret again
	require.NoError(t, put(ctx, c, "young", []byte("young")))
	if _, err := get(ctx, c, "old"); code(err) != "KMS.NotFoundException" {
		t.Errorf("without its key: %v", err)
	}

	restartWith(s, env, "HANGAR_SEAL_KEY="+young+","+lost)
	for _, key := range []string{"old", "young"} {
		if b, err := get(ctx, c, key); err != nil || string(b) != key {
			t.Errorf("%s holds %q, %v", key, b, err)
		}
	}
}

// TestRulesMatchEncryptedTags checks that lifecycle rules match object tags that the metadata nodes
// store in encrypted form.
func TestRulesMatchEncryptedTags(t *testing.T) {
	t.Parallel()
	s := harness.Start(t, "HANGAR_SEAL_KEY="+newRootKey(t))
	ctx := harness.Context(t)
	c, bucket, env := harness.SDK(s.S3), aws.String(harness.Bucket), s.Env
	for key, tags := range map[string]string{"goes": "kind=log&a=b", "stays": "kind=diary"} {
		_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: &key, Tagging: &tags})
		require.NoError(t, err)
	}

	_, err := c.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{Bucket: bucket, LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{{
		Status: types.ExpirationStatusEnabled, Expiration: &types.LifecycleExpiration{Days: aws.Int32(1)},
		Filter: &types.LifecycleRuleFilter{Tag: &types.Tag{Key: aws.String("kind"), Value: aws.String("log")}},
	}}}})
	require.NoError(t, err)

	s.Stop()
	require.NoError(t, os.Remove(filepath.Join(s.Dir, "meta", "work.json"))) // resets the workers' schedules
	restartWith(s, env, "HANGAR_TEST_CLOCK_OFFSET=49h")
	require.Eventually(t, "an object expires", func() error {
		var info struct{ Objects int64 }
		s.AdminCall(http.MethodGet, "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &info)
		if info.Objects != 1 {
			return fmt.Errorf("%d objects", info.Objects)
		}
		return nil
	})

	restartWith(s, env)
	_, err = get(ctx, c, "stays")
	require.NoError(t, err)
}

// TestRootKeyInVault runs with the real Vault or OpenBao that HANGAR_TEST_VAULT names.
func TestRootKeyInVault(t *testing.T) {
	t.Parallel()
	program, err := exec.LookPath(os.Getenv("HANGAR_TEST_VAULT"))
	if err != nil {
		t.Skip("HANGAR_TEST_VAULT names no program vault or bao")
	}
	home, addr, ctx := t.TempDir(), harness.FreeAddr(t), harness.Context(t)
	vault := harness.Run(t, []string{"HOME=" + home}, program, "server", "-dev", "-dev-root-token-id=root", "-dev-no-store-token", "-dev-listen-address="+addr)
	order := func(path string, in any) error {
		body, _ := json.Marshal(in)
		r, _ := http.NewRequest(http.MethodPost, "http://"+addr+"/v1/"+path, bytes.NewReader(body))
		r.Header.Set("X-Vault-Token", "root")
		answer, err := http.DefaultClient.Do(r)
		if err == nil && answer.Body.Close() == nil && answer.StatusCode/100 != 2 {
			err = fmt.Errorf("%s: %s", path, answer.Status)
		}
		return err
	}
	policy := func(text string) {
		require.NoError(t, order("sys/policies/acl/hangar", map[string]string{"policy": text}))
	}
	const allowed = `path "transit/+/hangar" { capabilities = ["update"] }`
	vault.AwaitHealthy("http://" + addr + "/v1/sys/health")
	require.Eventually(t, "Vault has a transit engine", func() error { return order("sys/mounts/transit", map[string]string{"type": "transit"}) })
	require.NoError(t, order("transit/keys/hangar", struct{}{}))
	policy(allowed)
	require.NoError(t, order("auth/token/create", map[string]any{"id": "of-hangar", "policies": []string{"hangar"}}))

	file := filepath.Join(home, "seal.key")
	settings := []string{"HANGAR_SEAL_VAULT_ADDR=http://" + addr, "HANGAR_SEAL_VAULT_TOKEN=of-hangar"}
	words := strings.Fields(harness.Command(t, settings, harness.Bin(t, "hangar"), "seal", "key", "new", file, "--vault", "hangar"))
	paper := words[len(words)-1]
	unfound(t, home, paper)
	s := harness.Start(t, append(settings, "HANGAR_SEAL_KEY_FILE="+file)...)
	c, env := harness.SDK(s.S3), s.Env
	require.NoError(t, put(ctx, c, "k", []byte("content")))

	require.NoError(t, order("transit/keys/hangar/rotate", struct{}{}))
	writeFile(t, file, []byte(harness.Command(t, settings, harness.Bin(t, "hangar"), "seal", "key", "wrap", file, "--vault", "hangar")))
	require.NoError(t, order("transit/keys/hangar/config", map[string]int{"min_decryption_version": 2}))
	policy(`path "transit/+/hangar" { capabilities = ["deny"] }`)
	restartLockedOut(s, env)
	if _, err := get(ctx, c, "k"); code(err) != "KMS.NotFoundException" || !strings.Contains(err.Error(), "key service") || !strings.Contains(s.Output(), "permission denied") {
		t.Errorf("while Vault refuses: %v\n%s", err, s.Output())
	}
	policy(allowed)
	require.Eventually(t, "the key comes without a restart", func() error { _, err := get(ctx, c, "k"); return err })

	vault.Kill()
	restartWith(s, slices.DeleteFunc(slices.Clone(env), func(e string) bool { return strings.HasPrefix(e, "HANGAR_SEAL") }), "HANGAR_SEAL_KEY="+paper)
	if b, err := get(ctx, c, "k"); err != nil || string(b) != "content" {
		t.Errorf("with the key from paper: %q, %v", b, err)
	}
}

// TestMCEncrypt checks that mc can set, show and clear a bucket's default encryption, and can name
// encryption keys.
func TestMCEncrypt(t *testing.T) {
	t.Parallel()
	onlyWithAllClients(t)
	s, home := harness.Start(t, "HANGAR_SEAL_KEY="+newRootKey(t)), t.TempDir()
	hangarOn(t, s, 0, "seal", "key", "create", "payroll")
	file, at := filepath.Join(home, "file"), "h/"+harness.Bucket
	writeFile(t, file, []byte("hello"))
	env := append(harness.ClientEnv(home, s.S3), "MC_CONFIG_DIR="+filepath.Join(home, "mc"))

	for _, c := range []struct{ want, args string }{
		{"Added", "alias set h " + s.S3 + " " + harness.AccessKey + " " + harness.SecretKey},
		{"success", "encrypt set sse-kms payroll " + at},
		{"payroll", "encrypt info " + at},
		{"", "cp " + file + " " + at + "/one"},
		{"payroll", "stat " + at + "/one"},
		{"success", "encrypt set sse-s3 " + at},
		{"success", "encrypt clear " + at},
		{"", "cp --enc-kms " + at + "/=payroll " + file + " " + at + "/two"},
		{"payroll", "stat " + at + "/two"},
		{"hello", "cat " + at + "/two"},
	} {
		if out := harness.Command(t, env, "mc", strings.Fields("--no-color "+c.args)...); !strings.Contains(out, c.want) {
			t.Errorf("mc %s: %s, want %q in it", c.args, out, c.want)
		}
	}
}
