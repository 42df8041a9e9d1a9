package backups

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
)

// plansDocument is described in docs/format/audit.md. It is a row of its own, because release 1.2 drops
// unknown fields from statusDocument.
var plansDocument = document[plans]{"plans", "the list of backup destinations"}

// errUnsaved means that a change is in effect only in this process.
var errUnsaved = errors.New("the store cannot save the list of backup destinations")

// plans is the list of the configured and the declared destinations.
type plans struct {
	// Revision counts the writes.
	Revision   uint64           `json:"revision"`
	ByLocation map[string]*plan `json:"destinations"`
}

// unsavedPlans holds the plans while the store refuses writes: a full store needs its backups too.
type unsavedPlans struct {
	changing iolock.Mutex // serializes the changes of this process
	encoded  atomic.Pointer[[]byte]
}

// ensure returns the plan of a location, and adds one if necessary. Errors: Invalid.
func (all plans) ensure(location string) (*plan, error) {
	if p := all.ByLocation[location]; p != nil {
		return p, nil
	}
	if len(all.ByLocation) >= maxDestinations {
		maps.DeleteFunc(all.ByLocation, func(_ string, p *plan) bool { return !p.watched() })
	}
	if len(all.ByLocation) >= maxDestinations {
		return nil, fault.New(fault.Invalid, "a store has at most %d backup destinations: remove one with hangar backup DEST --retire", maxDestinations)
	}

	all.ByLocation[location] = &plan{}
	return all.ByLocation[location], nil
}

// inheritedPlans declares the working destinations that release 1.2 watches. The result is stored
// before this release records its first run, so later runs never count.
func inheritedPlans(status adminv2.BackupStatus, schedule adminv2.BackupSchedule) map[string]*plan {
	all := map[string]*plan{}
	for _, d := range status.Destinations {
		if !hasWorked(d) || d.Runs <= 1 && !d.Scheduled {
			continue
		}
		p := &plan{DeclaredSeconds: int64(defaultInterval.Seconds())}
		if d.Scheduled {
			p.Next = schedule.Next
			p.Preferred = schedule.Preferred
		}
		all[d.Location] = p
	}
	return all
}

// loadPlans returns the plans in effect, and whether they have changes that the store lacks.
func (s *Service) loadPlans(ctx context.Context) (all plans, unsaved bool, err error) {
	if err := ops.NeedRows(s.Rows); err != nil {
		return all, false, err
	}
	encoded := s.plans.encoded.Load()
	if all, err = plansDocument.decode(s.Rows.Get(ctx, plansDocument.row())); err != nil {
		return all, false, err
	}

	if encoded != nil {
		var own plans
		if err := json.Unmarshal(*encoded, &own); err != nil || own.Revision == all.Revision {
			return own, true, err
		}
	}
	if all.Revision > 0 {
		return all, false, nil
	}

	status, err := statusDocument.decode(s.Rows.Get(ctx, statusDocument.row()))
	if err != nil {
		return all, false, err
	}
	schedule, err := s.Schedule(ctx)
	all.ByLocation = inheritedPlans(status, schedule)
	return all, false, err
}

// changePlans modifies the plans by compare-and-set, so change may run several times. It writes only
// if they have changed, or were never stored. Errors: errUnsaved, and those of change.
func (s *Service) changePlans(ctx context.Context, change func(plans) error) error {
	s.plans.changing.Lock()
	defer s.plans.changing.Unlock()

	for ctx.Err() == nil {
		all, unsaved, err := s.loadPlans(ctx)
		if err != nil {
			return err
		}
		before, err := json.Marshal(all)
		if err != nil {
			return err
		}

		for _, p := range all.ByLocation {
			p.expire(s.Now())
		}
		if err := change(all); err != nil {
			return err
		}
		after, err := json.Marshal(all)
		if err != nil || all.Revision > 0 && !unsaved && bytes.Equal(before, after) {
			return err
		}

		switch err := s.savePlans(ctx, all); {
		case err == nil:
			s.plans.encoded.Store(nil)
			return nil
		case !errors.Is(err, errUnchanged):
			s.plans.encoded.Store(&after)
			return fmt.Errorf("%w: %w", errUnsaved, err)
		}
	}
	return ctx.Err()
}

// savePlans returns errUnchanged if another process has written the plans since they were read.
func (s *Service) savePlans(ctx context.Context, all plans) error {
	return plansDocument.update(ctx, s.Rows, func(stored *plans) error {
		if stored.Revision != all.Revision {
			return errUnchanged
		}
		*stored = plans{all.Revision + 1, all.ByLocation}
		return nil
	})
}

// allowUnsaved is for the changes that a full store must not prevent. The next change saves them.
func allowUnsaved(err error) error {
	if errors.Is(err, errUnsaved) {
		return nil
	}
	return err
}

func (all plans) locations() []string { return slices.Sorted(maps.Keys(all.ByLocation)) }
