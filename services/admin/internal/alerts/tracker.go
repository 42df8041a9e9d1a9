package alerts

import (
	"slices"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"hangar.example/hangar.git/services/admin/internal/ops/problems"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

const (
	// flapMemory is how long an ended problem is remembered, to recognize its return.
	flapMemory = 24 * time.Hour
	// maxFlapDoublings limits the wait before the end of a recurring problem is reported.
	maxFlapDoublings = 6
	// After messageBurst messages in a row, one is sent per messageSpacing times the delay.
	messageBurst   = 10
	messageSpacing = 15
)

// incident is the history of one problem.
type incident struct {
	adminv2.Problem
	present  bool
	lastSeen time.Time
	// lasted is the total time for which the problem has been present.
	lasted time.Duration
	// reported is the number of findings in the last message; 0 if the problem is unreported.
	reported int
	// sentHere is true if this process has sent a message about the problem, or has tried to.
	sentHere bool
	// ends counts how often the problem has ended.
	ends int
}

func (i *incident) findings() int { return strings.Count(i.Message, "\n") + 1 }

// tracker decides which changes in the list of problems deserve a message. It does no I/O, and is
// not safe for concurrent use.
type tracker struct {
	delay     time.Duration
	limiter   *rate.Limiter
	incidents []*incident
}

// newTracker starts with the problems that were reported before a restart.
func newTracker(delay time.Duration, reported []savedIncident, now time.Time) *tracker {
	t := &tracker{delay: delay, limiter: rate.NewLimiter(rate.Every(messageSpacing*delay), messageBurst)}
	for _, p := range reported {
		i := &incident{Problem: p.Problem, lastSeen: now, lasted: delay, sentHere: p.SentHere}
		if !p.Unacknowledged {
			i.reported = i.findings()
		}
		t.incidents = append(t.incidents, i)
	}
	return t
}

// observe records the current problems. A problem that comes and goes accumulates its time, so a
// flapping link is one incident.
func (t *tracker) observe(current []adminv2.Problem, now time.Time) {
	present := map[*incident]bool{}
	for _, p := range current {
		n := slices.IndexFunc(t.incidents, func(i *incident) bool { return i.Name == p.Name && i.Subject == p.Subject })
		if n < 0 {
			n = len(t.incidents)
			t.incidents = append(t.incidents, &incident{})
		}

		i := t.incidents[n]
		if i.present {
			i.lasted += now.Sub(i.lastSeen)
		}
		if i.lasted > 0 {
			p.Since = i.Since
		}
		i.Problem, i.lastSeen, present[i] = p, now, true
	}

	for _, i := range t.incidents {
		if i.reported > 0 && slices.ContainsFunc(current, func(p adminv2.Problem) bool { return problems.NodeDown.Matches(p) && p.Subject == i.Subject }) {
			i.lastSeen = now // a node that is down reports no problems, but still has them
		}
		i.present = present[i]
		if i.reported == 0 && i.lasted < t.delay && t.ended(i, now) {
			i.lasted = 0 // too brief to report
		}
	}
	t.incidents = slices.DeleteFunc(t.incidents, func(i *incident) bool { return i.lasted == 0 && now.Sub(i.lastSeen) > flapMemory })
}

// ended reports whether a problem has been absent for the delay, which doubles with each return.
func (t *tracker) ended(i *incident, now time.Time) bool {
	return now.Sub(i.lastSeen) >= t.delay<<min(i.ends, maxFlapDoublings)
}

// changes are the incidents of one message. A problem with additional findings begins again.
type changes struct{ began, ended, open []*incident }

// due returns the changes to report now. They stay due until commit is called, so a problem that
// ends while the destination is unreachable is still reported.
func (t *tracker) due(now time.Time) (c changes, ok bool) {
	urgent := false
	for _, i := range t.incidents {
		switch {
		case t.ended(i, now) && (i.reported > 0 || i.lasted >= t.delay):
			c.ended = append(c.ended, i)
			ok = true
		case i.present && i.findings() > i.reported && i.lasted >= t.delay/2: // related problems share a message
			c.began = append(c.began, i)
			if i.lasted >= t.delay {
				ok, urgent = true, urgent || i.reported == 0 && i.Severity == adminv2.SeverityCritical
			}
		case i.present && i.reported > 0:
			c.open = append(c.open, i)
		}
	}
	return c, urgent || ok && t.limiter.TokensAt(now) >= 1
}

// attempt precedes the sending of changes. The message may arrive although this process never learns
// of it, so its problems are owed an end from now on.
func (t *tracker) attempt(c changes) {
	for _, i := range c.began {
		i.sentHere = true
		i.lasted = max(i.lasted, t.delay)
	}
}

// commit marks changes as reported.
func (t *tracker) commit(c changes, sentHere bool, now time.Time) {
	t.limiter.AllowN(now, 1)
	for _, i := range c.began {
		i.reported = i.findings()
		i.sentHere = i.sentHere || sentHere
	}

	for _, i := range c.ended {
		i.reported = 0
		i.lasted = 0
		i.sentHere = false
		i.ends = i.ends + 1
	}
}

// saved returns the problems that need a "resolved" alert, even after a restart.
func (t *tracker) saved() (all []savedIncident) {
	for _, i := range t.incidents {
		if i.reported > 0 || i.sentHere {
			all = append(all, savedIncident{Problem: i.Problem, SentHere: i.sentHere, Unacknowledged: i.reported == 0})
		}
	}
	return all
}
