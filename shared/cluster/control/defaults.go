package control

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

// Defaults lists the access keys and buckets that a server's configuration named and that the
// server created or found at startup. If a listed key or bucket is missing, it was deleted and is
// not created again. The delete markers in the control stream cannot prove such a deletion, because
// restores drop the markers and some markers expire.
type Defaults struct {
	Keys    []string `json:"keys,omitempty"`    // by id
	Buckets []string `json:"buckets,omitempty"` // by global alias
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

func (s *Store) defaults(ctx context.Context) (Defaults, error) {
	d, _, err := load[Defaults](ctx, s, keyDefaults)
	return valueOf(d), err
}

// IsDefaultBucket reports whether the Defaults record lists a global alias.
func (s *Store) IsDefaultBucket(ctx context.Context, name string) (bool, error) {
	d, err := s.defaults(ctx)
	return slices.Contains(d.Buckets, name), err
}

// DefaultKeys returns the ids of the access keys in the Defaults record.
func (s *Store) DefaultKeys(ctx context.Context) ([]string, error) {
	d, err := s.defaults(ctx)
	return d.Keys, err
}
