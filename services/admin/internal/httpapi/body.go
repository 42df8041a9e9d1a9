package httpapi

import (
	"bytes"
	"cmp"
	"errors"
	"reflect"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// errNull reports a JSON null in a field that requires a value.
var errNull = errors.New("a value is required instead of null")

// noNulls refuses null for required fields. Optional fields are pointers, slices, maps or
// interfaces.
var noNulls = json.WithUnmarshalers(json.UnmarshalFromFunc(func(d *jsontext.Decoder, v any) error {
	switch reflect.TypeOf(v).Elem().Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface:
	default:
		if d.PeekKind() == 'n' {
			return errNull
		}
	}
	return errors.ErrUnsupported // falls back to the default decoding
}))

// decode parses a request body as strictly as Garage does: field names are case-sensitive and must
// not repeat. Unknown fields are left to shape.checkFields. Errors describe the problem in terms of
// JSON rather than Go types.
func decode(b []byte, into any) error {
	if bytes.Equal(bytes.TrimSpace(b), []byte("null")) {
		return errNull
	}

	err := json.Unmarshal(b, into, noNulls)
	wrong, ok := errors.AsType[*json.SemanticError](err)
	if !ok {
		return err
	}

	field := strings.ReplaceAll(strings.TrimPrefix(string(wrong.JSONPointer), "/"), "/", ".")
	switch {
	case errors.Is(err, errNull):
		return errors.New(cmp.Or(field, "it") + " must not be null")
	case wrong.Err != nil: // an error from the type's own unmarshaler
		return wrong.Err
	case wrong.GoType == nil || wrong.JSONKind == 0:
		return err
	}

	want := map[reflect.Kind]string{
		reflect.String: "a string", reflect.Bool: "true or false", reflect.Slice: "a list", reflect.Struct: "an object", reflect.Map: "an object",
		reflect.Int: "a whole number", reflect.Int64: "a whole number", reflect.Uint64: "a non-negative integer", reflect.Float64: "a number",
	}[wrong.GoType.Kind()]
	not := map[jsontext.Kind]string{'"': "a string", '0': "a number", '{': "an object", '[': "a list", 't': "true", 'f': "false"}[wrong.JSONKind]
	return errors.New(cmp.Or(field, "it") + " has to be " + cmp.Or(want, "something else") + ", not " + not)
}
