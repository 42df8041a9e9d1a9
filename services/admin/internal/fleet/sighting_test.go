package fleet

import (
	"testing"
	"time"
)

// TestDeadProcessDetection checks that a dead process is detected equally fast whether the processes were
// polled frequently or after a long pause.
func TestDeadProcessDetection(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rest time.Duration // from the process's last answer to the next listing
		gone time.Duration // from that listing until the process counts as down
	}{
		"watched": {pollInterval, upFor - pollInterval},
		"idle":    {maxPollInterval, minSilence},
	} {
		now := time.Now()
		s, asked := sighting{at: now}, now.Add(c.rest)
		if !s.up(asked) || !s.maybeUp(asked) {
			t.Errorf("%s: a process that nobody has asked is gone", name)
		}

		for since := time.Duration(0); since <= upFor; since += pollInterval {
			s = s.missed(asked.Add(since))
		}
		if !s.up(asked.Add(c.gone)) || s.up(asked.Add(c.gone+1)) {
			t.Errorf("%s: it is not gone %v after the question", name, c.gone)
		}
		if end := s.silent.Add(upFor); !s.maybeUp(end) || s.maybeUp(end.Add(1)) || end.After(asked.Add(upFor)) {
			t.Errorf("%s: a change waits for it until %v after the question", name, end.Sub(asked))
		}
	}
}

// TestProcessPollInterval checks that the live processes are polled frequently while their set changes, and that
// polling slows down to once a minute.
func TestProcessPollInterval(t *testing.T) {
	t.Parallel()
	rest, asked := pollInterval, 0
	for day := time.Duration(0); day < 24*time.Hour; day += rest {
		rest = nextPollInterval(rest, false)
		asked++
	}
	if asked > 24*60+10 {
		t.Errorf("%d listings in a quiet day", asked)
	}
	if rest = nextPollInterval(rest, true); rest != pollInterval {
		t.Errorf("the next listing after news is in %v", rest)
	}
}
