package versions

import (
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/record"
)

// ErrLocked means that a retention period or a legal hold protects the version.
var ErrLocked = errors.New("the version is locked")

// Locked reports whether a retention period or a legal hold protects a version from deletion.
func Locked(h *record.ObjectHead, now time.Time) bool { return checkLock(h, now, false) != nil }

// checkLock returns ErrLocked if a version may not be deleted. If the parameter `bypass` is true,
// retention in governance mode is ignored.
func checkLock(h *record.ObjectHead, now time.Time, bypass bool) error {
	switch {
	case h.Hold == record.Held:
		return fault.Wrap(fault.Denied, ErrLocked, "version %s has a legal hold", h.Name())
	case h.Retention.Mode == record.Unlocked || !now.Before(h.Retention.Until):
		return nil
	case h.Retention.Mode == record.Governance && bypass:
		return nil
	}
	return fault.Wrap(fault.Denied, ErrLocked, "version %s is retained until %s", h.Name(), h.Retention.Until.Format(time.RFC3339))
}

// ConfirmedTime returns the time by which versions expire. See Store.Confirm.
func (s Store) ConfirmedTime(ctx context.Context) (time.Time, error) {
	if s.Confirm == nil {
		return s.Now(), nil
	}
	return s.Confirm(ctx)
}

// RetentionTime returns the time against which to check a retention. The time is confirmed only if
// the outcome depends on it. Without a confirmation it is the zero time, so the retention holds.
func (c *Change) RetentionTime(r record.Retention) time.Time {
	if now := c.s.Now(); r.Mode == record.Unlocked || now.Before(r.Until) {
		return now
	}
	now, err := c.s.ConfirmedTime(c.ctx)
	if err != nil {
		return time.Time{}
	}
	return now
}
