package compose

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/atomicfile"
)

// environment holds the variables that Compose reads from the file .env and from the operator's shell,
// which takes precedence. Comments and other lines of the file stay as they are.
type environment struct {
	path    string
	lines   []string
	changed bool // lines differ from the file
	shell   map[string]string
}

var (
	assignment = regexp.MustCompile(`^ *(?:export +)?([A-Z][A-Z0-9_]*) *= *(.*?)\r?$`)
	quoted     = regexp.MustCompile(`^'([^']*)'|^"([^"]*)"`)
	comment    = regexp.MustCompile(` +(#.*)?$`)
	bareValue  = regexp.MustCompile(`^[A-Za-z0-9_.,:/-]*$`)
)

// readOptional returns the content of a file, or "" if it does not exist.
func readOptional(path string) (string, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return string(content), err
}

func readEnvironment(path string, environ []string) (*environment, error) {
	content, err := readOptional(path)
	if err != nil {
		return nil, err
	}

	e := &environment{path: path, shell: map[string]string{}}
	for line := range strings.Lines(content) {
		e.lines = append(e.lines, strings.TrimSuffix(line, "\n"))
	}
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		e.shell[name] = value
	}
	return e, nil
}

// parseLine returns an empty name for a line that assigns nothing.
func parseLine(line string) (name, value string) {
	parts := assignment.FindStringSubmatch(line)
	if parts == nil {
		return "", ""
	}
	if inner := quoted.FindStringSubmatch(parts[2]); inner != nil {
		return parts[1], inner[1] + inner[2]
	}
	return parts[1], comment.ReplaceAllString(parts[2], "")
}

// stored returns a value of .env.
func (e *environment) stored(name string) string {
	for _, line := range slices.Backward(e.lines) {
		if found, value := parseLine(line); found == name {
			return value
		}
	}
	return ""
}

// storedNames returns the names that .env assigns.
func (e *environment) storedNames() (names []string) {
	for _, line := range e.lines {
		if name, _ := parseLine(line); name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// get returns the value that Compose uses.
func (e *environment) get(name string) string {
	if value, ok := e.shell[name]; ok {
		return value
	}
	return e.stored(name)
}

// storable reports whether Compose 1 and 2 have a common way to write the value in .env.
func storable(value string) bool {
	return !strings.ContainsAny(value, "'\n\\") && !strings.Contains(value, "${")
}

// set changes a variable of .env in memory, and ends the shell's override. An empty value removes it.
func (e *environment) set(name, value string) {
	delete(e.shell, name)
	if e.stored(name) == value {
		return
	}

	e.changed = true
	e.lines = slices.DeleteFunc(e.lines, func(line string) bool {
		found, _ := parseLine(line)
		return found == name
	})
	switch {
	case value == "":
	case bareValue.MatchString(value):
		e.lines = append(e.lines, name+"="+value)
	default:
		e.lines = append(e.lines, name+"='"+value+"'")
	}
}

// save writes the changes durably. Only the owner can read the file, because it may hold passwords.
func (e *environment) save() error {
	if !e.changed {
		return nil
	}
	if err := atomicfile.Write(e.path, []byte(joinLines(e.lines))); err != nil {
		return err
	}
	e.changed = false
	return nil
}

// environ returns the environment of child processes.
func (e *environment) environ() (entries []string) {
	for _, name := range slices.Sorted(maps.Keys(e.shell)) {
		entries = append(entries, name+"="+e.shell[name])
	}
	return entries
}

func joinLines(lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	return strings.Join(lines, "\n") + "\n"
}
