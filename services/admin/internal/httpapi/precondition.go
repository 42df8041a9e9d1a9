package httpapi

import (
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
)

// serveOnBase serves a request under its precondition, if it has one, and names the revision of the
// control state in the response. That revision is taken first, so the response is at least as new.
func serveOnBase(c call) (any, error) {
	if c.op.Open {
		return c.op.serve(c)
	}

	// The mirror catches up first. With an older revision, the client's next change would count as outdated
	// by a write that this response already shows.
	var unreachable error
	if c.op.newest {
		unreachable = c.s.ops.Mirror.FreshAt(c.ctx, c.Context().Time())
	}
	if c.op.synced {
		if _, err := c.s.ops.Store.Sync(c.ctx, c.s.ops.Mirror); err != nil {
			return nil, err
		}
	}

	base := control.NewBase(c.s.ops.View().Revision)
	if text := c.Get(adminv2.HeaderIfRevision); text != "" {
		var err error
		base, err = control.RequireBase(text)
		if err != nil {
			return nil, invalid(adminv2.HeaderIfRevision + ": " + message(err))
		}
	}

	c.ctx = control.WithBase(c.ctx, base)
	answer, err := c.op.serve(c)
	c.Set(adminv2.HeaderRevision, base.String())
	if unreachable != nil && fault.Is(err, fault.NotFound) {
		return nil, unreachable
	}
	return answer, err
}
