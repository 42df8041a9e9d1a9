package control

import (
	"context"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

// Defaults lists the access keys and buckets that a server's configuration named and that the
// server created or found at startup. If a listed key or bucket is missing, it was deleted and is
// not created again. The delete markers in the control stream cannot prove such a deletion, because
// restores drop the markers and some markers expire.
type Defaults struct {
	Keys    []string `json:"keys,omitempty"`    // by id
	Buckets []string `json:"buckets,omitempty"` // by global alias
	// Revoked has the ids of the keys that an apply file declared and that were deleted by hand.
	Revoked []string `json:"revoked,omitempty"`
	// RevokedSecrets has, by key id, the fingerprints of the secrets that were revoked by hand, oldest first.
	RevokedSecrets map[string][]string `json:"revokedSecrets,omitempty"`
	// ReplacedSecrets is the same for the secrets that the configuration has replaced. It may return to
	// them, so they count as revoked only in a store that restores a backup.
	ReplacedSecrets map[string][]string `json:"replacedSecrets,omitempty"`
	// RevokedAsOf has, by cluster id, the time of the newest backup whose revocations were repeated here.
	RevokedAsOf map[string]time.Time `json:"revokedAsOf,omitempty"`
}

// listsKey reports whether a record is that of an access key which has been deleted if it is missing.
func (d Defaults) listsKey(record string) bool {
	id, isKey := strings.CutPrefix(record, prefixKey)
	return isKey && (slices.Contains(d.Keys, id) || slices.Contains(d.Revoked, id))
}

// SetRevoked adds an id to Defaults.Revoked, or removes it.
func (s *Store) SetRevoked(ctx context.Context, id string, revoked bool) error {
	_, err := upsert(ctx, s, keyDefaults, func(d *Defaults) error {
		switch {
		case slices.Contains(d.Revoked, id) == revoked:
			return catalog.ErrUnchanged
		case revoked:
			d.Revoked = append(d.Revoked, id)
		default:
			d.Revoked = slices.DeleteFunc(d.Revoked, func(other string) bool { return other == id })
		}
		return nil
	})
	return err
}

// NoteDefaults adds an access key and a bucket to the Defaults record. Empty names are ignored.
func (s *Store) NoteDefaults(ctx context.Context, key, bucket string) error {
	_, err := upsert(ctx, s, keyDefaults, func(d *Defaults) error {
		known := true
		for list, name := range map[*[]string]string{&d.Keys: key, &d.Buckets: bucket} {
			if name != "" && !slices.Contains(*list, name) {
				*list = append(*list, name)
				known = false
			}
		}
		if known {
			return catalog.ErrUnchanged
		}
		return nil
	})
	return err
}

// Defaults reads the Defaults record.
func (s *Store) Defaults(ctx context.Context) (Defaults, error) {
	d, _, err := load[Defaults](ctx, s, keyDefaults)
	return valueOf(d), err
}

// IsDefaultBucket reports whether the Defaults record lists a global alias.
func (s *Store) IsDefaultBucket(ctx context.Context, name string) (bool, error) {
	d, err := s.Defaults(ctx)
	return slices.Contains(d.Buckets, name), err
}
