package control

import (
	"fmt"
	"maps"
	"slices"
)

// ReencryptionHold returns the reason why existing data must not be re-encrypted now, or "".
//
// Re-encryption replaces the blocks of a version, and garbage collection then deletes the old ones. A
// replica that has missed the rewrite still refers to these, and loses the version if it is the only
// survivor of a later failure. During a recovery, a merge would take the rewrite for a client's write.
func (v *View) ReencryptionHold() string {
	if v.Layout.OpenLoss() != nil {
		return "a recovery is not complete: run hangar recover"
	}
	if behind := slices.Sorted(maps.Keys(valueOf(v.Ages).Behind)); len(behind) > 0 {
		return fmt.Sprintf("metadata node %s has missed writes, and has not caught up", behind[0])
	}
	return ""
}
