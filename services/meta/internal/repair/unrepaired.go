package repair

import (
	"fmt"
	"sync/atomic"
)

// unrepairedRows counts the corrupt rows for which the repair of tables has found no intact replica.
// The result of a run stands until the next run has examined all rows.
type unrepairedRows struct {
	current, previous atomic.Int64
}

func (u *unrepairedRows) beginRun() { u.current.Store(0) }

func (u *unrepairedRows) add() { u.current.Add(1) }

func (u *unrepairedRows) endRun() { u.previous.Store(u.current.Load()) }

func (u *unrepairedRows) warnings() []string {
	n := max(u.current.Load(), u.previous.Load())
	if n == 0 {
		return nil
	}
	return []string{fmt.Sprintf("some corrupt rows could not be repaired (%d). List the affected objects with hangar object lost, "+
		"restore them, and then run hangar repair tables again", n)}
}
