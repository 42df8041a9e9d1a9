package control

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/setting"
)

// keyed returns the store and the mirror of a process with root keys, in an initialized cluster.
func (b *broker) keyed(o MirrorOptions, roots ...sealkey.Key) (*Store, *Mirror) {
	b.t.Helper()
	m := b.mirror(o)
	unlock(m, roots...)
	s := require.Value(OpenStore(ctx(b.t), b.connect(), StoreOptions{Mirror: m}))(b.t)
	if _, _, err := s.CreateCluster(ctx(b.t), catalog.Cluster{ID: "c", Region: "hangar", ReplicationFactor: 1, PartitionBits: 8}); err != nil {
		b.t.Fatal(err)
	}
	b.sync(s, m)
	return s, m
}

func unlock(m *Mirror, roots ...sealkey.Key) {
	var lines []sealkey.Line
	for _, k := range roots {
		lines = append(lines, sealkey.Line{ID: k.ID(), Key: &k})
	}
	m.Unlock(lines)
}

func newKey(t *testing.T, s *Store) *catalog.Key {
	t.Helper()
	k, _, err := s.CreateKey(ctx(t), catalog.Key{})
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// filesContaining lists the files under dir that contain text.
func filesContaining(dir, text string) (files []string) {
	filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		if b, _ := os.ReadFile(path); bytes.Contains(b, []byte(text)) {
			files = append(files, path)
		}
		return nil
	})
	return files
}

