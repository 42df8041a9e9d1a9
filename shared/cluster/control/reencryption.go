package control

import (
	"fmt"
	"maps"
	"slices"
)

// ReencryptionHold returns the reason why existing data must not be re-encrypted now, or "".
//
// Each rewrite needs the confirmation of all replicas, so it would be wasted while one is behind. During a
// recovery, a merge would take the rewrite for a client's write.
func (v *View) ReencryptionHold() string {
	if v.Layout.CheckNoLoss() != nil {
		return "a recovery is not complete: run hangar recover"
	}
	if behind := slices.Sorted(maps.Keys(valueOf(v.Ages).Behind)); len(behind) > 0 {
		return fmt.Sprintf("metadata node %s has missed writes, and has not caught up", behind[0])
	}
	return ""
}
