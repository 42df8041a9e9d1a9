package catalog

import (
	"slices"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// maxStandbyBuckets bounds Standby.Buckets, which is part of the cluster's record.
const maxStandbyBuckets = 1000

// Standby lists the data that was restored from the backups of other clusters, or copied with its data
// directory. The original may still be running, so the copy must not act in its place until the
// operator promotes it.
type Standby struct {
	// Originals are the clusters from which the whole store was restored.
	Originals []string `json:"originals,omitempty"`
	// Buckets are the buckets that were restored singly.
	Buckets []object.BucketID `json:"buckets,omitempty"`
	// Copied, unless empty, is the evidence that the store runs from a copy of its data directory.
	Copied string `json:"copied,omitempty"`
}

// InStandby reports whether the whole store is a standby. A standby sends no heartbeats and no audit
// log, orders no certificates, and does not continue the backups of its original.
func (c Cluster) InStandby() bool { return len(c.Standby.Originals) > 0 || c.Standby.Copied != "" }

// BucketInStandby reports whether a bucket's replication, event notifications and lifecycle rules are
// suspended.
func (c Cluster) BucketInStandby(id object.BucketID) bool {
	return c.InStandby() || slices.Contains(c.Standby.Buckets, id)
}

// EnterStandby records a restore from a backup of the given cluster. The bucket is zero if the whole
// store is restored. Errors: ErrUnchanged; Conflict.
func (c *Cluster) EnterStandby(original string, bucket object.BucketID) error {
	whole := bucket == object.BucketID{}
	switch {
	case original == c.ID, slices.Contains(c.Replaced, original), slices.Contains(c.Standby.Originals, original):
		return ErrUnchanged
	case whole:
		c.Standby.Originals = append(c.Standby.Originals, original)
	case c.BucketInStandby(bucket):
		return ErrUnchanged
	case len(c.Standby.Buckets) >= maxStandbyBuckets:
		return fault.New(fault.Conflict, "%d restored buckets are in standby: restore the whole store, or run hangar promote if they replace their originals", maxStandbyBuckets)
	default:
		c.Standby.Buckets = append(c.Standby.Buckets, bucket)
	}
	return nil
}

// Promote ends the standby. Errors: ErrUnchanged.
func (c *Cluster) Promote() error {
	if !c.InStandby() && len(c.Standby.Buckets) == 0 {
		return ErrUnchanged
	}
	c.Replaced = append(c.Replaced, c.Standby.Originals...)
	c.Standby = Standby{}
	return nil
}
