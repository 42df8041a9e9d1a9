package nodeapi

import (
	"testing"
	"time"
)

// TestAgesRevealDivergedCopies checks that two runs of a node that start from the same data get
// logical clock values that reveal the divergence.
func TestAgesRevealDivergedCopies(t *testing.T) {
	var copied Age
	for range 100 {
		copied = copied.Begun().Grown(1).Grown(1)
		one, two := copied.Begun(), copied.Begun()
		if !copied.Before(one) || one.Before(copied) || one.Before(one) || !one.Before(one.Grown(1)) {
			t.Fatalf("%d, then %d", copied, one)
		}
		if !one.SameRun(one.Grown(1)) || one != two && (one.SameRun(two) || !one.Before(two) || !two.Before(one)) {
			t.Fatalf("%d and %d", one, two)
		}
	}
}

// TestAgeOfRestoredData checks that RestoredAge exceeds any logical clock value that a node can
// reach by running.
func TestAgeOfRestoredData(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	long := Age(0).Begun()
	for range 1000 {
		long = long.Grown(1)
	}

	restored := RestoredAge(now)
	if !long.Before(restored) || !restored.Before(RestoredAge(now.Add(AgeStep))) {
		t.Errorf("%d, then %d", long, restored)
	}
	if by := long.Ahead(Age(0).Begun()); by != 1000*AgeStep {
		t.Errorf("1000 steps are %v", by)
	}
	if by := restored.Ahead(long); by != 0 {
		t.Errorf("it is said to have run for %v", by)
	}

	if RestoredAge(time.Unix(-1, 0)) != 0 {
		t.Error("a clock from before 1970 gives an age")
	}
}
