package expirer

import (
	"testing"

	"hangar.example/hangar.git/shared/domain/setting"
)

func TestProtectedHistoryOutlastsShorterRules(t *testing.T) {
	for days, wantLater := range map[int32]int{30: 1, 0: 3} {
		w := newWorld(t)
		b := w.bucket(setting.Enabled, setting.LifecycleRule{Enabled: true, NoncurrentDays: 1})
		w.buckets[b].ProtectedHistory = &setting.ProtectedHistory{Days: days}
		for range 3 {
			w.put(b, "k")
		}

		for i, want := range []int{3, wantLater} {
			w.run(29)
			if got := len(w.history(b, "k")); got != want {
				t.Errorf("protection of %d days, after %d days: got %d versions, want %d", days, 29*(i+1), got, want)
			}
		}
	}
}