func TestNewSecretsAreEncrypted(t *testing.T) {
	b, root := startBroker(t), sealkey.New()
	s, m := b.keyed(MirrorOptions{}, root)
	first := newKey(t, s)
	renewed, _, err := s.RenewKey(ctx(t), first.ID, time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	v := b.sync(s, m)
	if k := v.Key(first.ID); k.Secret != renewed.Secret || k.Former.Secret != first.Secret || v.Keys()[0].Secret != k.Secret {
		t.Errorf("the secrets do not come back: %+v", k)
	}
	if found := append(filesContaining(b.dir, first.Secret), filesContaining(b.dir, renewed.Secret)...); found != nil || filesContaining(b.dir, first.ID) == nil {
		t.Errorf("secrets are in %v", found)
	}
	record, _ := get(v.records, keyOfKey(first.ID))
	if levelOf(record.value()) != feature.Oldest {
		t.Errorf("older processes would take the ciphertext for the secret: %s", record.value())
	}

	keyless, blind := b.keyed(MirrorOptions{})
	k := blind.View().Key(first.ID)
	if err := blind.View().CheckSecret(k.Secret); !errors.Is(err, sealkey.ErrMissing) || !strings.Contains(err.Error(), root.ID().String()) {
		t.Errorf("without the key: %v", err)
	}
	if again := blind.View().Keys()[0]; again.Secret == k.Secret || blind.View().SessionSecret(&catalog.Token{}) != "" {
		t.Error("what stands for a secret can be guessed")
	}
	if _, _, err := keyless.CreateKey(ctx(t), catalog.Key{}); !errors.Is(err, sealkey.ErrMissing) {
		t.Errorf("a process without the key stores a secret: %v", err)
	}
	if _, _, err := keyless.UpdateKey(ctx(t), first.ID, func(k *catalog.Key) error { k.Name = "renamed"; return nil }); !errors.Is(err, sealkey.ErrMissing) {
		t.Errorf("a process without the key changes a record: %v", err)
	}
	unlock(blind, root)
	if k := b.sync(keyless, blind).Key(first.ID); k.Name != "" || k.Secret != renewed.Secret || k.Former.Secret != first.Secret {
		t.Errorf("a process without the key has damaged the record: %+v", k)
	}
}

func TestEncryptedSecretIsBoundToItsRecord(t *testing.T) {
	b := startBroker(t)
	s, m := b.keyed(MirrorOptions{}, sealkey.New())
	mine, other := newKey(t, s), newKey(t, s)
	from := require.Value(s.read(ctx(t), keyOfKey(mine.ID)))(t)
	to := require.Value(s.read(ctx(t), keyOfKey(other.ID)))(t)
	require.Value(s.write(ctx(t), keyOfKey(other.ID), entry{value: bytes.ReplaceAll(from.value, []byte(mine.ID), []byte(other.ID))}, to.rev))(t)
	if v := b.sync(s, m); v.CheckSecret(v.Key(other.ID).Secret) == nil {
		t.Error("a secret was moved to another key")
	}
}

func TestPlaintextSecretsArePurged(t *testing.T) {
	b, dir := startBrokerThat(t, true), t.TempDir()
	file := filepath.Join(dir, "control.export")
	s, m := b.keyed(MirrorOptions{PersistTo: file})
	kept, deleted := newKey(t, s), newKey(t, s)
	require.Value(s.DeleteKey(ctx(t), b.sync(s, m), deleted.ID))(t)
	if err := os.WriteFile(file+".1", []byte(kept.Secret), 0o600); err != nil {
		t.Fatal(err)
	}

	away := filepath.Join(t.TempDir(), "control.export") // the export of a node that is down during Wash
	b.sync(s, m)
	if err := m.Export(away); err != nil {
		t.Fatal(err)
	}

	unlock(m, sealkey.New())
	require.Value(s.ChangeKeyring(ctx(t), func(d *sealkey.Draft) error { return d.Begin(true) }))(t)
	pieces, late := 0, errors.New("a process is behind")
	err := s.Wash(ctx(t), func(context.Context, catalog.Revision) error {
		pieces++
		if pieces > 3 {
			return late
		}
		return nil
	})

	if left := require.Value(s.read(ctx(t), keyPadding))(t); !errors.Is(err, late) || pieces != 4 || len(left.value) > 0 {
		t.Errorf("the padding goes on past a process that is behind, or stays: %v", err)
	}
	if err := s.Wash(ctx(t), m.WaitRevision); err == nil || !m.View().Seals().Stored().Stained {
		t.Error("a wash ended although a secret is in plain")
	}
	if n := require.Value(s.SealRecords(ctx(t), b.sync(s, m)))(t); n != 1 {
		t.Errorf("%d records were sealed", n)
	}
	if err := s.Wash(ctx(t), m.WaitRevision); err != nil {
		t.Fatal(err)
	}

	b.sync(s, b.mirror(MirrorOptions{PersistTo: away}))
	require.Eventually(t, "no file contains a secret", func() error {
		var found []string
		for _, secret := range []string{kept.Secret, deleted.Secret} {
			found = slices.Concat(found, filesContaining(b.dir, secret), filesContaining(dir, secret), filesContaining(filepath.Dir(away), secret))
		}
		return require.That(found == nil, "secrets are in %v", found)
	}, require.Within(30*time.Second))

	b.restart()
	v := b.sync(s, m)
	if was := require.Value(s.WasKey(ctx(t), deleted.ID))(t); !was || v.Key(kept.ID).Secret != kept.Secret || v.Cluster.ID != "c" || m.Doubt() != nil {
		t.Errorf("the wash has changed something: %v", m.Doubt())
	}
}

func TestSecretsOfABackup(t *testing.T) {
	root := sealkey.New()
	backupOf := func(roots ...sealkey.Key) (*catalog.Key, []Record) {
		b := startBrokerThat(t, true)
		s, m := b.keyed(MirrorOptions{}, roots...)
		k := newKey(t, s)
		b.sync(s, m)
		return k, require.Value(m.Portable())(t)
	}

	b := startBrokerThat(t, true)
	s, m := b.keyed(MirrorOptions{}, root)
	for _, roots := range [][]sealkey.Key{nil, {root}} {
		k, records := backupOf(roots...)
		for range 2 {
			if done := require.Value(s.Adopt(ctx(t), records, false))(t); done.Kept != nil {
				t.Errorf("records differ from themselves: %+v", done.Kept)
			}
		}
		if got := b.sync(s, m).Key(k.ID); got.Secret != k.Secret || filesContaining(b.dir, k.Secret) != nil {
			t.Errorf("with %d keys the secret is lost, or in plain", len(roots))
		}
	}
}

func TestRulesMatchEncryptedTags(t *testing.T) {
	b := startBrokerThat(t, true)
	s, m := b.keyed(MirrorOptions{})
	tag := setting.Tag{Key: "k", Value: "v"}
	rule := setting.LifecycleRule{Enabled: true, ExpireAfterDays: 1}
	rule.Tags = []setting.Tag{tag}
	made, _, err := s.CreateBucket(ctx(t), NewBucket{Name: "photos", Settings: setting.Settings{Lifecycle: setting.Lifecycle{rule}}})
	if err != nil {
		t.Fatal(err)
	}

	unlock(m, sealkey.New())
	require.Value(s.ChangeKeyring(ctx(t), func(d *sealkey.Draft) error { return d.Begin(false) }))(t)
	require.Value(s.SealRecords(ctx(t), b.sync(s, m)))(t)
	ring := b.sync(s, m).Seals()
	_, node := b.keyed(MirrorOptions{})

	for value, want := range map[string]bool{"v": true, "w": false} {
		sealed := require.Value(ring.SealTag(ring.Stored().Tags, made.ID, "k", value))(t)
		if got, ok := node.View().Bucket(made.ID).RuleTagOf(string(sealed)); ok != want || ok && got != tag {
			t.Errorf("k=%s is %v, %t to a node without keys", value, got, ok)
		}
	}
}

// A restore of the control state does not roll objects back, so it must keep all encryption keys.
func TestARestoreKeepsYoungerKeys(t *testing.T) {
	b, root := startBrokerThat(t, true), sealkey.New()
	s, m := b.keyed(MirrorOptions{})
	k := newKey(t, s)
	export := func() []byte {
		file := filepath.Join(t.TempDir(), "export")
		b.sync(s, m)
		if err := m.Export(file); err != nil {
			t.Fatal(err)
		}
		return require.Value(os.ReadFile(file))(t)
	}

	plain := export()
	unlock(m, root)
	require.Value(s.ChangeKeyring(ctx(t), func(d *sealkey.Draft) error { return d.Begin(true) }))(t)
	require.Value(s.SealRecords(ctx(t), m.View()))(t)
	sealed := export()
	require.Value(s.ChangeKeyring(ctx(t), func(d *sealkey.Draft) error { return d.Create("payroll") }))(t)

	for _, old := range [][]byte{sealed, plain} {
		require.Value(b.store().Restore(ctx(t), bytes.NewReader(old), true))(t)
		_, fresh := b.keyed(MirrorOptions{}, root)
		if _, err := fresh.View().Seals().ByName("payroll"); err != nil || fresh.View().Key(k.ID).Secret != k.Secret {
			t.Errorf("after a restore: %v", err)
		}
	}
}
