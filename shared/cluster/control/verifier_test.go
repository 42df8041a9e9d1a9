package control

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// signedCluster is a cluster that requires signatures, with one access key and one bucket. The
// cluster has a process with the root key, and a Store without the root key that can write
// arbitrary records.
type signedCluster struct {
	*broker
	t       *testing.T
	root    sealkey.Key
	options MirrorOptions
	s       *Store
	m       *Mirror
	stop    func()
	keyless *Store
	key     *catalog.Key
	bucket  object.BucketID
}

func newSignedCluster(t *testing.T, shared bool) *signedCluster {
	c := &signedCluster{broker: startBrokerThat(t, true), t: t, root: sealkey.New()}
	c.options = MirrorOptions{Log: quiet, PersistTo: filepath.Join(t.TempDir(), "control.export"), Shared: func() bool { return shared }}
	c.keyless = c.store()
	_, _, err := c.keyless.CreateCluster(ctx(t), catalog.Cluster{ID: "c", Region: "hangar", ReplicationFactor: 1, PartitionBits: 8})
	c.ok(0, err)

	// As in an upgraded cluster, the records exist before signing is turned on.
	c.key = newKey(t, c.keyless)
	b, _, err := c.keyless.CreateBucket(ctx(t), NewBucket{Name: "photos", Keys: map[string]catalog.Permission{c.key.ID: catalog.AllPermissions}})
	c.ok(0, err)
	c.bucket = b.ID
	c.restart(sealkey.Line{ID: c.root.ID(), Key: &c.root})
	t.Cleanup(func() { c.stop() })

	c.ok(c.s.ChangeKeyring(ctx(t), func(d *sealkey.Draft) error { return d.Begin(false) }))
	require.Value(c.s.SealRecords(ctx(t), c.view()))(t)
	c.ok(0, c.s.Authenticate(ctx(t)))
	c.wantRefused()
	return c
}

func (c *signedCluster) ok(_ catalog.Revision, err error) {
	c.t.Helper()
	require.NoError(c.t, err)
}

// restart restarts the process with the given root keys, or with the cluster's root key if none are
// given.
func (c *signedCluster) restart(roots ...sealkey.Line) {
	if c.stop != nil {
		c.stop()
	}
	if roots == nil {
		roots = []sealkey.Line{{ID: c.root.ID(), Key: &c.root}}
	}

	m := require.Value(NewMirror(c.connect(), c.options))(c.t)
	run, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); _ = m.Run(run) }()
	c.m, c.stop = m, func() { cancel(); <-done }
	c.s = require.Value(OpenStore(ctx(c.t), c.connect(), StoreOptions{Mirror: m}))(c.t)
	c.view()
	m.Unlock(roots)
}

func (c *signedCluster) view() *View { return c.sync(c.s, c.m) }

func (c *signedCluster) raw(key string) entry {
	return require.Value(c.keyless.read(ctx(c.t), key))(c.t)
}

func (c *signedCluster) overwrite(key string, e entry) {
	c.ok(c.keyless.write(ctx(c.t), key, e, c.raw(key).rev))
}

func (c *signedCluster) wantRefused(keys ...string) *View {
	c.t.Helper()
	v := c.view()
	var refused []string
	for _, r := range v.Refused() {
		refused = append(refused, r.Key)
	}
	slices.Sort(keys)
	if !slices.Equal(refused, keys) || !v.Seals().Verifies() {
		c.t.Fatalf("refused are %q, want %q; verifies: %t", refused, keys, v.Seals().Verifies())
	}
	return v
}

func (c *signedCluster) export() []byte {
	file := filepath.Join(c.t.TempDir(), "copy")
	c.view()
	c.ok(0, c.m.Export(file))
	return require.Value(os.ReadFile(file))(c.t)
}

