package control

import (
	"context"

	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// SetLine sets the bandwidth limits for background traffic to and from a zone. A zero Line removes
// the limits. Errors: Invalid.
func (s *Store) SetLine(ctx context.Context, zone string, l allowance.Line) (catalog.Revision, error) {
	if err := validLabel("a zone", zone); err != nil {
		return 0, err
	}
	if err := l.Validate(); err != nil {
		return 0, err
	}

	return upsert(ctx, s, keyLines, func(all *catalog.Lines) error {
		if l.IsZero() {
			if _, limited := all.Zones[zone]; !limited {
				return catalog.ErrUnchanged
			}
			delete(all.Zones, zone)
			return nil
		}
		if all.Zones == nil {
			all.Zones = make(map[string]allowance.Line)
		}
		all.Zones[zone] = l
		return nil
	})
}
