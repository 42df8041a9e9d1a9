package metaclient

import (
	"context"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// admitted is the admission of one operation.
type admitted struct {
	by metaapi.Admission // nil: the cluster's own work
	// revision is what the requests carry.
	revision uint64
	// wanted is the highest that a member asked for.
	wanted uint64
}

// admit begins an operation. Errors: those of Admission.
func admit(ctx context.Context) (a admitted, err error) {
	a.by = metaapi.AdmissionOf(ctx)
	if a.by != nil {
		a.revision, err = a.by.Current(ctx, 0)
	}
	return a, err
}

// behind notes that a member asks for more.
func (a *admitted) behind(revision uint64) { a.wanted = max(a.wanted, revision) }

// outdated reports whether a member wants a newer admission.
func (a *admitted) outdated() bool { return a.by != nil && a.wanted > a.revision }

// renew asks for admission anew if a member wants that. Errors: those of
// Admission.
func (a *admitted) renew(ctx context.Context) (err error) {
	if !a.outdated() {
		return nil
	}
	a.revision, err = a.by.Current(ctx, a.wanted)
	return err
}

// errBehind is what a member's refusal is reported as, should it be the last word.
var errBehind = fault.New(fault.Unavailable, "permissions have changed, and this process has not received the change yet")
