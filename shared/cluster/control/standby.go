package control

import (
	"context"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
)

// EnterStandby stores the result of catalog.Cluster.EnterStandby. Mirrors apply changes in order, so no
// process sees a record that is imported afterwards without the standby. It is idempotent.
func (s *Store) EnterStandby(ctx context.Context, original string, bucket object.BucketID) (catalog.Revision, error) {
	return s.modifyCluster(ctx, func(c *catalog.Cluster) error { return c.EnterStandby(original, bucket) })
}

// SetCopied stores catalog.Standby.Copied. It is idempotent.
func (s *Store) SetCopied(ctx context.Context, evidence string) (catalog.Revision, error) {
	return s.modifyCluster(ctx, func(c *catalog.Cluster) error {
		if c.Standby.Copied == evidence {
			return catalog.ErrUnchanged
		}
		c.Standby.Copied = evidence
		return nil
	})
}

// Promote ends the standby, and returns its last state. It is idempotent.
func (s *Store) Promote(ctx context.Context) (ended catalog.Standby, rev catalog.Revision, err error) {
	rev, err = s.modifyCluster(ctx, func(c *catalog.Cluster) error {
		ended = c.Standby
		return c.Promote()
	})
	return ended, rev, err
}
