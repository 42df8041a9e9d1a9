package applyfile

import (
	"encoding/json"
	"reflect"
	"slices"

	"github.com/google/jsonschema-go/jsonschema"
)

// schemaField is the field in which a JSON file names its schema for editors.
const schemaField = "$schema"

// Schema returns the JSON Schema of a file, for completion and checks in editors.
func Schema() ([]byte, error) {
	s := schemaOf(reflect.TypeFor[File](), "")
	s.Schema, s.Title = "http://json-schema.org/draft-07/schema#", "Buckets and access keys for hangar apply"
	s.Properties[schemaField] = &jsonschema.Schema{Type: "string"}
	s.PatternProperties = map[string]*jsonschema.Schema{"^" + extensionPrefix: {}}
	text, err := json.MarshalIndent(s, "", "  ")
	return append(text, '\n'), err
}

func schemaOf(t reflect.Type, field string) *jsonschema.Schema {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}

	switch {
	case t == policyType:
		return &jsonschema.Schema{Types: []string{"object", "string"}}
	case t == timeType:
		return &jsonschema.Schema{Type: "string"}
	case isTags(t):
		return &jsonschema.Schema{Type: "object", AdditionalProperties: &jsonschema.Schema{Types: []string{"string", "number", "boolean"}}}
	case slices.Contains(sizeFields, field):
		return &jsonschema.Schema{Types: []string{"string", "integer"}, Pattern: `^[0-9][0-9.,]* ?[A-Za-z]*$`, Description: "A size such as 500MB or 10GiB"}
	}

	switch t.Kind() {
	case reflect.Struct:
		s := &jsonschema.Schema{Type: "object", Properties: map[string]*jsonschema.Schema{}, AdditionalProperties: &jsonschema.Schema{Not: &jsonschema.Schema{}}}
		for _, fd := range fieldsOf(t) {
			s.Properties[fd.name] = schemaOf(fd.Type, fd.name)
			if desc := fd.Tag.Get("desc"); desc != "" {
				s.Properties[fd.name].Description = desc
			}
		}
		return s
	case reflect.Map:
		entry := schemaOf(t.Elem(), "")
		if entry.Type == "object" { // a bucket or key may be declared by its name alone
			entry.Type, entry.Types = "", []string{"object", "null"}
		}
		return &jsonschema.Schema{Type: "object", AdditionalProperties: entry}
	case reflect.Slice:
		return &jsonschema.Schema{Type: "array", Items: schemaOf(t.Elem(), "")}
	case reflect.Bool:
		return &jsonschema.Schema{Type: "boolean"}
	case reflect.String:
		s := &jsonschema.Schema{Type: "string"}
		for _, value := range enums[t] {
			s.Enum = append(s.Enum, value)
		}
		return s
	}
	return &jsonschema.Schema{Type: "integer"}
}
