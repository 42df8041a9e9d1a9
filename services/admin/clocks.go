package admin

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// clockTolerance is the largest clock skew that causes no warning. The tolerance is longer than the
// time needed to list the nodes, and too short to affect S3 clients or other processes.
const clockTolerance = 15 * time.Second

// clockSkewWarnings returns a warning for each host whose clock differs from the median of all live
// processes.
func (f *fleet) clockSkewWarnings() (warnings []string) {
	var all []sighting
	now := time.Now()
	f.mu.Lock()
	for _, s := range f.seen {
		if !s.node.Clock.IsZero() && s.up(now) {
			all = append(all, s)
		}
	}
	f.mu.Unlock()

	if len(all) == 0 {
		return nil
	}
	slices.SortFunc(all, func(a, b sighting) int {
		return cmp.Or(cmp.Compare(a.ahead, b.ahead), cmp.Compare(a.node.Hostname, b.node.Hostname))
	})
	middle := all[len(all)/2].ahead
	named := map[string]bool{}

	for _, r := range all {
		off := (r.ahead - middle).Round(time.Second)
		if off.Abs() <= clockTolerance || named[r.node.Hostname] {
			continue
		}
		named[r.node.Hostname] = true
		word := "ahead of"
		if off < 0 {
			word = "behind"
		}
		warnings = append(warnings, fmt.Sprintf("the clock of %s is %s %s that of most processes: synchronize it with NTP", r.node.Hostname, off.Abs(), word))
	}
	return warnings
}
