package allowance

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/quantity"
)

// Limits holds bandwidth limits by zone. Its text form is like "attic 5Mbit 01-06=40Mbit; office
// 50Mbit".
type Limits map[string]Line

// UnmarshalText parses the text form. Each limit applies to both directions, and hours are in this
// machine's time zone.
func (l *Limits) UnmarshalText(text []byte) error {
	all := Limits{}
	for entry := range strings.SplitSeq(string(text), ";") {
		words := strings.Fields(entry)
		if len(words) == 0 {
			continue
		}
		if len(words) == 1 {
			return fmt.Errorf("limit %q: want a zone and a rate, such as attic 5Mbit", words[0])
		}

		rate, err := ParseRate(words[1], words[2:])
		if err != nil {
			return err
		}
		if _, twice := all[words[0]]; twice {
			return fmt.Errorf("zone %s has two limits", words[0])
		}

		line := Line{Send: rate, Receive: rate}
		if len(rate.Hours) > 0 {
			line.TimeZone = LocalZone()
		}
		if err := line.Validate(); err != nil {
			return fmt.Errorf("zone %s: %w", words[0], err)
		}
		all[words[0]] = line
	}
	*l = all
	return nil
}

// ParseRate parses a default rate, such as 5Mbit or off, and overrides for time windows, such as
// 01-06=40Mbit.
func ParseRate(rate string, hours []string) (r Rate, err error) {
	if r.BitsPerSecond, err = parseBits(rate); err != nil {
		return r, err
	}

	for _, text := range hours {
		span, rate, given := strings.Cut(text, "=")
		from, to, ends := strings.Cut(span, "-")
		if !given || !ends {
			return r, fmt.Errorf("hours %q: want a value such as 01-06=40Mbit", text)
		}

		var h Hours
		if err := h.From.UnmarshalText([]byte(from)); err != nil {
			return r, err
		}
		if err := h.To.UnmarshalText([]byte(to)); err != nil {
			return r, err
		}
		if h.BitsPerSecond, err = parseBits(rate); err != nil {
			return r, err
		}
		r.Hours = append(r.Hours, h)
	}
	return r, nil
}

func parseBits(text string) (*int64, error) {
	if text == "off" {
		return nil, nil
	}
	n, err := quantity.Rate(text)
	return &n, err
}

// LocalZone returns the IANA name of this machine's time zone, or UTC if it is unknown.
func LocalZone() string {
	name := os.Getenv("TZ")
	if name == "" {
		link, err := filepath.EvalSymlinks("/etc/localtime")
		if _, after, found := strings.Cut(link, "zoneinfo/"); err == nil && found {
			name = after
		}
	}
	if _, err := time.LoadLocation(name); err != nil || name == "" {
		return "UTC"
	}
	return name
}
