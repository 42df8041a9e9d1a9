package objects

import (
	"context"

	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/replication"
)

// committer writes object rows, together with their outbox records for events and replication.
type committer struct {
	*storage
	fence     *fence
	sealer    *sealer
	checker   *checker
	collector *collector
	quotas    *quotas
	meter     *outbox.Meter
	occasion  *events.Occasion
	origin    replication.Identity
}

func (s *committer) newChangeRecorder(ctx context.Context, at Location) *changeRecorder {
	t := &changeRecorder{s: s.storage, meter: s.meter, occasion: s.occasion, at: at}
	t.replicas = replication.Tell(ctx, s.origin, s.meter, t.remotes(), at.object(), s.wallClock)
	t.rules = s.cfg.Buckets.Notifications(at.Bucket)
	t.Teller = events.Tell(ctx, s.occasion, s.meter, t.rules, at.object(), s.wallClock)
	return t
}
