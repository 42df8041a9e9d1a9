package compatibility

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

var (
	codeSpan    = regexp.MustCompile("`([^`]+)`")
	commandName = regexp.MustCompile("^#+ `(hangar( [a-z][a-z0-9-]*)+)")
	aliasName   = regexp.MustCompile("^Alias: `(.+)`")
	flagName    = regexp.MustCompile(`--?[\w-]+`)
)

// tableRow returns the cells of a Markdown table row whose first cell begins with the given
// code, and nil for any other line.
func tableRow(line, code string) []string {
	if !strings.HasPrefix(line, "| `"+code) {
		return nil
	}
	return strings.Split(line[1:], "|")
}

func codeSpans(cell string) (spans []string) {
	for _, match := range codeSpan.FindAllStringSubmatch(cell, -1) {
		spans = append(spans, match[1])
	}
	return spans
}

// listCommands lists each command and alias, and each long and short flag after each of these names.
func listCommands(tree fs.FS) (entries []string, err error) {
	page, err := fs.ReadFile(tree, "docs/reference/cli.md")
	names := []string{"hangar"} // the global flags come first
	for line := range strings.Lines(string(page)) {
		if match := commandName.FindStringSubmatch(line); match != nil {
			names = []string{match[1]}
			entries = append(entries, match[1])
		} else if match := aliasName.FindStringSubmatch(line); match != nil {
			names = append(names, match[1])
			entries = append(entries, match[1])
		} else if cells := tableRow(line, "-"); cells != nil {
			for _, flag := range flagName.FindAllString(cells[0], -1) {
				for _, name := range names {
					entries = append(entries, name+" "+flag)
				}
			}
		}
	}
	return entries, err
}

// listSettings lists each environment variable after the command that reads it.
func listSettings(tree fs.FS) (entries []string, err error) {
	page, err := fs.ReadFile(tree, "docs/reference/config.md")
	command := ""
	for line := range strings.Lines(string(page)) {
		if heading, ok := strings.CutPrefix(line, "## "); ok {
			command = strings.Trim(heading, "`\n")
		} else if cells := tableRow(line, ""); cells != nil {
			for _, variable := range codeSpans(cells[0]) {
				entries = append(entries, command+": "+variable)
			}
		}
	}
	return entries, err
}

// listMetrics lists each metric with its type, and with each of its labels.
func listMetrics(tree fs.FS) (entries []string, err error) {
	page, err := fs.ReadFile(tree, "docs/reference/metrics.md")
	for line := range strings.Lines(string(page)) {
		if cells := tableRow(line, "hangar_"); len(cells) > 3 {
			name := strings.Trim(cells[0], " `")
			entries = append(entries, name+" "+strings.TrimSpace(cells[1]))
			for _, label := range codeSpans(cells[2]) {
				entries = append(entries, name+"{"+label+"}")
			}
		}
	}
	return entries, err
}

// schemaType names the type of an OpenAPI schema.
func schemaType(schema any) string {
	s, _ := schema.(map[string]any)
	if ref, ok := s["$ref"].(string); ok {
		return path.Base(ref)
	}
	if items, ok := s["items"]; ok {
		return "[]" + schemaType(items)
	}
	if choices, ok := s["anyOf"].([]any); ok {
		var names []string
		for _, choice := range choices {
			names = append(names, schemaType(choice))
		}
		return strings.Join(names, " or ")
	}
	if name, ok := s["type"]; ok {
		return fmt.Sprint(name)
	}
	return "any"
}

// listOperations lists each operation of the Admin API, each of its parameters, and each schema,
// after which generated clients name their types, with its JSON fields.
func listOperations(tree fs.FS) (entries []string, err error) {
	text, err := fs.ReadFile(tree, "docs/openapi.json")
	if err != nil {
		return nil, err
	}

	var document struct {
		Paths      map[string]map[string]struct{ Parameters []struct{ Name string } }
		Components struct {
			Schemas map[string]struct{ Properties map[string]any }
		}
	}
	if err := json.Unmarshal(text, &document); err != nil {
		return nil, fmt.Errorf("docs/openapi.json: %w", err)
	}

	for name, s := range document.Components.Schemas {
		entries = append(entries, "schema "+name)
		for field, property := range s.Properties {
			entries = append(entries, "schema "+name+"."+field+" "+schemaType(property))
		}
	}
	for url, methods := range document.Paths {
		for method, operation := range methods {
			route := strings.ToUpper(method) + " " + url
			entries = append(entries, route)
			for _, parameter := range operation.Parameters {
				entries = append(entries, route+"?"+parameter.Name)
			}
		}
	}
	return entries, nil
}
