package quantity

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

var (
	// timeLayouts are the forms of the command line, the console, HTTP headers and access logs.
	timeLayouts = []string{
		time.DateTime, "2006-01-02 15:04", "2006-01-02T15:04:05", "2006-01-02T15:04",
		"Jan 2, 2006, 15:04:05", "Jan 2, 2006 at 15:04:05", "Mon, 02 Jan 2006 15:04:05", "02/Jan/2006:15:04:05",
	}
	zoneLayouts = []string{"", "Z07:00", " Z07:00", " -0700", " -07"}
	// gmtZone matches the zone of HTTP dates, and the zones that browsers print, such as GMT+5:30.
	gmtZone = regexp.MustCompile(` GMT(?:([+-])(\d\d?)(:\d\d)?)?$`)
)

// Moment parses a time in a form of ISO 8601, or in one that Hangar prints. A date means midnight.
// Input without a time zone is interpreted in the given location. Zone abbreviations are ambiguous,
// so only UTC, GMT and the abbreviations of that location are accepted.
func Moment(text string, local *time.Location) (time.Time, error) {
	plain := withNumericZone(strings.TrimSpace(text))
	if t, ok := parseISO(plain, local); ok {
		return t, nil
	}

	for _, layout := range timeLayouts {
		for _, zone := range zoneLayouts {
			if t, err := time.ParseInLocation(layout+zone, plain, local); err == nil {
				return t, nil
			}
		}

		// For an unknown abbreviation, package time invents a location.
		t, err := time.ParseInLocation(layout+" MST", plain, local)
		if err == nil && (t.Location() == local || t.Location() == time.UTC) {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("time %q: want a date or a time, such as 2027-01-31, \"2027-01-31 12:00\" or 2027-01-31T12:00:00Z", strings.TrimSpace(text))
}

// withNumericZone rewrites a zone such as GMT+1 as +01.
func withNumericZone(text string) string {
	m := gmtZone.FindStringSubmatch(text)
	if m == nil {
		return text
	}

	text = strings.TrimSuffix(text, m[0])
	if m[1] == "" {
		return text + " Z"
	}
	return fmt.Sprintf("%s %s%02s%s", text, m[1], m[2], m[3])
}
