package catalog

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/setting"
)

func TestHistoryStartFollowsPastAndPresentSettings(t *testing.T) {
	day := func(n int) time.Time { return time.Date(2027, 1, n, 0, 0, 0, 0, time.UTC) }
	temporary := setting.Lifecycle{{ID: "tmp", Enabled: true, NoncurrentDays: 1, Filter: setting.Filter{Prefix: "tmp/"}}}
	b := Bucket{Created: day(1)}
	for _, step := range []struct {
		day           int
		setting       string
		value         any
		photos, whole int
	}{
		{2, "versioning", setting.Enabled, 2, 2},
		{10, "lifecycle", temporary.WithHistory(30), 2, 9},
		{40, "versioning", setting.Enabled, 10, 39},
		{50, "lifecycle", temporary.WithHistory(365), 20, 49},
		{52, "protectedHistory", setting.ProtectedHistory{Days: 3}, 20, 51},
		{56, "lifecycle", nil, 20, 53},
		{58, "protectedHistory", nil, 20, 53},
		{60, "versioning", setting.Suspended, 60, 60},
		{70, "versioning", setting.Enabled, 70, 70},
	} {
		now := day(step.day)
		change, err := setting.Of(step.setting, step.value)
		if err == nil {
			err = b.ApplySettings(now, change)
		}
		if photos, whole := b.HistoryStart("photos/", now), b.HistoryStart("", now); err != nil || !photos.Equal(day(step.photos)) || !whole.Equal(day(step.whole)) {
			t.Fatalf("%+v: the history starts at %v and %v (%v)", step, photos, whole, err)
		}
	}
}
