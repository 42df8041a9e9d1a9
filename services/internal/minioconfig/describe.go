package minioconfig

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// publicKeys are the keys of targets and providers that hold no credentials, except within a URL.
var publicKeys = strings.Fields("enable endpoint address subject broker brokers topic exchange routing_key format " +
	"config_url client_id display_name claim_name role_policy scopes")

// urlSecrets matches a URL, and captures its scheme and host. The other parts may hold a token.
var urlSecrets = regexp.MustCompile(`(?s)^(\w+://)(?:.*@)?([^/?#]*).*`)

// Describe answers `mc admin config get SUBSYSTEM[:TARGET]` with the values in effect, and with comments
// on how Hangar treats each key. The result is empty for an unknown subsystem.
func (v Values) Describe(name string) string {
	name, _, _ = strings.Cut(name, " ")
	subsystem, wanted, _ := strings.Cut(name, ":")

	var b strings.Builder
	for _, s := range rowsOf(subsystem) {
		switch s.Kind {
		case Translated:
			fmt.Fprintf(&b, "# Read at the start: %s, from %s.\n", s.Stored, s.Variables()[0])
		case Harmless:
			fmt.Fprintf(&b, "# Ignored: %s. %s.\n", s.Stored, s.Note)
		case Unsupported:
			fmt.Fprintf(&b, "# Not supported: %s. %s.\n", s.Stored, s.Note)
		}
	}

	for _, target := range v.targets(subsystem) {
		pairs := v.pairs(subsystem, target)
		if len(pairs) == 0 || wanted != "" && wanted != target {
			continue
		}
		b.WriteString(strings.TrimSuffix(subsystem+":"+target, ":"+DefaultTarget))
		for _, p := range pairs {
			if strings.ContainsAny(p.Value, " \t\n") {
				fmt.Fprintf(&b, " %s=%q", p.Key, p.Value)
			} else {
				fmt.Fprintf(&b, " %s=%s", p.Key, p.Value)
			}
		}
		b.WriteString("\n")
	}
	return b.String()
}

// rowsOf returns the rows of a subsystem.
func rowsOf(subsystem string) (rows []*Setting) {
	for i := range Table {
		if strings.HasPrefix(Table[i].Stored, subsystem+" ") {
			rows = append(rows, &Table[i])
		}
	}
	return rows
}

// targets returns the names of a subsystem's instances.
func (v Values) targets(subsystem string) []string {
	targets := []string{DefaultTarget}
	for _, name := range slices.Sorted(maps.Keys(v)) {
		if target, ok := strings.CutPrefix(name, Variable(subsystem, "enable", "")+"_"); ok {
			targets = append(targets, target)
		}
	}
	return targets
}

// pairs returns the translated settings of an instance, without credentials.
func (v Values) pairs(subsystem, target string) (pairs []Pair) {
	for _, s := range rowsOf(subsystem) {
		_, keys := s.Keys()
		switch {
		case s.Kind != Translated:
		case s.IsFamily():
			for _, key := range publicKeys {
				if value := v[Variable(subsystem, key, target)]; value != "" {
					pairs = append(pairs, Pair{key, urlSecrets.ReplaceAllString(value, "$1$2/...")})
				}
			}
		default:
			for _, key := range keys {
				pairs = append(pairs, Pair{key, v.current(s, Variable(subsystem, key, ""))})
			}
		}
	}
	return pairs
}
