package quantity

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	// isoDateTime splits a time into its date, time of day and zone.
	isoDateTime = regexp.MustCompile(`^([\dW-]+)(?:[T ]([\d:.,]+) ?(Z|[+-][\d:]+)?)?$`)
	isoWeekDate = regexp.MustCompile(`^(\d{4})-?W(\d\d)-?([1-7])$`)
	isoWeek     = regexp.MustCompile(`^\d{4}-?W\d\d$`)
	isoMonth    = regexp.MustCompile(`^\d{4}-\d\d$`)
	isoClock    = regexp.MustCompile(`^(\d\d)(?::?([0-5]\d)(?::?([0-5]\d|60))?)?(?:[.,](\d+))?$`)
	isoOffset   = regexp.MustCompile(`^([+-])([01]\d|2[0-3])(?::?([0-5]\d))?$`)
	// isoDuration omits months, which have no fixed length.
	isoDuration = regexp.MustCompile(`^P([\d.,]+Y)?([\d.,]+W)?([\d.,]+D)?(?:T([\d.,]+H)?([\d.,]+M)?([\d.,]+S)?)?$`)
)

// parseISO parses a date of ISO 8601 with an optional time of day and zone, in the basic or the
// extended format. A month or a week means its first day. A year alone is refused, because it could
// also be a time of day.
func parseISO(text string, local *time.Location) (time.Time, bool) {
	text = strings.ReplaceAll(strings.ToUpper(text), "\u2212", "-") // the standard's minus sign
	switch {
	case isoMonth.MatchString(text):
		text += "-01"
	case isoWeek.MatchString(text):
		text += "-1"
	}

	m := isoDateTime.FindStringSubmatch(text)
	if m == nil {
		return time.Time{}, false
	}
	if strings.HasPrefix(text, m[1]+" ") && !strings.Contains(m[2], ":") {
		return time.Time{}, false // only a T marks a bare number as a time of day
	}

	date, validDate := parseISODate(m[1])
	clock, validClock := parseISOClock(m[2])
	zone, validZone := parseISOZone(m[3], local)
	if !validDate || !validClock || !validZone {
		return time.Time{}, false
	}
	return time.Date(date.Year(), date.Month(), date.Day(), 0, 0, int(clock/time.Second), int(clock%time.Second), zone), true
}

// parseISODate parses a calendar date, an ordinal date or a week date.
func parseISODate(text string) (time.Time, bool) {
	for _, layout := range []string{time.DateOnly, "20060102", "2006-002", "2006002"} {
		if date, err := time.Parse(layout, text); err == nil {
			return date, true
		}
	}

	m := isoWeekDate.FindStringSubmatch(text)
	if m == nil {
		return time.Time{}, false
	}
	year, week, weekday := digitsValue(m[1]), digitsValue(m[2]), digitsValue(m[3])

	// 4 January is always in week 1.
	january4 := time.Date(year, time.January, 4, 0, 0, 0, 0, time.UTC)
	sinceMonday := (int(january4.Weekday()) + 6) % 7
	date := january4.AddDate(0, 0, 7*(week-1)+weekday-1-sinceMonday)
	weekYear, _ := date.ISOWeek()
	return date, weekYear == year
}

// parseISOClock parses a time of day up to 24:00. Its last component may have a fraction.
func parseISOClock(text string) (clock time.Duration, ok bool) {
	m := isoClock.FindStringSubmatch(text)
	if m == nil {
		return 0, text == ""
	}

	var last time.Duration
	for i, unit := range []time.Duration{time.Hour, time.Minute, time.Second} {
		if m[i+1] != "" {
			clock += time.Duration(digitsValue(m[i+1])) * unit
			last = unit
		}
	}
	for _, digit := range m[4] {
		last /= 10
		clock += time.Duration(digit-'0') * last
	}
	return clock, clock <= day
}

func parseISOZone(text string, local *time.Location) (*time.Location, bool) {
	if text == "Z" {
		return time.UTC, true
	}
	m := isoOffset.FindStringSubmatch(text)
	if m == nil {
		return local, text == ""
	}

	seconds := 3600*digitsValue(m[2]) + 60*digitsValue(m[3])
	if m[1] == "-" {
		seconds = -seconds
	}
	return time.FixedZone("", seconds), true
}

// digitsValue converts digits that a pattern has matched. An absent group is 0.
func digitsValue(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

// fromISODuration rewrites a duration such as P1DT12H as 1d12h, and returns other text unchanged.
func fromISODuration(text string) string {
	m := isoDuration.FindStringSubmatch(text)
	if m == nil {
		return text
	}
	return strings.ReplaceAll(strings.ToLower(strings.Join(m[1:], "")), ",", ".")
}
