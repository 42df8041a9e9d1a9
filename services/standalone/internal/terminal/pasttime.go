package terminal

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/quantity"
)

// ParsePastTime parses a flag that takes a time, or a duration before now. A time without a zone is
// read in the given location.
func ParsePastTime(text string, now time.Time, local *time.Location) (time.Time, error) {
	t, err := quantity.Moment(text, local)
	if err == nil {
		return t, nil
	}
	if age, err := parseAge(text); err == nil {
		return now.Add(-age), nil
	}
	return t, fmt.Errorf("%w, or a duration before now such as 2h", err)
}

// parseAge parses a duration, or an age as Page.Since prints it.
func parseAge(text string) (time.Duration, error) {
	if text == "now" {
		return 0, nil
	}

	text = strings.TrimSuffix(text, " ago")
	if number, ok := strings.CutSuffix(strings.TrimSuffix(text, "s"), " month"); ok {
		months, err := strconv.ParseUint(number, 10, 8)
		return time.Duration(months) * 30 * 24 * time.Hour, err
	}
	return quantity.Span(text)
}
