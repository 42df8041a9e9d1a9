package setting

import (
	"slices"
	"strings"
	"unicode"

	"hangar.example/hangar.git/shared/domain/fault"
)

// checkNewOrigins refuses an origin that no browser sends. A stored one may stay, so that it does not
// block changes to the other rules.
func checkNewOrigins(rules CORS, s *Settings) error {
	for _, r := range rules {
		for _, origin := range r.AllowedOrigins {
			stored := slices.ContainsFunc(s.CORS, func(old CORSRule) bool { return slices.Contains(old.AllowedOrigins, origin) })
			if mistake := originMistake(origin); mistake != "" && !stored {
				return fault.New(fault.Invalid, "AllowedOrigin %q can never match, because %s. Write it like https://app.example.org.", origin, mistake)
			}
		}
	}
	return nil
}

// originMistake says why a pattern matches no serialized origin (RFC 6454), or returns "". A single word
// passes: "null" is an origin, and clients other than browsers send any text.
func originMistake(pattern string) string {
	scheme, host, hasScheme := strings.Cut(pattern, "://")
	if !hasScheme {
		scheme, host = "", pattern
	}

	switch web := strings.EqualFold(scheme, "http") || strings.EqualFold(scheme, "https"); {
	case strings.ContainsFunc(pattern, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }):
		return "an origin has no space or comma"
	case strings.ContainsAny(strings.TrimPrefix(host, "*//"), "/?#"):
		return "an origin has no path or trailing slash"
	case !hasScheme && !strings.Contains(pattern, "*") && strings.ContainsAny(pattern, ".:"):
		return "an origin begins with its scheme"
	case strings.ContainsFunc(pattern, func(r rune) bool { return r > unicode.MaxASCII }):
		return "browsers send an international name in its xn-- form"
	case web && pattern != strings.ToLower(pattern):
		return "browsers send an origin in lower case"
	case scheme == "http" && strings.HasSuffix(host, ":80"), scheme == "https" && strings.HasSuffix(host, ":443"):
		return "browsers omit the default port"
	}
	return ""
}
