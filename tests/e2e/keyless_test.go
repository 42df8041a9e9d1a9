package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/tests/harness"
)

const publicPolicy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::` + harness.Bucket + `/*"}]}`

// keylessDrill is a machine that has the root key and stores an encrypted object.
type keylessDrill struct {
	minioServer
	// The field `revoked` is an access key that could once read the object. The field `before` is the
	// path of a control state export from before the revocation.
	revoked madeKey
	before  string
}

// TestAWitnessWithoutTheRootKey checks that a witness machine without the root key cannot read an
// encrypted object, either with hangar commands or through its access to the control state and the
// other services.
func TestAWitnessWithoutTheRootKey(t *testing.T) {
	t.Parallel()
	addr := harness.FreeAddr(t)
	s := harness.Start(t, "HANGAR_SEAL_KEY="+newRootKey(t), "HANGAR_CLUSTER_ADDR="+addr)
	d := &keylessDrill{minioServer: minioServer{s, t, harness.Context(t)}, revoked: madeKey{"GKrevoked0000000000000001", "the-revoked-secret"}}
	require.NoError(t, put(d.ctx, harness.SDK(s.S3), "diary", []byte("dear diary")))
	require.Until(t, "the records are signed", func() bool { return d.status().Authenticated }, require.During(d.ctx))
	operate(t, s.Admin, "key", "import", d.revoked.ID, d.revoked.Secret)
	operate(t, s.Admin, "bucket", "allow", harness.Bucket, d.revoked.ID, "--read")

	line := regexp.MustCompile(`hangar1-\S+`).FindString(operate(t, s.Admin, "invite", "--storage-only", "--address", addr))
	d.triesCommands(line)
	d.unharmed()

	// A witness machine can host NATS, so the witness has as much access as a client of this NATS
	// port.
	nats := harness.FreeAddr(t)
	restartWith(s, s.Env, "HANGAR_NATS_LISTEN="+nats, "HANGAR_NATS_TOKEN=token")
	conn, err := rpc.Connect(d.ctx, rpc.Options{URL: "nats://" + nats, Token: "token", Node: object.NewNodeID()})
	require.NoError(t, err)
	defer conn.Close()
	d.editsControlState(conn)
	operate(t, s.Admin, "seal", "reject", "--yes")
	if refused := d.status().Refused; len(refused) > 0 {
		t.Errorf("still refused: %v", refused)
	}
	d.unharmed()
}

func (d *keylessDrill) status() (s adminv2.SealStatus) {
	require.NoError(d.t, harness.AdminCall(d.Admin, http.MethodGet, "/v2/GetSealStatus", nil, &s))
	return s
}

// unharmed checks that the object's owner can read the object, and that anonymous clients and other
// access keys cannot.
func (d *keylessDrill) unharmed(others ...madeKey) {
	d.t.Helper()
	if b, err := get(d.ctx, harness.SDK(d.S3), "diary"); err != nil || string(b) != "dear diary" {
		d.t.Errorf("the owner reads %q, %v", b, err)
	}
	if d.succeeds(d.request(http.MethodGet, d.S3+"/"+harness.Bucket+"/diary", "")) {
		d.t.Error("the object is public")
	}
	for _, k := range others {
		if _, err := get(d.ctx, harness.SDKWithKey(d.S3, k.ID, k.Secret), "diary"); code(err) != "InvalidAccessKeyId" {
			d.t.Errorf("key %s: %v", k.ID, err)
		}
	}
}

func (d *keylessDrill) triesCommands(line string) {
	t, dir := d.t, d.t.TempDir()
	env := []string{"HANGAR_SEAL_KEY=" + newRootKey(t)} // not the cluster's root key
	for _, service := range []string{"S3", "ADMIN", "K2V", "WEB", "CLUSTER"} {
		env = append(env, "HANGAR_"+service+"_ADDR="+harness.FreeAddr(t))
	}

	witness := harness.Run(t, env, harness.Bin(t, "hangar"), "join", line, "--witness", "--data", dir)
	defer witness.Stop()

	witness.AwaitReady(require.During(d.ctx))
	if !regexp.MustCompile(`S3 endpoint +none`).MatchString(witness.Output()) {
		t.Errorf("a machine for storage only serves S3:\n%s", witness.Output())
	}

	there := func(args ...string) (string, error) {
		return harness.TryCommand(t, nil, harness.Bin(t, "hangar"), append([]string{"--data", dir}, args...)...)
	}
	for _, command := range []string{
		"admin-token create mine --scope GetKeyInfo", "key create mine", "key import GKmine0000000000000000001 secret-of-the-witness",
		"key renew " + harness.AccessKey + " --keep 0", "key set " + d.revoked.ID + " --name mine", "key delete " + d.revoked.ID + " --yes",
		"bucket create mine", "bucket allow " + harness.Bucket + " " + d.revoked.ID + " --write", "bucket alias " + harness.Bucket + " mine",
		`bucket set ` + harness.Bucket + ` --setting cors=[{"allowedOrigins":["*"],"allowedMethods":["GET"]}]`,
		"seal key create mine", "seal key retire default", "seal reset --yes", "seal accept --all --yes",
	} {
		if out, err := there(strings.Fields(command)...); err == nil || !strings.Contains(err.Error(), "root key") && !strings.Contains(err.Error(), "is missing") {
			t.Errorf("hangar %s: %s %v", command, out, err)
		}
	}

	if out, _ := there("key", "info", harness.AccessKey, "--show-secret"); strings.Contains(out, harness.SecretKey) {
		t.Error("the witness is shown a secret")
	}
	witness.Stop()
	require.NoError(t, filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.Contains(path, "/meta/") || strings.Contains(path, "/blocks/") { // these nodes have no role yet
			return err
		}
		b, err := os.ReadFile(path)
		if slices.ContainsFunc([]string{harness.SecretKey, d.revoked.Secret, harness.AdminToken}, func(s string) bool { return strings.Contains(string(b), s) }) {
			t.Errorf("%s holds a secret", path)
		}
		return err
	}))
	d.before = filepath.Join(dir, "control.export")
}

func (d *keylessDrill) editsControlState(conn *rpc.Conn) {
	t, ctx := d.t, d.ctx
	operate(t, d.Admin, "key", "delete", d.revoked.ID, "--yes")
	store, err := control.OpenStore(ctx, conn.NATS(), control.StoreOptions{})
	require.NoError(t, err)
	old, err := os.Open(d.before)
	require.NoError(t, err)
	defer old.Close()
	_, err = store.Restore(ctx, old, true)
	require.NoError(t, err)

	id, err := object.ParseBucketID(bucketID(t, d.Server, harness.Bucket))
	require.NoError(t, err)
	token, _, _, err := store.CreateToken(ctx, catalog.Token{Scope: []string{"*"}})
	require.NoError(t, err)
	forged, _, err := store.CreateKey(ctx, catalog.Key{Account: &catalog.Account{Owner: true}})
	require.NoError(t, err)
	public, err := policy.ForBucket([]byte(publicPolicy), harness.Bucket)
	require.NoError(t, err)
	_, _, err = store.UpdateBucket(ctx, id, func(b *catalog.Bucket) error {
		b.Policy, b.Keys[forged.ID] = public, catalog.AllPermissions
		return nil
	})
	require.NoError(t, err)

	change, err := setting.Of("policy", public)
	require.NoError(t, err)
	if err := adminapi.NewClient(conn).Set(ctx, harness.AccessKey, id, change); err == nil || !strings.Contains(err.Error(), "root key") {
		t.Errorf("a request in the owner's name: %v", err)
	}
	for i := range 2 {
		require.Until(t, "two keys, the bucket and the token are reported", func() bool { return len(d.status().Refused) == 4 }, require.During(ctx))
		d.unharmed(d.revoked, madeKey{forged.ID, forged.Secret})
		if d.succeeds(d.request(http.MethodGet, d.Admin+"/v2/GetKeyInfo?showSecretKey=true&id="+harness.AccessKey, "", "Authorization", "Bearer "+token)) {
			t.Error("the forged token is shown a secret")
		}
		if i == 0 {
			restartWith(d.Server, d.Env)
		}
	}
}
