package setting

import (
	"fmt"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/quantity"
)

// historyRuleID is the id of the lifecycle rule that limits a bucket's history.
const historyRuleID = "hangar-history"

// ParseHistory parses the length of a bucket's history into days. "forever" is 0.
func ParseHistory(text string) (days int32, err error) {
	const day = 24 * time.Hour
	if text == "forever" {
		return 0, nil
	}
	d, err := quantity.Span(text)
	if err != nil || d < day || d%day != 0 {
		return 0, fmt.Errorf("history %q: want whole days, such as 30d or 2w, or forever; to stop keeping versions, suspend versioning", text)
	}
	return int32(d / day), nil
}

// WithHistory returns l with a rule that expires noncurrent versions after the given number of
// days, or without that rule for 0. All other rules stay.
func (l Lifecycle) WithHistory(days int32) Lifecycle {
	l = slices.DeleteFunc(slices.Clone(l), func(r LifecycleRule) bool { return r.ID == historyRuleID })
	if days == 0 {
		return l
	}
	return append(l, LifecycleRule{ID: historyRuleID, Enabled: true, NoncurrentDays: days, ExpireMarkers: new(true)})
}
