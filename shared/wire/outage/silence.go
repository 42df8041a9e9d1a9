package outage

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

const (
	// Every is the interval between pings to a zone that does not answer.
	Every = 250 * time.Millisecond
	// silenceLimit is how long a zone may be silent before it counts as unreachable. The shorter
	// repeatSilenceLimit applies if the zone was already unreachable when it was last pinged.
	silenceLimit, repeatSilenceLimit = time.Second, 500 * time.Millisecond
	// unsettledLimit replaces silenceLimit while this process's own NATS server may be dropping the
	// pings. Failing over from a hung server takes two seconds.
	unsettledLimit = 4 * time.Second
	// failoverLimit is how long a remote zone must be silent before requests are refused although the
	// local uplink works. The remote nodes may be connected to a NATS server that hangs, which this
	// process cannot see. A node needs up to 4 s to leave a hung server, and must then resubscribe.
	failoverLimit = 6 * time.Second
)

// silences is a state machine that decides which zones are unreachable. The state machine has no
// clock and does no I/O.
type silences struct {
	home  string
	zones map[string]*silence
	last  time.Time // the time of the last step
	// unsettled is the latest result of Options.Unsettled.
	unsettled bool
	// uplinkSeen is when the last successful call of Options.ProbeUplink began.
	uplinkSeen time.Time
}

// silence holds the ping state of one zone.
type silence struct {
	// asked is the time of the oldest unanswered ping, or zero if all pings were answered.
	asked time.Time
	// heard is the time of the last message from the zone, or zero if no message has arrived.
	heard time.Time
	// The field `from` is the time at which the zone became unreachable, or zero if the zone is
	// reachable.
	from time.Time
}

func (s *silences) zone(name string) *silence {
	if s.zones == nil {
		s.zones = map[string]*silence{}
	}
	z := s.zones[name]
	if z == nil {
		z = &silence{}
		s.zones[name] = z
	}
	return z
}

// recordSeen records that a message from a zone arrived at the given time.
func (s *silences) recordSeen(name string, at time.Time) {
	if z := s.zone(name); at.After(z.heard) {
		z.heard = at
		if at.After(z.asked) {
			z.asked, z.from = time.Time{}, time.Time{}
		}
	}
}

// step returns the zones to ping now, and the current outage. If the local zone does not answer
// either, the fault lies with this machine or its network connection, so no outage is reported. If
// this process was paused since the last step, the ping timeouts restart.
func (s *silences) step(now time.Time, all []string) (ask []string, out *Outage) {
	late := !s.last.IsZero() && now.Sub(s.last) > 2*Every
	s.last = now
	found := &Outage{Home: s.home}
	own, allowed := false, silenceLimit
	if s.unsettled {
		allowed = unsettledLimit
	}

	for _, name := range all {
		z := s.zone(name)
		if now.Sub(z.heard) >= Every {
			ask = append(ask, name)
			if z.asked.IsZero() || late {
				z.asked = now
			}
		}

		silent := time.Duration(0)
		if !z.asked.IsZero() {
			silent = now.Sub(z.asked)
		}

		switch {
		case name == s.home:
			own = silent < silenceLimit/2
		case silent >= allowed || !z.from.IsZero() && silent >= repeatSilenceLimit:
			if z.from.IsZero() {
				z.from = z.asked
			}
			found.Zones = append(found.Zones, Zone{name, z.from})
		}
	}

	if !own || len(found.Zones) == 0 {
		return ask, nil
	}
	found.Alone = len(found.Zones) == len(all)-1
	if !found.Alone || s.uplinkSeen.After(found.Since()) {
		for _, z := range found.Zones {
			if now.Sub(z.Since) < failoverLimit {
				found.unconfirmed = append(found.unconfirmed, z.Name)
			}
		}
	}
	slices.SortFunc(found.Zones, func(a, b Zone) int { return strings.Compare(a.Name, b.Name) })
	return ask, found
}

// needsProbe reports whether the uplink should be probed: all other zones have stopped answering,
// and a successful probe could still delay the refusal of requests.
func (s *silences) needsProbe(now time.Time, all []string) bool {
	var latest time.Time
	for _, name := range all {
		if name == s.home {
			continue
		}
		z := s.zone(name)
		if z.asked.IsZero() || now.Sub(z.asked) < Every {
			return false
		}
		if since := cmp.Or(z.from, z.asked); since.After(latest) {
			latest = since
		}
	}
	return now.Sub(latest) < failoverLimit && !s.uplinkSeen.After(latest)
}

// stopPinging forgets the unanswered pings, so that they do not count as silence when pinging
// resumes.
func (s *silences) stopPinging() {
	s.last = time.Time{}
	for _, z := range s.zones {
		z.asked = time.Time{}
	}
}
