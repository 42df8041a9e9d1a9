package replicator

import (
	"context"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/threeway"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// In two-way replication, a version that only one side has is either new there, or was deleted on the
// other side. The side that deletes it keeps a record, and the other side asks before it sends.

// Erased reports whether a client has deleted the version with the given replication.ErasureName, while
// a target of the bucket may still have it.
func (r *Replicator) Erased(ctx context.Context, scope metaapi.Scope, b *catalog.Bucket, key, name string) (bool, error) {
	scope.Quorum = true
	for _, target := range b.Remotes {
		erased, err := replication.Route{Rows: scope.Bind(r.o.Rows), Bucket: b.ID, Target: target.ID}.Erased(ctx, key, name)
		if err != nil || erased {
			return erased, err
		}
	}
	return false, nil
}

// sharesErasures reports whether the target replicates back, and speaks the protocol of erasures.
func (s *session) sharesErasures() bool { return s.mutual() && s.target.IsHangar() }

// compareVersion says how a local version and its counterpart at the target, which may be nil, have come
// to differ. An erasure at the target proves that both sides once had the version.
func (j *job) compareVersion(ctx context.Context, o *objects.Original, atTarget *remote.Head) (threeway.Verdict, error) {
	copied := atTarget != nil && isReplicaOf(&atTarget.Version, &o.Info)
	var base threeway.Base[bool]
	if atTarget == nil && j.sharesErasures() && !j.written(&o.Info) && j.resolution() != catalog.Force {
		erased, err := j.target.Erased(ctx, j.key, o.VersionID, replication.ErasureName(o.VersionID, o.Modified))
		if err != nil {
			return "", err
		}
		base = threeway.Agreed(erased)
	}
	return threeway.Compare(base, true, copied), nil
}

// pruneErasures deletes the erasures of the versions that the target has lost too.
func (s *session) pruneErasures(ctx context.Context) error {
	return s.route.PruneErasures(ctx, func(all []replication.Listed) (gone []replication.Listed, _ error) {
		absent := make([]bool, len(all))
		g, ctx := errgroup.WithContext(ctx)
		g.SetLimit(maxJobs)
		for i, e := range all {
			g.Go(func() error {
				atTarget, err := s.target.Head(ctx, e.Key, e.Version)
				absent[i] = err == nil && atTarget == nil
				if remote.General(err) {
					return err
				}
				return nil // after an error about this version alone, its erasure stays
			})
		}
		if err := g.Wait(); err != nil {
			return nil, err
		}

		for i, e := range all {
			if absent[i] {
				gone = append(gone, e)
			}
		}
		return gone, nil
	})
}
