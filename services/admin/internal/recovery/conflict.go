package recovery

import (
	"slices"

	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/rows/record"
)

// A conflict is a difference that the evidence does not decide. The store keeps its state, and the other
// state stays in its source, which does not count as merged until the operator has chosen between them.
// So conflicts need no stored format: each merge finds them again, under the same ids.

// conflict describes a conflict of the row. Its id covers the version, and all other state that the
// operator gives up or takes over by choosing the source's side.
func (r *rowMerge) conflict(reason string, v *record.ObjectHead, state ...any) adminv2.MergeItem {
	item := r.item(adminv2.MergeConflict, v)
	item.Reason = reason
	item.ID = fingerprint(salvage.KeyOf(r.key), reason, identity(v), state)
	if reason == adminv2.ConflictMaybeDeleted {
		item.Revival = item.ID
	}
	return item
}

// identity tells a version from all others of its object, including other null versions.
func identity(v *record.ObjectHead) []any {
	if v == nil {
		return nil
	}
	return []any{v.Name().String(), v.Modified.UnixMicro(), v.Size, v.MD5}
}

// chosen reports whether this merge resolves a conflict in favor of the source.
func (r *rowMerge) chosen(conflict adminv2.MergeItem) bool {
	_, confirmed := slices.BinarySearch(r.Confirmed, conflict.ID)
	return r.Apply && r.Revive && confirmed
}

// resolve is chosen, but also lists a conflict that stays open.
func (r *rowMerge) resolve(conflict adminv2.MergeItem) (chosen bool) {
	if r.chosen(conflict) {
		return true
	}
	r.report(conflict)
	return false
}
