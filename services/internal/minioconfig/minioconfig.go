// Package minioconfig is the table of MinIO's flags, variables, stored settings, defaults and request
// normalizations, with the way in which Hangar treats each. The start-up report of
// `hangar minio server`, the answers to `mc admin config` and the manual are derived from it.
package minioconfig

import (
	"slices"
	"strings"
)

// Kind says how Hangar treats a setting.
type Kind uint8

const (
	// Translated settings have their effect in Hangar too.
	Translated Kind = iota
	// Harmless settings are ignored. Nobody gains access, and no client breaks.
	Harmless
	// Unsupported settings are restrictions or services that Hangar cannot keep. They stop a new
	// takeover, and are a problem on any other store.
	Unsupported
)

// Setting is a row of the table: one setting of MinIO, or a group of related settings.
type Setting struct {
	Kind Kind
	// Names are environment variables, in order of precedence. A final * matches any suffix.
	Names []string
	// Stored is a subsystem of `mc admin config` followed by keys, such as "site name". The key *
	// matches any key. Each key also has a variable: see Variable.
	Stored string
	// Flags are flags of `minio server` that take a value. They override the variables.
	Flags []string
	// Secret lets each variable have the suffix _FILE, and then name a file that holds the value.
	Secret bool
	// Becomes is Hangar's variable for the setting, which takes precedence if it is set. It is empty if
	// the translation needs more than one variable.
	Becomes string
	// Default is MinIO's value for an absent setting.
	Default string
	// Restrictive marks a translated setting that limits or records access.
	Restrictive bool
	// Note explains the row to the operator.
	Note string
	// Convert, unless nil, turns MinIO's value into the value of Becomes.
	Convert func(value string) string
	// applies, unless nil, narrows Restricts.
	applies func(value string, all Values) bool
}

// Values holds settings by the name of their variable, or of their flag with both dashes.
type Values map[string]string

// Table lists all settings of MinIO's last open release. The first row that matches a name counts.
var Table = slices.Concat(translated, ofKind(Unsupported, unsupported), ofKind(Harmless, harmless))

func ofKind(kind Kind, rows []Setting) []Setting {
	for i := range rows {
		rows[i].Kind = kind
	}
	return rows
}

// DefaultTarget is the name of a subsystem's unnamed instance.
const DefaultTarget = "_"

// Variable returns the environment variable that overrides a stored setting.
func Variable(subsystem, key, target string) string {
	name := strings.ToUpper("MINIO_" + subsystem + "_" + key)
	if target == "" || target == DefaultTarget {
		return name
	}
	return name + "_" + target
}

// Keys splits Stored into the subsystem and its keys.
func (s *Setting) Keys() (subsystem string, keys []string) {
	subsystem, rest, _ := strings.Cut(s.Stored, " ")
	return subsystem, strings.Fields(rest)
}

// IsFamily reports whether the row stands for all keys of a kind of target or provider.
func (s *Setting) IsFamily() bool { return strings.HasSuffix(s.Stored, "*") }

// Variables returns the variables of the stored keys, followed by Names.
func (s *Setting) Variables() (names []string) {
	subsystem, keys := s.Keys()
	for _, key := range keys {
		names = append(names, Variable(subsystem, key, ""))
	}
	return append(names, s.Names...)
}

func (s *Setting) matches(name string) bool {
	if flag, ok := strings.CutPrefix(name, "--"); ok {
		return slices.Contains(s.Flags, flag)
	}
	return slices.ContainsFunc(s.Variables(), func(pattern string) bool {
		if prefix, ok := strings.CutSuffix(pattern, "*"); ok {
			return strings.HasPrefix(name, prefix)
		}
		return name == pattern || s.Secret && name == pattern+"_FILE"
	})
}

// Find returns the row of a variable or flag, or nil if MinIO has no such setting.
func Find(name string) *Setting {
	for i := range Table {
		if Table[i].matches(name) {
			return &Table[i]
		}
	}
	return nil
}

// Restricts reports whether the value turns on something that Hangar cannot keep. That may depend
// on the other settings.
func (s *Setting) Restricts(value string, all Values) bool {
	if s.Kind != Unsupported || value == "" || value == s.Default {
		return false
	}
	return s.applies == nil || s.applies(value, all)
}

// IsOn reports whether MinIO reads the value as true.
func IsOn(value string) bool {
	return slices.Contains([]string{"on", "true", "t", "1", "enabled"}, strings.ToLower(value))
}

// variables adds the prefix MINIO_ to each word.
func variables(words string) (names []string) {
	for word := range strings.FieldsSeq(words) {
		names = append(names, "MINIO_"+word)
	}
	return names
}