func TestForgedRecordsAreIgnored(t *testing.T) {
	c := newSignedCluster(t, true)
	secret, token, _, err := c.keyless.CreateToken(ctx(t), catalog.Token{Scope: []string{"*"}})
	c.ok(0, err)
	forged := newKey(t, c.keyless)
	c.ok(c.keyless.Allow(ctx(t), c.bucket, forged.ID, catalog.AllPermissions))
	c.ok(c.keyless.SetPolicy(ctx(t), "readonly", []byte(`{}`), time.Now()))
	c.ok(c.keyless.UpdateGroup(ctx(t), "all", true, func(*catalog.Group) error { return nil }))
	c.overwrite("alias.moved", c.raw("alias.photos")) // the copied record keeps its signature, which is valid for the original key
	signed := c.raw(keyOfKey(c.key.ID))
	c.overwrite(keyOfKey(c.key.ID), entry{value: bytes.Replace(signed.value, []byte(`"allowCreateBucket":false`), []byte(`"allowCreateBucket":true`), 1)})
	planted, _, err := c.keyless.CreateBucket(ctx(t), NewBucket{Keys: map[string]catalog.Permission{c.key.ID: catalog.AllPermissions}})
	c.ok(0, err)

	for range 2 { // also after a restart, and after Wash has rewritten the records
		v := c.wantRefused(keyOfToken(token.ID), keyOfKey(forged.ID), keyOfBucket(c.bucket), "policy.readonly", "group.all", "alias.moved", keyOfKey(c.key.ID), keyOfBucket(planted.ID))
		if v.Authenticate(secret, time.Now()) != nil || v.Key(forged.ID) != nil || v.Policy("readonly") != nil || v.Group("all") != nil || v.Alias("moved") != nil {
			t.Error("a forged record is in force")
		}
		if k := v.Key(c.key.ID); k.Secret != c.key.Secret || k.AllowCreateBucket || len(v.Alias("photos").Keys) != 1 || len(v.Known(k)) != 1 || len(v.GlobalAliases(c.bucket)) != 1 {
			t.Errorf("the last valid records are not in force: %+v", k)
		}
		if b := v.Bucket(planted.ID); b == nil || len(b.Keys) != 0 {
			t.Errorf("an unsigned bucket must keep its data and let nobody in: %+v", b)
		}
		c.ok(0, c.s.Wash(ctx(t), c.m.WaitRevision))
		c.restart()
	}
	c.ok(c.s.Deny(ctx(t), c.bucket, c.key.ID, catalog.Permission{Owner: true}))
	if v := c.view(); len(v.Bucket(c.bucket).Keys) != 1 {
		t.Error("a change has signed the forged permission")
	}
	v := c.view()
	c.ok(c.s.Reject(ctx(t), v, v.Refused()))
	c.wantRefused()
	if !c.raw(keyOfToken(token.ID)).marker {
		t.Error("the forged token stays in the stream")
	}
}

func TestReplayedRecordsAreIgnored(t *testing.T) {
	c := newSignedCluster(t, true)
	key := c.raw(keyOfKey(c.key.ID))
	bucket := c.raw(keyOfBucket(c.bucket))
	before := c.export()
	c.ok(c.s.DeleteKey(ctx(t), c.view(), c.key.ID))

	revoked := func() {
		t.Helper()
		for range 2 {
			if v := c.wantRefused(keyOfKey(c.key.ID), keyOfBucket(c.bucket)); v.Key(c.key.ID) != nil || len(v.Bucket(c.bucket).Keys) != 0 || !v.Refused()[0].Outdated {
				t.Fatal("the deleted key is back")
			}
			c.restart()
		}
	}

	after := c.export()
	c.ok(c.keyless.Restore(ctx(t), bytes.NewReader(after), true)) // the restore leaves no delete marker, as when the control state moves to other servers
	c.wantRefused()
	c.restart()
	c.overwrite(keyOfKey(c.key.ID), key)
	c.overwrite(keyOfBucket(c.bucket), bucket)
	revoked()
	c.ok(c.keyless.Restore(ctx(t), bytes.NewReader(before), true))
	revoked()
	v := c.view()
	c.ok(c.s.Accept(ctx(t), v, v.Refused()))
	if c.wantRefused().Key(c.key.ID).Secret != c.key.Secret {
		t.Error("the owner cannot accept a restore")
	}
}

func TestTheOperatorsRestoreNeedsNoAcceptance(t *testing.T) {
	c := newSignedCluster(t, false)
	before := c.export()
	c.ok(c.s.DeleteKey(ctx(t), c.view(), c.key.ID))
	c.view()
	c.ok(c.keyless.Restore(ctx(t), bytes.NewReader(before), true))
	if c.wantRefused().Key(c.key.ID) == nil {
		t.Error("the restore has no effect")
	}
}

