package uploadexpiry

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestStartOfUploadExpiryIsCorrected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		boot := time.Now()
		past := boot.AddDate(-1, 0, 0)
		time.Sleep(time.Hour)

		for name, c := range map[string]struct {
			earlier     bool
			since, want time.Time
		}{
			"on for a year":                   {true, past, past},
			"turned on with the clock behind": {false, past, boot},
			"turned on with the clock ahead":  {true, boot.AddDate(10, 0, 0), boot},
		} {
			start := expiryStart{process: boot, earlier: c.earlier}
			if got := start.correct(c.since, time.Now()); !got.Equal(c.want) {
				t.Errorf("%s: got %v, want %v", name, got, c.want)
			}
		}
	})
}
