package harddisk

import (
	"testing"
	"time"
)

func TestServiceTimes(t *testing.T) {
	const ms = 180_000 // the bytes that pass the head in a millisecond
	var m model
	for _, step := range []struct {
		name string
		got  time.Duration
		want time.Duration
	}{
		{"the first read seeks", m.read(0, ms), 11},
		{"a sequential read does not", m.read(ms, ms), 1},
		{"a short gap is passed over", m.read(5*ms, ms), 4},
		{"the gap is cached", m.read(3*ms, ms), 0},
		{"only the rest of an overlapping read costs time", m.read(5*ms, 3*ms), 2},
		{"a long gap needs a seek", m.read(500*ms, 100*ms), 110},
		{"the start of a long run is not cached", m.read(500*ms, ms), 11},
		{"an empty flush is free", m.flush(), 0},
		{"adjacent writes cost one rotation", m.write(0, ms) + m.write(ms, ms) + m.flush(), 10},
		{"distant writes add a short seek", m.write(0, ms) + m.write(100*ms, ms) + m.flush(), 14},
		{"a flush moves the head", m.read(501*ms, ms), 11},
	} {
		if step.got.Round(time.Millisecond) != step.want*time.Millisecond {
			t.Errorf("%s: %v, want %d ms", step.name, step.got, step.want)
		}
	}
}
