package httpapi

import (
	"encoding"
	jsonv1 "encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/runtime/config"
)

// shape describes the fields that a request body may have.
type shape struct {
	in reflect.Type
	// answer is the type of the operation's response. The response's fields are ignored in a request,
	// because clients often edit a response and send the whole response back.
	answer reflect.Type
	// strict refuses all unknown top-level fields. Garage ignores unknown top-level fields, so
	// operations from Garage's API are strict only if ignoring a field could grant more than the
	// client intended.
	strict bool
}

// shapeOf returns the shape of an operation's request body.
func shapeOf(path string, in, answer reflect.Type) shape {
	_, garages := garageAnswers()[path]
	// Changes of admin tokens refuse unknown fields: a token without a scope may do everything, and a
	// token without an expiration never expires.
	return shape{in, answer, !garages || in == reflect.TypeFor[adminv2.TokenChange]()}
}

// sentBack maps a nested request type to the type that responses use in its place. Fields of the
// response type are ignored in a request.
var sentBack = map[reflect.Type]reflect.Type{
	reflect.TypeFor[adminv2.RoleChange](): reflect.TypeFor[adminv2.LayoutRole](),
}

// checkFields refuses a body with a field that would be silently ignored. Any unknown field in a
// nested object is refused. An unknown top-level field is refused if it looks misspelled, or if
// s.strict is set.
func (s shape) checkFields(b []byte) error {
	var sent any
	if json.Unmarshal(b, &sent) != nil {
		return nil //nolint:nilerr // the code that decodes the body reports the error
	}

	top, ok := sent.(map[string]any)
	if !ok || s.in.Kind() != reflect.Struct {
		return checkNestedFields(sent, s.in, "the body")
	}

	for _, name := range slices.Sorted(maps.Keys(top)) {
		fields := fieldsOf(s.in)
		if t, ok := fields[name]; ok {
			if err := checkNestedFields(top[name], t, name); err != nil {
				return err
			}
			continue
		}
		if _, answered := fieldsOf(s.answer)[name]; !answered && (s.strict || misspelled(name, fields)) {
			return unknownFieldError("the body", name, fields)
		}
	}
	return nil
}

// misspelled reports whether name is similar to the name of one of the fields.
func misspelled(name string, fields map[string]reflect.Type) bool {
	const prefixLength = 5 // letters that must match
	if len(name) < prefixLength {
		return false
	}
	var lower []string
	for field := range fields {
		lower = append(lower, strings.ToLower(field))
	}
	name = strings.ToLower(name)
	return config.Nearest(name, lower) != "" || slices.ContainsFunc(lower, func(f string) bool { return strings.HasPrefix(f, name[:prefixLength]) })
}

func unknownFieldError(where, name string, fields map[string]reflect.Type) error {
	return fmt.Errorf("%s has no field %q: it can have %s", where, name, strings.Join(slices.Sorted(maps.Keys(fields)), ", "))
}

// checkNestedFields refuses the fields in v that the type t and its nested types do not have.
func checkNestedFields(v any, t reflect.Type, where string) error {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}

	own := reflect.PointerTo(t)
	if own.Implements(reflect.TypeFor[jsonv1.Unmarshaler]()) || own.Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) {
		return nil
	}

	switch v := v.(type) {
	case []any:
		for _, member := range v {
			if t.Kind() != reflect.Slice {
				return nil
			}
			if err := checkNestedFields(member, t.Elem(), "a member of "+strings.TrimPrefix(where, "a member of ")); err != nil {
				return err
			}
		}
	case map[string]any:
		fields := fieldsOf(t)
		if fields == nil {
			return nil
		}

		for _, name := range slices.Sorted(maps.Keys(v)) {
			if inner, ok := fields[name]; ok {
				if err := checkNestedFields(v[name], inner, name); err != nil {
					return err
				}
			} else if fieldsOf(sentBack[t])[name] == nil {
				return unknownFieldError(where, name, fields)
			}
		}
	}
	return nil
}

// fieldsOf returns the field types of a struct by their JSON names, or nil if t is not a struct.
func fieldsOf(t reflect.Type) map[string]reflect.Type {
	if t == nil || t.Kind() != reflect.Struct {
		return nil
	}
	fields := map[string]reflect.Type{}
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			fields[name] = f.Type
		}
	}
	return fields
}
