package minioconfig

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// assignment matches key=value. As in MinIO, a value may contain spaces with or without quotes.
var assignment = regexp.MustCompile(`(?:^|\s)([a-z0-9_]+)=("[^"]*"|'[^']*'|\S*)`)

// CheckChange takes the lines of `mc admin config set`. It returns an error with advice unless each
// setting is harmless to ignore, because Hangar's configuration cannot change while it runs.
func CheckChange(text string) error {
	if strings.TrimSpace(text) == "" {
		return errors.New("there are no settings")
	}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if err := checkLine(line); err != nil {
			return err
		}
	}
	return nil
}

func checkLine(line string) error {
	subsystem, target, _ := strings.Cut(strings.Fields(line)[0], ":")
	matches := assignment.FindAllStringSubmatch(line, -1)
	if len(matches) == 0 {
		return errors.New("write a setting as SUBSYSTEM KEY=VALUE")
	}

	var pairs []Pair
	values := Values{}
	for _, m := range matches {
		if p := (Pair{m[1], strings.Trim(m[2], `"'`)}); p.Key != "comment" {
			pairs = append(pairs, p)
			values[Variable(subsystem, p.Key, "")] = p.Value
		}
	}
	// MinIO enables a target as soon as it is configured.
	if enable := Variable(subsystem, "enable", ""); values[enable] == "" && Find(enable) != nil {
		pairs = append(pairs, Pair{"enable", "on"})
	}

	var needed []string
	for _, p := range pairs {
		switch s := Find(Variable(subsystem, p.Key, "")); {
		case s == nil:
			return fmt.Errorf("MinIO has no setting %.100q", subsystem+" "+p.Key)
		case s.Restricts(p.Value, values), subsystem == "credentials":
			return fmt.Errorf("%s %s is not supported: %s", subsystem, p.Key, s.Note)
		case s.Kind == Translated:
			needed = append(needed, Variable(subsystem, p.Key, target))
		}
	}
	if len(needed) > 0 {
		return fmt.Errorf("nothing was changed: set %.1000s in the server's environment, and restart it", strings.Join(needed, ", "))
	}
	return nil
}

// Describe answers `mc admin config get` with comments on how Hangar treats the keys of a subsystem,
// or of all subsystems if the name is empty. The result is empty for an unknown subsystem.
func Describe(name string) string {
	name, _, _ = strings.Cut(name, " ")
	name, _, _ = strings.Cut(name, ":")

	var b strings.Builder
	for _, s := range Table {
		subsystem, _ := s.Keys()
		switch {
		case subsystem == "" || name != "" && name != subsystem:
		case s.Kind == Translated:
			fmt.Fprintf(&b, "# %s: read at the start, from %s\n", s.Stored, s.Variables()[0])
		case s.Kind == Harmless:
			fmt.Fprintf(&b, "# %s: ignored. %s\n", s.Stored, s.Note)
		default:
			fmt.Fprintf(&b, "# %s: not supported. %s\n", s.Stored, s.Note)
		}
	}
	return b.String()
}
