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
// setting is harmless to ignore or has that value in v already, because Hangar's configuration cannot
// change while it runs.
func (v Values) CheckChange(text string) error {
	if strings.TrimSpace(text) == "" {
		return errors.New("there are no settings")
	}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if err := v.checkLine(line); err != nil {
			return err
		}
	}
	return nil
}

func (v Values) checkLine(line string) error {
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
		name := Variable(subsystem, p.Key, target)
		switch s := Find(Variable(subsystem, p.Key, "")); {
		case s == nil:
			return fmt.Errorf("MinIO has no setting %.100q", subsystem+" "+p.Key)
		case s.Restricts(p.Value, values), subsystem == "credentials":
			return fmt.Errorf("%s %s is not supported: %s", subsystem, p.Key, s.Note)
		case s.Kind == Translated && v.current(s, name) != p.Value:
			needed = append(needed, name)
		}
	}
	if len(needed) > 0 {
		return fmt.Errorf("nothing was changed: set %.1000s in the server's environment, and restart it", strings.Join(needed, ", "))
	}
	return nil
}

// current returns the value of a translated setting, or its default. MinIO's defaults do not apply
// to a server without Values.
func (v Values) current(s *Setting, name string) string {
	if value, ok := v[name]; ok || v == nil {
		return value
	}
	return s.Default
}

// CheckReset takes the argument of `mc admin config reset`. It returns an error with advice if that
// would change a setting in effect.
func (v Values) CheckReset(text string) error {
	name, rest, _ := strings.Cut(strings.TrimSpace(text), " ")
	subsystem, target, _ := strings.Cut(name, ":")
	if len(rowsOf(subsystem)) == 0 {
		return fmt.Errorf("MinIO has no subsystem %.100q", subsystem)
	}

	keys := strings.Fields(rest)
	if len(keys) == 0 {
		for _, p := range v.pairs(subsystem, target) {
			keys = append(keys, p.Key)
		}
	}
	for _, key := range keys {
		name := Variable(subsystem, key, target)
		if s := Find(name); s != nil && v.current(s, name) != s.Default {
			return fmt.Errorf("nothing was changed: set %.1000s in the server's environment, and restart it", name)
		}
	}
	return nil
}
