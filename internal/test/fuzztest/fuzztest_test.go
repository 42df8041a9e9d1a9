package fuzztest

import (
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/cputime"
)

func TestCheckTellsLinearFromQuadratic(t *testing.T) {
	const size = 8 << 10
	var text string
	if err := (Budget{}).Check(size, func() { text = strings.Repeat("a", size) }); err != nil {
		t.Errorf("linear work: %v", err)
	}

	if (Budget{}).Check(size, func() {
		for text = ""; len(text) < size; {
			text += "a"
		}
	}) == nil {
		t.Error("quadratic allocation passed")
	}

	small := Budget{CPU: time.Millisecond, CPUPerByte: 1}
	if small.Check(1, func() {
		for start := cputime.Thread(); cputime.Thread()-start < 2*time.Millisecond*slowdown(); {
			text = ""
		}
	}) == nil {
		t.Error("twice the CPU budget passed")
	}

	if err := (Budget{}).Check(1, func() { <-time.After(100 * time.Millisecond) }); err != nil {
		t.Errorf("waiting counted as work: %v", err)
	}
}
