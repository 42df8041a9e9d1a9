package access

import (
	"context"

	"hangar.example/hangar.git/shared/domain/fault"
)

// Newer returns control state that is newer than v, or nil if v is current. Callers use Newer
// before they deny a request, because this process's copy of the control state may lack a recent
// access key or permission. Errors: Unavailable, if that copy cannot be confirmed as current.
func (s Source) Newer(ctx context.Context, v Directory) (Directory, error) {
	if s.Fresh == nil {
		return nil, nil
	}
	if err := s.Fresh(ctx); err != nil {
		return nil, fault.Wrap(fault.Unavailable, err, "this process's control state may be out of date")
	}
	newest := s.View()
	revision, _ := newest.AsOf()
	// Any change of the control state counts: a new admin token adds an access key, but does not
	// raise the revision number that tracks permissions.
	if known, _ := v.AsOf(); known == revision {
		return nil, nil
	}
	return newest, nil
}

// Decide calls the given function with the control state *v. If the call fails and newer control
// state exists, Decide stores the newer state in *v and repeats the call.
func Decide[T any](ctx context.Context, s Source, v *Directory, ask func(Directory) (T, error)) (T, error) {
	out, err := ask(*v)
	if err == nil {
		return out, nil
	}
	newest, late := s.Newer(ctx, *v)
	switch {
	case late != nil:
		return out, late
	case newest == nil:
		return out, err
	}
	*v = newest
	return ask(newest)
}
