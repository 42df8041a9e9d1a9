// Package quantity parses sizes, rates, durations and times as users type them, for the command
// line and for settings. Ambiguous input is rejected, with an error that suggests a valid spelling.
package quantity

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// number matches a number and its unit. The number has either a decimal point or comma, or at least
// two thousands separators.
var number = regexp.MustCompile(`^([0-9]{1,3}(?:,[0-9]{3}){2,}|[0-9]+(?:[.,][0-9]+)?) ?([a-zA-Zµ]*)`)

// next parses the number and unit at the start of text. ok is false if there is no number.
func next(text string) (n float64, unit, rest string, ok bool, err error) {
	m := number.FindStringSubmatch(text)
	if m == nil {
		return 0, "", text, false, nil
	}

	digits, unit, rest := m[1], m[2], text[len(m[0]):]
	whole, part, comma := strings.Cut(digits, ",")
	switch {
	case strings.Contains(part, ","):
		digits = strings.ReplaceAll(digits, ",", "")
	case comma && len(part) == 3 && strings.Trim(whole, "0") != "":
		return 0, "", text, false, fmt.Errorf("%q could be %s%s%s or %s.%s%s: write one of them", text, whole, part, unit, whole, part, unit)
	case comma:
		digits = whole + "." + part
	}
	n, err = strconv.ParseFloat(digits, 64)
	return n, unit, rest, err == nil, err
}

// sizes are the units of bytes, in lower case. Units without an "i" are decimal, as on disk labels.
var sizes = func() map[string]float64 {
	all := map[string]float64{"b": 1, "byte": 1, "bytes": 1}
	for i, letter := range []string{"k", "m", "g", "t", "p", "e"} {
		decimal := math.Pow(1000, float64(i+1))
		binary := math.Pow(1024, float64(i+1))
		all[letter], all[letter+"b"], all[letter+"i"], all[letter+"ib"] = decimal, decimal, binary, binary
	}
	return all
}()

// leastBare is the smallest size that is accepted without a unit. A smaller number most likely
// lacks its unit by mistake.
const leastBare = 1 << 20

// Bytes parses a size of at least one byte. 2TB and 2T mean 2,000 GB, 2TiB means 2,048 GiB, and
// 1,5TB means 1.5TB. Numbers below 1 MiB need a unit.
func Bytes(text string) (int64, error) {
	n, unit, rest, ok, err := next(strings.TrimSpace(text))
	if err != nil {
		return 0, err
	}
	factor, known := sizes[strings.ToLower(unit)]
	if unit == "" {
		factor, known = 1, n >= leastBare
	}
	n *= factor
	if !ok || rest != "" || !known || n < 1 || n >= math.MaxInt64 {
		return 0, fmt.Errorf("size %q: want a number with a unit, such as 500GB, 1.5TB or 2TiB", text)
	}
	return int64(math.Round(n)), nil
}

// rates are the units of bandwidth, in bits per second.
var rates = func() map[string]float64 {
	all := map[string]float64{"bit": 1}
	for i, letter := range []string{"k", "m", "g"} {
		decimal := math.Pow(1000, float64(i+1))
		binary := math.Pow(1024, float64(i+1))
		all[letter+"bit"], all[letter+"bps"], all[letter+"b"], all[letter+"ib"] = decimal, decimal, 8*decimal, 8*binary
	}
	return all
}()

// Rate parses a bandwidth into bits per second. 5Mbit, 5 Mbit/s and 5Mbps are equivalent, and
// 2MiB/s counts bytes. Mb is ambiguous and is rejected.
func Rate(text string) (int64, error) {
	n, unit, rest, ok, err := next(strings.TrimSpace(text))
	if err != nil {
		return 0, err
	}

	letters := strings.ToLower(unit)
	factor := rates[letters]
	switch {
	case strings.HasSuffix(unit, "B") && rest == "/s", strings.HasSuffix(letters, "bit") && (rest == "" || rest == "/s"), strings.HasSuffix(letters, "bps") && rest == "":
	default:
		factor = 0
	}

	if ok && n == 0 && unit == "" && rest == "" {
		return 0, nil
	}
	n *= factor
	if !ok || factor == 0 || n >= math.MaxInt64 {
		return 0, fmt.Errorf("rate %q: want a number with a unit, such as 5Mbit or 2MB/s", text)
	}
	return int64(math.Round(n)), nil
}

// spans are the units of time.
var spans = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond, "ms": time.Millisecond,
	"s": time.Second, "sec": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": day, "day": day, "days": day, "w": 7 * day, "week": 7 * day, "weeks": 7 * day, "y": 365 * day, "year": 365 * day, "years": 365 * day,
}

const day = 24 * time.Hour

// longest bounds a parsed duration, so that adding the duration to a time cannot overflow.
const longest = 100 * 365 * day

// Span parses a duration of up to a hundred years, such as 90m, 1h30m, 1.5h, 30d, 2 weeks, P1DT12H, or 0.
func Span(text string) (time.Duration, error) {
	wrong := fmt.Errorf("time span %q: want a number with s, m, h, d, w or y, such as 12h or 30d", text)
	if monthPosition.MatchString(text) {
		return 0, monthsOrMinutes(text)
	}
	if d, err := time.ParseDuration(text); err == nil && d >= 0 && d <= longest { // handles 0 and 1m0.5s, among others
		return d, nil
	}

	rest := fromISODuration(strings.TrimSpace(text))
	sum := 0.0
	for first := true; first || rest != ""; first = false {
		n, unit, behind, ok, err := next(rest)
		if err != nil {
			return 0, err
		}
		sum += n * float64(spans[unit])
		if !ok || spans[unit] == 0 || sum > float64(longest) {
			return 0, wrong
		}
		rest = strings.TrimLeft(behind, " ")
	}
	return time.Duration(sum), nil
}
