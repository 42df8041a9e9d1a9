package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

// add records a finding. Findings with the same name and subject form one problem. The result is
// valid until the next call.
func (h *Health) add(name Name, subject, format string, args ...any) *adminv2.Problem {
	finding := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", " ")
	for i := range h.Problems {
		if p := &h.Problems[i]; name.Matches(*p) && p.Subject == subject {
			if !slices.Contains(strings.Split(p.Message, "\n"), finding) {
				p.Message += "\n" + finding
			}
			return p
		}
	}
	k := kinds[name]
	h.Problems = append(h.Problems, adminv2.Problem{Name: string(name), Subject: subject, Severity: k.severity, Message: finding, NextStep: k.nextStep})
	return &h.Problems[len(h.Problems)-1]
}

// summarize sorts the problems, most severe first, and derives the status and the plain-text lists.
func (h *Health) summarize() {
	rank := func(p adminv2.Problem) int { return slices.Index([]string{critical, degraded, warning}, p.Severity) }
	slices.SortFunc(h.Problems, func(a, b adminv2.Problem) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Subject, b.Subject))
	})
	h.Status, h.Reasons, h.Warnings = Healthy, []string{}, []string{}

	for _, p := range h.Problems {
		if findings := strings.Split(p.Message, "\n"); p.Severity == warning {
			h.Warnings = append(h.Warnings, findings...)
		} else {
			h.Status = Degraded
			h.Reasons = append(h.Reasons, findings...)
		}
	}

	if h.Partitions == 0 || h.PartitionsQuorum < h.Partitions {
		h.Status = Unavailable
	}
}

// Findings returns the messages of all problems. With public set, it omits the names of buckets and
// the addresses of other systems.
func (h *Health) Findings(public bool) []string {
	all := []string{}
	for _, p := range h.Problems {
		if public && kinds[Name(p.Name)].private {
			p.Message = p.Name + ": hangar status shows the details"
		}
		all = append(all, strings.Split(p.Message, "\n")...)
	}
	if public {
		return telemetry.PublicWarnings(all)
	}
	return all
}

// startTimes remembers when each current problem began.
type startTimes struct {
	mu    sync.Mutex
	since map[[2]string]time.Time // by name and subject; guarded by mu
}

// assign sets the start of each problem, and forgets the problems that have ended.
func (s *startTimes) assign(all []adminv2.Problem, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	current := map[[2]string]time.Time{}
	for i, p := range all {
		id := [2]string{p.Name, p.Subject}
		current[id] = cmp.Or(s.since[id], p.Since, now).UTC().Truncate(time.Second)
		all[i].Since = current[id]
	}
	s.since = current
}
