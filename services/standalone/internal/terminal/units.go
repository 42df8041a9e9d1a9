package terminal

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize"

	"hangar.example/hangar.git/shared/domain/quantity"
)

// Bytes prints a size, such as "1.5 GiB".
func Bytes(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }

// Count prints a number with its thousands apart.
func Count(n int64) string { return humanize.Comma(n) }

// Since tells a time from the page's now, such as "3 hours ago" or "2 days from
// now"; the zero time is "never".
func (p *Page) Since(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return humanize.RelTime(t, p.now, "ago", "from now")
}

// Ago tells a time that lies some seconds back.
func (p *Page) Ago(seconds int64) string {
	return p.Since(p.now.Add(-time.Duration(seconds) * time.Second))
}

// ParseBytes reads a size of at least one byte.
func ParseBytes(s string) (int64, error) { return quantity.Bytes(s) }

// ParseDuration reads a time span of at least a second.
func ParseDuration(s string) (time.Duration, error) { return atLeastASecond(s, quantity.Span) }

// ParseRetention is ParseDuration for a quantity.Retention.
func ParseRetention(s string) (time.Duration, error) {
	return atLeastASecond(s, quantity.ParseRetention)
}

func atLeastASecond(s string, parse func(string) (time.Duration, error)) (time.Duration, error) {
	d, err := parse(s)
	if err == nil && d < time.Second {
		err = fmt.Errorf("time span %q: want at least a second, such as 12h or 30d", s)
	}
	return d, err
}

// Span is a flag that holds a time span, read as people type it.
type Span struct{ To *time.Duration }

// Set implements pflag.Value.
func (s Span) Set(text string) error {
	d, err := quantity.Span(text)
	if err == nil {
		*s.To = d
	}
	return err
}

// String implements pflag.Value; help does not show an empty default.
func (s Span) String() string {
	if s.To == nil || *s.To == 0 {
		return ""
	}
	return s.To.String()
}

// Type implements pflag.Value.
func (Span) Type() string { return "duration" }

// Plural is "1 thing" or "n things".
func Plural(n int64, thing string) string {
	if n != 1 {
		thing += "s"
	}
	return Count(n) + " " + thing
}
