package control

import (
	"bytes"
	"encoding/json"
	"maps"

	"hangar.example/hangar.git/shared/domain/fault"
)

// A process of an older version may read, modify and write a record that has fields unknown to it:
// see docs/format/control.md. The unknown fields are preserved. List elements are matched by
// their content, so a modified element loses its unknown fields.

// rewriteRecord encodes v, which was decoded from the given stored record and then modified. It
// preserves the stored fields that the type T lacks, and the feature level that the stored record
// requires.
func rewriteRecord[T any](stored []byte, v *T) ([]byte, error) {
	was, err := decodeRecord[T](stored)
	if err != nil {
		return nil, err
	}

	var e envelope
	if err := json.Unmarshal(stored, &e); err != nil {
		return nil, fault.Wrap(fault.Corrupt, err, "control record")
	}

	before, err := json.Marshal(was)
	if err != nil {
		return nil, fault.Wrap(fault.Internal, err, "encode control record")
	}

	after, err := json.Marshal(v)
	if err != nil {
		return nil, fault.Wrap(fault.Internal, err, "encode control record")
	}

	data, err := withUnknown(e.Data, before, after)
	if err != nil {
		return nil, fault.Wrap(fault.Internal, err, "encode control record")
	}
	return json.Marshal(envelope{Format: max(e.Format, formatOf(v)), Data: data})
}

// withUnknown returns the JSON value `after`, plus the fields that are present in `stored` but
// absent from `before`.
func withUnknown(stored, before, after json.RawMessage) (json.RawMessage, error) {
	switch {
	case equalJSON(stored, before):
		return after, nil
	case bytes.Equal(before, after):
		return stored, nil
	}

	if s, b, a, ok := unmarshalAll[map[string]json.RawMessage](stored, before, after); ok {
		return fieldsWithUnknown(s, b, a)
	}
	s, b, a, ok := unmarshalAll[[]json.RawMessage](stored, before, after)
	if !ok || len(s) != len(b) {
		return after, nil
	}

	at := make(map[string]int, len(b))
	for i, element := range b {
		at[string(element)] = i
	}

	for i, element := range a {
		if j, had := at[string(element)]; had {
			a[i] = s[j]
		}
	}
	return json.Marshal(a)
}

func fieldsWithUnknown(stored, before, after map[string]json.RawMessage) (_ json.RawMessage, err error) {
	out := maps.Clone(stored)
	maps.DeleteFunc(out, func(name string, _ json.RawMessage) bool { _, known := before[name]; return known })
	for name, value := range after {
		was, isStored := stored[name]
		if old, had := before[name]; had && isStored {
			if value, err = withUnknown(was, old, value); err != nil {
				return nil, err
			}
		}
		out[name] = value
	}
	return json.Marshal(out)
}

// unmarshalAll decodes three JSON values as type T, and reports whether all of them are non-null
// values of that type.
func unmarshalAll[T any](x, y, z json.RawMessage) (a, b, c T, ok bool) {
	for _, v := range []json.RawMessage{x, y, z} {
		if string(v) == "null" {
			return a, b, c, false
		}
	}
	ok = json.Unmarshal(x, &a) == nil && json.Unmarshal(y, &b) == nil && json.Unmarshal(z, &c) == nil
	return a, b, c, ok
}
