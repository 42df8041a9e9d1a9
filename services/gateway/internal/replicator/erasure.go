package replicator

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/domain/threeway"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// In two-way replication, a version that only one side has is either new there, or was deleted on the
// other side. A Hangar that deletes it keeps a record, and the other side asks before it sends. MinIO
// keeps none, so there the evidence is that the version was delivered.

// Erased reports whether the version with the given replication.ErasureName was deleted here, while a target
// of the bucket may still have it, or at the target that asks.
func (r *Replicator) Erased(ctx context.Context, scope metaapi.Scope, b *catalog.Bucket, asker replication.Identity, key, name string) (bool, error) {
	for _, target := range b.Remotes {
		route := r.quorumRoute(scope, b, &target)
		erased, err := route.Erased(ctx, key, name)
		if err == nil && !erased && asker.SameBucket(replication.Identity(target.Identity)) {
			erased, err = route.ErasedAtTarget(ctx, key, name)
		}
		if err != nil || erased {
			return erased, err
		}
	}
	return false, nil
}

// RecordErasure durably stores a deletion that a target of the bucket has reported.
func (r *Replicator) RecordErasure(ctx context.Context, scope metaapi.Scope, b *catalog.Bucket, sender replication.Identity, key string, c replication.Change) error {
	c.AtTarget, c.Time = true, time.Now().UTC()
	for _, target := range b.Remotes {
		if sender.SameBucket(replication.Identity(target.Identity)) {
			return r.quorumRoute(scope, b, &target).RecordErasure(ctx, key, c)
		}
	}
	return nil
}

func (r *Replicator) quorumRoute(scope metaapi.Scope, b *catalog.Bucket, target *catalog.Remote) replication.Route {
	scope.Quorum = true
	return replication.Route{Rows: scope.Bind(r.o.Rows), Bucket: b.ID, Target: target.ID}
}

// sharesErasures reports whether the target replicates back, and speaks the protocol of erasures.
func (s *session) sharesErasures() bool { return s.mutual() && s.target.IsHangar() }

// keepErased records a deletion that is not replicated, here and at the target, so that the record
// survives a restore of either store.
func (j *job) keepErased(ctx context.Context, c replication.Change) error {
	if !j.sharesErasures() {
		return nil
	}
	if atTarget, err := j.target.Head(ctx, j.key, c.Version); err != nil || atTarget == nil {
		return err
	}
	if err := j.route.RecordErasure(ctx, j.key, c); err != nil {
		return err
	}
	return j.target.ReportErasure(ctx, j.key, c.Version, replication.ErasureName(c.Version, c.Modified))
}

// compareVersion says how a local version and its counterpart at the target, which may be nil, have come
// to differ.
func (j *job) compareVersion(ctx context.Context, c replication.Change, o *objects.Original, atTarget *remote.Head) (threeway.Verdict, error) {
	copied := atTarget != nil && isReplicaOf(&atTarget.Version, &o.Info)
	var base threeway.Base[bool]
	if atTarget == nil && j.mutual() && !j.written(&o.Info) && j.resolution() != catalog.Force {
		hadIt, err := j.targetHad(ctx, c, o)
		if err != nil {
			return "", err
		}
		base = threeway.Agreed(hadIt)
	}
	return threeway.Compare(base, true, copied), nil
}

// targetHad reports whether the target is known to have had a version that it now lacks.
func (j *job) targetHad(ctx context.Context, c replication.Change, o *objects.Original) (bool, error) {
	if !j.target.IsHangar() {
		state := j.snapshot()
		arrived := time.UnixMicro(int64(max(o.Arrived, o.Serial, uint64(o.Modified.UnixMicro()))))
		failed := c.Kind == replication.Made && c.Reason != ""
		return !failed && state.DeliveredRules == j.rulesDigest() && arrived.Before(state.Delivered), nil
	}

	name := replication.ErasureName(o.VersionID, o.Modified)
	if reported, err := j.route.ErasedAtTarget(ctx, j.key, name); err != nil || reported {
		return reported, err
	}
	return j.target.Erased(ctx, j.key, o.VersionID, name)
}

// rulesDigest identifies the rules that select the versions for the target.
func (o *targetConfig) rulesDigest() string {
	text, _ := json.Marshal(o.rules) // cannot fail for strings, numbers and flags
	return fmt.Sprintf("%.8x", sha256.Sum256(text))
}

// markDelivered records that all versions from before a time have been sent. That proves nothing if one has
// failed, or if new tags can bring an older version under a rule. The caller must hold s.mu.
func (s *session) markDelivered(state *replication.State, before time.Time) {
	byTags := slices.ContainsFunc(s.rules, func(r setting.ReplicationRule) bool { return len(r.Tags) > 0 })
	if state.Retry.IsZero() && !byTags {
		state.Delivered, state.DeliveredRules = before, s.rulesDigest()
	}
}

// checkTargetCreation forgets the deliveries to a MinIO whose bucket was created again, because that bucket
// has not deleted the versions that it lacks. The key need not be allowed to list buckets, so after a
// failure the comparison goes on, and the next one checks again.
func (s *session) checkTargetCreation(ctx context.Context) {
	if s.mode != replication.Replicas || s.target.IsHangar() {
		return
	}
	created, err := s.target.CreationTime(ctx)
	if err != nil {
		s.log.DebugContext(ctx, "cannot read the creation time of the target bucket", "error", err)
		return
	}

	s.withState(func(state *replication.State) {
		if created.IsZero() || created.Equal(state.TargetCreated) {
			return
		}
		if !state.TargetCreated.IsZero() {
			state.Comparing = s.newComparison(true)
		}
		state.TargetCreated, state.Delivered = created, time.Time{}
	})
}

// pruneErasures deletes the erasures of the versions that both sides have lost, or have again.
func (s *session) pruneErasures(ctx context.Context) error {
	return s.route.PruneErasures(ctx, func(all []replication.Listed) (gone []replication.Listed, _ error) {
		obsolete := make([]bool, len(all))
		g, ctx := errgroup.WithContext(ctx)
		g.SetLimit(maxJobs)
		for i, e := range all {
			g.Go(func() (err error) {
				obsolete[i], err = s.isObsolete(ctx, e)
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
			if obsolete[i] {
				gone = append(gone, e)
			}
		}
		return gone, nil
	})
}

func (s *session) isObsolete(ctx context.Context, e replication.Listed) (bool, error) {
	atTarget, err := s.target.Head(ctx, e.Key, e.Version)
	if err != nil {
		return false, err
	}
	here, err := s.source.Original(ctx, objects.Location{Bucket: s.route.Bucket, Key: e.Key, VersionID: e.Version})
	if err != nil {
		return false, err
	}

	keeper, eraser := atTarget != nil, here != nil
	if e.AtTarget {
		keeper, eraser = eraser, keeper
	}
	return !keeper || eraser && e.Version != record.NullVersion, nil // the eraser may have another null version
}
