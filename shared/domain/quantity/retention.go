package quantity

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

var (
	// bareM matches a number with the unit m, which means months to restic and minutes to most other tools.
	bareM = regexp.MustCompile(`([0-9][0-9.,]*) ?m(?:[^a-z]|$)`)
	// monthPosition matches an m that stands where restic's durations have the months, as in 1y6m or 2m5d.
	monthPosition = regexp.MustCompile(`[0-9] ?(?:y|years?) ?[0-9][0-9.,]* ?m(?:[^a-z]|$)|[0-9] ?m ?[0-9.,]+ ?[hdw]`)
	// minutePosition matches an m that stands between hours and seconds, as in 1h30m or 6m0s.
	minutePosition = regexp.MustCompile(`(?:h|hours?) ?[0-9.,]+ ?m|m ?[0-9.,]+ ?s`)
)

// Retention is a duration after which something is deleted. It is written as for Span, except that m
// must not be readable as months.
type Retention time.Duration

// ParseRetention parses a Retention.
func ParseRetention(text string) (time.Duration, error) {
	if bareM.MatchString(text) && !minutePosition.MatchString(text) {
		return 0, monthsOrMinutes(text)
	}
	return Span(text)
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Retention) UnmarshalText(text []byte) error {
	d, err := ParseRetention(string(text))
	*r = Retention(d)
	return err
}

func monthsOrMinutes(text string) error {
	number := bareM.FindStringSubmatch(text)[1]
	months, _, _, _, err := next(number)
	if err != nil {
		return err
	}
	return fmt.Errorf("time span %q: m could mean months or minutes: write %.0fd in place of %sm for months, or %[3]smin", strings.TrimSpace(text), 31*months, number)
}
