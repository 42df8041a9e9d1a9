package objects

import (
	"context"
	"log/slog"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

// settings answers questions about the configuration of the gateway and its buckets.
type settings struct {
	cfg Config
	log *slog.Logger
	// wallClock is cfg.Clock.Now, bound once so that passing it on allocates nothing.
	wallClock func() time.Time
}

// written is when a new object counts as written: now, unless it is a copy from another
// store.
func (s *settings) written(original time.Time) time.Time {
	if original.IsZero() {
		return s.now()
	}
	return original.Truncate(time.Millisecond).UTC()
}

// witnessedInlineBytes is the size of the largest inline object while the layout has a witness
// node. A witness is a small machine that stores every metadata row, and the overhead of a row is
// also about 1 KiB.
const witnessedInlineBytes = 1 << 10

// inlineBytes returns the size of the largest object that is currently stored inline in its row.
func (s *settings) inlineBytes() int64 {
	if s.cfg.Cluster.Witnessed() {
		return min(s.cfg.InlineBytes, witnessedInlineBytes)
	}
	return s.cfg.InlineBytes
}

// checkReplicasAllowed rejects replicated versions unless versioning is enabled.
// Without versioning, a replicated version would replace other versions.
func (s *settings) checkReplicasAllowed(at Location) error {
	if err := checkKey(at.Key); err != nil {
		return err
	}
	if s.versioning(at.Bucket) != Enabled {
		return invalid("Replicas need a bucket with versioning enabled.")
	}
	return nil
}

func (s *settings) now() time.Time { return s.wallClock().Truncate(time.Millisecond).UTC() }

// cleanupTime bounds work that goes on when a request has already failed, its
// client has gone, or its answer is settled. Such work uses storage.internal.
const cleanupTime = 20 * time.Second

func cleanupContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), cleanupTime)
}

func (s *settings) logCleanup(ctx context.Context, msg string, err error) {
	if err != nil {
		s.log.WarnContext(ctx, msg, "error", err)
	}
}

func (s *settings) versioning(b object.BucketID) Versioning {
	return s.cfg.Buckets.Versioning(b)
}

// applyDefaultRetention gives a new version its bucket's default retention, unless the version
// already has a retention.
func (s *settings) applyDefaultRetention(at Location, head *record.ObjectHead) (err error) {
	if head.Retention.Mode == record.Unlocked {
		head.Retention, err = s.cfg.Buckets.Retention(at.Bucket, s.now())
	}
	return err
}
