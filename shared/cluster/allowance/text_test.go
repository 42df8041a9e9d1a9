package allowance

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParseLimits(t *testing.T) {
	t.Setenv("TZ", "Europe/Berlin")
	five, forty, fifty := int64(5e6), int64(40e6), int64(50e6)
	night := Rate{BitsPerSecond: &five, Hours: []Hours{{From: 60, To: 6 * 60, BitsPerSecond: &forty}}}
	want := Limits{
		"attic":  {TimeZone: "Europe/Berlin", Send: night, Receive: night},
		"office": {Send: Rate{BitsPerSecond: &fifty}, Receive: Rate{BitsPerSecond: &fifty}},
		"barn":   {},
	}

	var got Limits
	if err := got.UnmarshalText([]byte(" attic 5Mbit 01-06=40Mbit; office 50Mbit/s ;barn off;")); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}

	for _, wrong := range []string{"attic", "attic 5", "attic 5Mbit 01=4Mbit", "attic 5Mbit; attic 6Mbit", "attic 0", "attic 5Mbit 01-06=1Mbit 02-03=1Mbit"} {
		if err := got.UnmarshalText([]byte(wrong)); err == nil {
			t.Errorf("%q is taken", wrong)
		}
	}
}
