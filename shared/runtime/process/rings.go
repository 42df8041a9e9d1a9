package process

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
)

// Layouts is how a layout is followed; *control.Mirror is one.
type Layouts interface {
	// View is the newest picture.
	View() *control.View
	// Changed is closed when the layout next changes.
	Changed() <-chan struct{}
}

// Rings shows the rings of a mirror's layout. As a metaclient.Rings it is the
// metadata ring.
type Rings struct{ Mirror Layouts }

var _ metaclient.Rings = Rings{}

// Ring implements metaclient.Rings; nil before the first layout.
func (r Rings) Ring() *layout.Ring {
	if l := r.Mirror.View().Layout; l != nil {
		return &l.Meta
	}
	return nil
}

// Blocks is the ring of the block service; nil before the first layout.
func (r Rings) Blocks() *layout.Ring {
	if l := r.Mirror.View().Layout; l != nil {
		return &l.Blocks
	}
	return nil
}

// ReadOne reports whether reads take the first answer at present.
func (r Rings) ReadOne() bool { return r.Mirror.View().Cluster.Consistency.ReadsOne() }

// WriteOne reports whether writes wait for one replica only at present.
func (r Rings) WriteOne() bool { return r.Mirror.View().Cluster.Consistency.WritesOne() }

// Near returns what reports whether a node stands in a zone by the layout in
// force. With no zone none does.
func (r Rings) Near(zone string) func(object.NodeID) bool {
	return func(n object.NodeID) bool { return zone != "" && r.Zone(n) == zone }
}

// Zone is where a node stands by the layout in force, "" if that does not say.
func (r Rings) Zone(n object.NodeID) string {
	if l := r.Mirror.View().Layout; l != nil {
		if i := slices.IndexFunc(l.Roles, func(role catalog.Role) bool { return role.Node == n }); i >= 0 {
			return l.Roles[i].Zone
		}
	}
	return ""
}

// Far returns what reports whether a node stands in another zone than this one by the
// layout in force. With no zone none does.
func (r Rings) Far(zone string) func(object.NodeID) bool {
	return func(n object.NodeID) bool {
		at := r.Zone(n)
		return zone != "" && at != "" && at != zone
	}
}

// Await implements metaclient.Rings.
func (r Rings) Await(ctx context.Context, epoch uint64) {
	for {
		changed := r.Mirror.Changed() // before the look, so that no change is missed
		if ring := r.Ring(); ring != nil && ring.Epoch >= epoch {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// layoutRetry is how long a node waits before it tries again to follow a
// layout that it could not.
const layoutRetry = time.Second

// FollowLayout calls apply now, after each change of the layout, and again a
// second after it failed, until ctx ends. changed returns a channel that the
// next change closes; ready is closed after the first success.
func FollowLayout(ctx context.Context, log *slog.Logger, changed func() <-chan struct{}, ready chan<- struct{}, apply func(context.Context) error) error {
	for first := true; ; {
		next := changed() // before apply looks, so that no change is missed
		err := apply(ctx)
		var again <-chan time.Time
		switch {
		case err == nil && first:
			close(ready)
			first = false
		case err != nil && ctx.Err() == nil:
			log.WarnContext(ctx, "the layout has not been adopted yet", "error", err)
			again = time.After(layoutRetry)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-next:
		case <-again:
		}
	}
}
