package control

import (
	"context"
	"errors"
	"math"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
)

const keyKeyring = "keyring"

// keyringRecord is the stored record of the cluster's encryption keys.
type keyringRecord struct{ sealkey.Keyring }

// keyring is one revision of the keyring record, shared by state and View values.
type keyring struct {
	stored sealkey.Keyring
	opened atomic.Pointer[openedKeyring]
}

type openedKeyring struct {
	by   *[]sealkey.Line
	ring *sealkey.Ring
}

// open decrypts the keyring with the root keys of a process, and caches the result. The argument is
// nil for a process without root keys.
func (k *keyring) open(by *[]sealkey.Line) *sealkey.Ring {
	was := k.opened.Load()
	if was != nil && was.by == by {
		return was.ring
	}
	now := &openedKeyring{by, sealkey.Open(valueOf(by), &k.stored)}
	k.opened.CompareAndSwap(was, now) // on failure, a concurrent call has cached its own result
	return now.ring
}

// Unlock gives the mirror the root keys of its process. After Unlock, the mirror's Views and any
// Store that uses the mirror decrypt secrets.
func (m *Mirror) Unlock(roots []sealkey.Line) {
	m.mu.Lock()
	defer m.mu.Unlock()
	g := m.View().verifier
	g.roots = &roots
	if g.latest != nil {
		g.gone = math.MaxUint64 // forces a check of all records
		m.view.Store(g.filter(g.latest, g.source, nil))
	}
	m.View().roots.Store(g.roots) // done last, so that only a View with verified signatures gets the keys
	renew(&m.updated)
}

// Seals returns the cluster's keyring, opened with the root keys of this process. It is never nil.
func (v *View) Seals() *sealkey.Ring {
	if v.keyring == nil {
		return noSeals
	}
	return v.keyring.open(v.roots.Load())
}

// Seals returns the decrypted keyring of the mirror's newest View.
func (m *Mirror) Seals() *sealkey.Ring { return m.View().Seals() }

var noSeals = sealkey.Open(nil, nil)

func (s *Store) seals() *sealkey.Ring {
	if s.mirror == nil {
		return noSeals
	}
	return s.mirror.View().Seals()
}

// ChangeKeyring changes the keyring in one write, and returns once the mirror shows the change.
// Errors: any error of the callback except sealkey.ErrUnchanged.
func (s *Store) ChangeKeyring(ctx context.Context, change func(*sealkey.Draft) error) (catalog.Revision, error) {
	var roots []sealkey.Line
	if s.mirror != nil {
		roots = valueOf(s.mirror.View().roots.Load())
	}

	rev, err := upsert(ctx, s, keyKeyring, func(k *keyringRecord) error {
		next, err := sealkey.Open(roots, &k.Keyring).Change(time.Now(), change)
		if errors.Is(err, sealkey.ErrUnchanged) {
			return catalog.ErrUnchanged
		}
		if err == nil {
			k.Keyring = *next
		}
		return err
	})
	if err != nil || s.mirror == nil {
		return rev, err
	}

	ctx, cancel := withDeadline(ctx)
	defer cancel()
	return rev, fault.Wrap(fault.Indeterminate, s.mirror.WaitRevision(ctx, rev), "the keyring was changed, and this process has yet to see the change")
}

// mergeKeyrings adds the encryption keys from the control stream and from the mirror to the records
// of a restore. Restoring the control state does not roll objects back, so objects still need the
// encryption keys that were created after the export.
func (s *Store) mergeKeyrings(ctx context.Context, records map[string][]byte) error {
	var restored sealkey.Keyring
	if value, ok := records[keyKeyring]; ok {
		k, err := decodeRecord[keyringRecord](value)
		if err != nil {
			return err
		}
		restored = k.Keyring
	}

	present, _, err := load[keyringRecord](ctx, s, keyKeyring)
	if err != nil && !fault.Is(err, fault.Corrupt) { // a corrupt record has no keys to keep
		return err
	}

	joined := sealkey.Join(sealkey.Join(restored, *s.seals().Stored()), valueOf(present).Keyring)
	joined.Authenticated = restored.Authenticated // the flag says whether the restored records are signed
	if !reflect.DeepEqual(joined, restored) {
		records[keyKeyring], err = encodeRecord(keyringRecord{joined})
		return err
	}
	return nil
}

// IsKeyring reports whether a record key names the keyring record, which is needed to read all
// other records of a backup.
func IsKeyring(key string) bool { return key == keyKeyring }

// adoptKeyring merges the keyring of a backup into the cluster's keyring.
func (s *Store) adoptKeyring(ctx context.Context, r Record) (catalog.Revision, error) {
	saved, err := decodeRecord[keyringRecord](r.Value)
	if err != nil {
		return 0, err
	}
	return s.ChangeKeyring(ctx, func(d *sealkey.Draft) error { return d.Merge(&saved.Keyring) })
}

const keyBacklog = "backlog"

// ChangeBacklog updates the record that tracks the encryption of existing plaintext objects. The
// callback reports whether it modified the record. If the record was never written, its pass number
// (the round) is 0.
func (s *Store) ChangeBacklog(ctx context.Context, change func(*catalog.Backlog) bool) (catalog.Revision, error) {
	return upsert(ctx, s, keyBacklog, func(b *catalog.Backlog) error {
		if !change(b) {
			return catalog.ErrUnchanged
		}
		return nil
	})
}

// AddSeals records the ids of root keys with which gateways may have encrypted objects.
func (s *Store) AddSeals(ctx context.Context, ids []string) error {
	_, _, err := modify(ctx, s, keyCluster, fault.New(fault.NotFound, "there is no cluster yet"), func(c *catalog.Cluster) error {
		before := len(c.Seals)
		c.Seals = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.Seals, ids))))
		if len(c.Seals) == before {
			return catalog.ErrUnchanged
		}
		return nil
	})
	return err
}
