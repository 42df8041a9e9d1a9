package httpapi

import (
	"time"

	"hangar.example/hangar.git/services/admin/internal/openapi"
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
)

const tagReplication = "Replication"

func replicationOperations() []operation {
	onlyBucket := openapi.Parameter{Name: "bucketId", Summary: "Only the targets of the bucket with this exact id."}
	return []operation{
		newest(read("ListReplicationTargets", tagReplication, "The replication targets of buckets. An extension.", listReplicationTargets, onlyBucket)),
		newest(read("GetReplicationStatus", tagReplication, "The replication lag of each target, and the changes that failed. An extension.", getReplicationStatus, onlyBucket)),
		write("SetReplicationTarget", tagReplication, "Tests and adds a replication target, or changes its credentials, bandwidth limit or rules. An extension.", onBucket(inBucket, setReplicationTarget), inBucket),
		write("CompareReplicationTarget", tagReplication, "Starts to compare a target with its bucket, and to send the missing changes. An extension.", onBucket(inBucket, compareReplicationTarget), inBucket),
		write("RemoveReplicationTarget", tagReplication, "Removes a target and its rules. Existing copies are kept. An extension.", onBucket(inBucket, removeReplicationTarget), inBucket),
	}
}

// eachRemote calls the callback for each replication target of the bucket in the query parameter
// bucketId. Without that parameter, eachRemote covers all buckets.
func eachRemote(c call, visit func(*control.View, *catalog.Bucket, *catalog.Remote) error) error {
	v := c.s.ops.View()
	var buckets []*catalog.Bucket
	if text := c.Query("bucketId"); text == "" {
		buckets = v.Replicated()
	} else if id, err := parseBucket(text); err != nil {
		return err
	} else if buckets = []*catalog.Bucket{v.Bucket(id)}; buckets[0] == nil {
		return catalog.NoSuchBucket(text)
	}

	for _, b := range buckets {
		for i := range b.Remotes {
			if err := visit(v, b, &b.Remotes[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

func listReplicationTargets(c call) (adminv2.ReplicationTargets, error) {
	out := adminv2.ReplicationTargets{Targets: []adminv2.ReplicationTarget{}}
	err := eachRemote(c, func(v *control.View, b *catalog.Bucket, r *catalog.Remote) error {
		out.Targets = append(out.Targets, wire.DescribeRemote(v, b, r))
		return nil
	})
	return out, err
}

// targetCheckTimeout is how long one API call may spend checking that replication targets are still
// the same buckets.
const targetCheckTimeout = 2 * time.Second

func getReplicationStatus(c call) (adminv2.ReplicationStatuses, error) {
	out := adminv2.ReplicationStatuses{Targets: []adminv2.ReplicationStatus{}}
	checksEnd := time.Now().Add(targetCheckTimeout)
	err := eachRemote(c, func(v *control.View, b *catalog.Bucket, r *catalog.Remote) error {
		s, err := c.s.ops.Remotes.CheckedRemoteStatus(c.ctx, b, r, checksEnd)
		out.Targets = append(out.Targets, wire.DescribeReplication(v, b, r, &s, c.s.ops.Now()))
		return err
	})
	return out, err
}

func setReplicationTarget(c call, id object.BucketID, in adminv2.ReplicationTargetChange) (none adminv2.ReplicationTargetSet, _ error) {
	if in.URL == "" && in.Name == "" {
		return none, invalid("specify the url of a new target, or the name of an existing one")
	}
	set, err := c.s.ops.Remotes.SetRemote(c.ctx, id, in)
	if err := c.applied(set.Receipt, err); err != nil {
		return none, err
	}
	return adminv2.ReplicationTargetSet{
		Target: wire.DescribeRemote(c.s.ops.View(), set.Bucket, set.Remote), Mode: string(set.Mode), SharedWith: set.SharedWith, Limitations: set.Limitations,
	}, nil
}

func compareReplicationTarget(c call, id object.BucketID, in adminv2.ReplicationTargetName) (done adminv2.Done, _ error) {
	return done, c.applied(c.s.ops.Remotes.CompareRemote(c.ctx, id, in))
}

func removeReplicationTarget(c call, id object.BucketID, in adminv2.ReplicationTargetName) (done adminv2.Done, _ error) {
	return done, c.applied(c.s.ops.Remotes.RemoveRemote(c.ctx, id, in.Name, true))
}
