// Package allowance enforces the bandwidth limits that operators set for background traffic between
// zones, whose links often carry other traffic too. Client requests are neither limited nor
// counted.
//
// A background transfer first waits for bandwidth (Meter.Turn). Meter.Caller then charges the
// transfer to two token buckets, called accounts: the outbound account of the sending zone, and the
// inbound account of the receiving zone. Each process broadcasts its bandwidth usage, so all
// processes track the same balances. A zone's limit therefore applies to the total traffic of all
// processes, and a process that works alone can use the full rate.
package allowance

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // a container image may lack the time zone database

	"hangar.example/hangar.git/shared/domain/fault"
)

// Line holds the bandwidth limits for background traffic on the link between a zone and the other
// zones.
type Line struct {
	// TimeZone is the IANA name of the time zone for the scheduled hours. Empty means UTC.
	TimeZone string `json:"timeZone,omitempty" jsonschema:"time zone of the hours, such as Europe/Berlin; absent: UTC"`
	// Send limits the zone's outbound traffic, and Receive its inbound traffic.
	Send    Rate `json:"send,omitzero" jsonschema:"limit of outgoing traffic"`
	Receive Rate `json:"receive,omitzero" jsonschema:"limit of incoming traffic"`
}

// Rate is a bandwidth limit in bits per second, with optional overrides for certain hours of the
// day. A nil limit means unlimited.
type Rate struct {
	BitsPerSecond *int64  `json:"bitsPerSecond,omitempty" jsonschema:"absent: no limit"`
	Hours         []Hours `json:"hours,omitempty" jsonschema:"other rates at some hours"`
}

// Hours is a daily time window with its own bandwidth limit.
type Hours struct {
	From          Clock  `json:"from" jsonschema:"such as 01:00"`
	To            Clock  `json:"to" jsonschema:"such as 06:00; earlier than from: on the next day"`
	BitsPerSecond *int64 `json:"bitsPerSecond,omitempty" jsonschema:"0: paused; absent: no limit"`
}

// Clock is a time of day in minutes since midnight. Its text form is 15:04.
type Clock int

const day = 24 * 60

// String implements fmt.Stringer.
func (c Clock) String() string { return fmt.Sprintf("%02d:%02d", int(c)/60, int(c)%60) }

// MarshalText implements encoding.TextMarshaler.
func (c Clock) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalText parses a time such as 15:04 or 15. It accepts 24:00 for midnight.
func (c *Clock) UnmarshalText(text []byte) error {
	hour, minute, both := strings.Cut(strings.TrimSpace(string(text)), ":")
	h, err := strconv.ParseUint(hour, 10, 8)
	m := uint64(0)
	if err == nil && both {
		m, err = strconv.ParseUint(minute, 10, 8)
	}
	if err != nil || m > 59 || h*60+m > day {
		return fault.New(fault.Invalid, "time of day %q: want one such as 06:00", text)
	}
	*c = Clock(h*60+m) % day
	return nil
}

// has reports whether a time of day is within the window.
func (h Hours) has(c Clock) bool {
	if h.From < h.To {
		return h.From <= c && c < h.To
	}
	return c >= h.From || c < h.To
}

// minRate is the lowest nonzero limit, in bits per second. At a lower rate, the transfer of a
// single block takes minutes.
const minRate = 64_000

// Validate checks the limits that an operator has entered. Errors: Invalid.
func (l Line) Validate() error {
	if _, err := time.LoadLocation(l.TimeZone); err != nil || l.TimeZone == "Local" {
		return fault.New(fault.Invalid, "time zone %q is not known: want a name such as Europe/Berlin", l.TimeZone)
	}
	for _, r := range []Rate{l.Send, l.Receive} {
		if err := r.validate(); err != nil {
			return err
		}
	}
	return nil
}

func (r Rate) validate() error {
	all := []*int64{r.BitsPerSecond}
	for _, h := range r.Hours {
		all = append(all, h.BitsPerSecond)
	}

	for _, n := range all {
		if n != nil && *n != 0 && *n < minRate {
			return fault.New(fault.Invalid, "a limit of %d bit/s is too low: want 0 or at least %d", *n, minRate)
		}
	}

	opens := false
	for c := range Clock(day) {
		within := 0
		for _, h := range r.Hours {
			if h.has(c) {
				within++
			}
		}
		if within > 1 {
			return fault.New(fault.Invalid, "at %s there are two limits", c)
		}
		n := r.at(c)
		opens = opens || n == nil || *n > 0
	}

	if !opens {
		return fault.New(fault.Invalid, "with a limit of 0 all day, lost replicas would never be repaired")
	}
	return nil
}

// at returns the limit at a time of day, or nil if there is none.
func (r Rate) at(c Clock) *int64 {
	if i := slices.IndexFunc(r.Hours, func(h Hours) bool { return h.has(c) }); i >= 0 {
		return r.Hours[i].BitsPerSecond
	}
	return r.BitsPerSecond
}

// IsZero reports whether there is no limit at any time.
func (r Rate) IsZero() bool { return r.BitsPerSecond == nil && len(r.Hours) == 0 }

// IsZero reports whether neither direction has a limit.
func (l Line) IsZero() bool { return l.Send.IsZero() && l.Receive.IsZero() }

// clock returns the time of day in l.TimeZone.
func (l Line) clock(now time.Time) Clock {
	at, err := time.LoadLocation(l.TimeZone)
	if err != nil {
		at = time.UTC // the name may come from a newer time zone database
	}
	now = now.In(at)
	return Clock(now.Hour()*60 + now.Minute())
}

// Mean returns the average rate over a day, in bits per second, on a link with the given capacity.
func (r Rate) Mean(most int64) float64 {
	sum := 0.0
	for c := range Clock(day) {
		rate := most
		if limit := r.at(c); limit != nil {
			rate = min(rate, *limit)
		}
		sum += float64(rate)
	}
	return sum / day
}

// Sends returns the outbound limit at the given time in bits per second, or nil if there is none.
func (l Line) Sends(now time.Time) *int64 { return l.Send.at(l.clock(now)) }
