package metaapi

import "context"

// Admission is why somebody may do the operations of a Scope: requests of a
// coordinator carry the revision of the control state that says so. A replica that
// knows of a later change of access refuses them, so that a quorum never takes
// part in what was let in by rights that have been withdrawn since. Safe for
// concurrent use.
type Admission interface {
	// Current returns the revision of the newest control state by which the
	// admission holds, at least atLeast; it waits for that as long as ctx lasts.
	// 0 is not checked by anybody. Errors: Unavailable, the wait was in vain; any
	// other says that the admission holds no more.
	Current(ctx context.Context, atLeast uint64) (uint64, error)
}

type admissionKey struct{}

// AdmissionOf tells an implementation of Rows the Scope.Admission of a call, or nil for the
// cluster's own work.
func AdmissionOf(ctx context.Context) Admission {
	a, _ := ctx.Value(admissionKey{}).(Admission)
	return a
}