func TestAuthenticationCannotBeTurnedOff(t *testing.T) {
	c := newSignedCluster(t, true)
	valid, foreign := c.raw(keyKeyring), sealkey.New()
	ring := sealkey.Open([]sealkey.Line{{ID: foreign.ID(), Key: &foreign}}, c.view().Seals().Stored())
	reset := require.Value(ring.Change(time.Now(), (*sealkey.Draft).Reset))(t)
	forged := newKey(t, c.keyless)
	c.overwrite(keyCluster, entry{value: require.Value(encodeRecord(catalog.Cluster{ID: "c", Level: 1}))(t)})
	for name, e := range map[string]entry{
		"deleted":   {marker: true},
		"unflagged": {value: bytes.Replace(valid.value, []byte(`"authenticated":true`), []byte(`"authenticated":false`), 1)},
		"reset":     {value: require.Value(encodeRecord(keyringRecord{*reset}))(t)},
	} {
		c.overwrite(keyKeyring, e)
		for range 2 {
			if v := c.wantRefused(keyKeyring, keyOfKey(forged.ID)); v.Key(c.key.ID).Secret != c.key.Secret || !v.signs() {
				t.Errorf("%s keyring: records are no longer signed, or the secret is lost", name)
			}
			c.restart()
		}
		v := c.view()
		c.ok(c.s.Reject(ctx(t), v, v.Refused()[1:]))
		c.wantRefused(keyOfKey(forged.ID))
	}

	// Simulate a machine that joins while the keyring record is deleted.
	c.overwrite(keyKeyring, entry{marker: true})
	c.options.PersistTo = filepath.Join(t.TempDir(), "control.export")
	c.ok(0, RequireAuthentication(filepath.Dir(c.options.PersistTo)))
	c.restart()
	if _, err := c.view().Seals().Key(c.root.ID()); !errors.Is(err, sealkey.ErrMissing) || !Unopened(c.view().Key(forged.ID).Secret) {
		t.Errorf("a process that cannot verify decrypts, or lets a forged key in: %v", err)
	}
	c.stop()
}

func TestVerificationWaitsForTheKeyService(t *testing.T) {
	c := newSignedCluster(t, true)
	c.restart(sealkey.Line{ID: c.root.ID(), Wrapped: &sealkey.Wrapped{Service: sealkey.Vault}})
	forged, own := newKey(t, c.keyless), c.key.ID
	if v := c.view(); v.Key(forged.ID) != nil || v.Key(own) == nil {
		t.Error("the state changes while it cannot be verified")
	}
	unlock(c.m, c.root)
	c.wantRefused(keyOfKey(forged.ID))
}

func TestAProcessWithoutTheKeyChangesNoAccess(t *testing.T) {
	c := newSignedCluster(t, true)
	s, _ := c.keyed(MirrorOptions{})
	_, _, _, token := s.CreateToken(ctx(t), catalog.Token{})
	_, deny := s.Deny(ctx(t), c.bucket, c.key.ID, catalog.AllPermissions)
	_, alias := s.RemoveAlias(ctx(t), c.bucket, "photos")
	for _, err := range []error{token, deny, alias} {
		if !errors.Is(err, sealkey.ErrMissing) || !fault.Is(err, fault.Invalid) {
			t.Errorf("a change without the key: %v", err)
		}
	}

	if _, _, err := s.UpdateKey(ctx(t), c.key.ID, func(*catalog.Key) error { return nil }); err != nil {
		t.Errorf("a start without the key cannot confirm its owner: %v", err)
	}
	c.wantRefused()
}

func TestARetiredRootKeyStopsServing(t *testing.T) {
	c := newSignedCluster(t, true)
	young := sealkey.New()
	s, m := c.keyed(MirrorOptions{}, c.root, young)
	c.ok(s.ChangeKeyring(ctx(t), (*sealkey.Draft).Tend))
	c.ok(s.ChangeKeyring(ctx(t), func(d *sealkey.Draft) error { return d.RetireRoot(c.root.ID()) }))
	if v := c.sync(s, m); len(v.Refused()) > 0 || v.Key(c.key.ID) == nil {
		t.Errorf("after the retirement: refused are %v", v.Refused())
	}
	if _, err := c.view().Seals().Key(c.root.ID()); !errors.Is(err, sealkey.ErrMissing) {
		t.Errorf("with the retired key alone: %v", err)
	}
}
