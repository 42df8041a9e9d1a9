package garage

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"slices"
)

// document is a JSON object of the Admin API. Typed values would bring back the fields that Garage
// lacks.
type document = map[string]any

func decode(r io.Reader) (v any, err error) {
	d := json.NewDecoder(r)
	d.UseNumber()
	err = d.Decode(&v)
	return v, err
}

// leadingMembers come first in an object, in this order, as in Garage's responses.
var leadingMembers = []string{
	"code", "version", "layoutVersion", "id", "accessKeyId", "name", "created", "expiration", "expired", "secretAccessKey",
	"globalAliases", "localAliases", "read", "write", "owner",
}

// ordered is a decoded JSON value that is encoded with leadingMembers first. Scripts without jq find
// a value by its neighbours.
type ordered struct{ value any }

// MarshalJSON implements json.Marshaler.
func (o ordered) MarshalJSON() ([]byte, error) {
	switch v := o.value.(type) {
	case []any:
		entries := make([]ordered, len(v))
		for i := range v {
			entries[i].value = v[i]
		}
		return json.Marshal(entries)
	case document:
		var members [][]byte
		for _, name := range slices.SortedFunc(maps.Keys(v), compareMembers) {
			member, err := json.Marshal(map[string]ordered{name: {v[name]}})
			if err != nil {
				return nil, err
			}
			members = append(members, member[1:len(member)-1]) // without the braces
		}
		return slices.Concat([]byte("{"), bytes.Join(members, []byte(",")), []byte("}")), nil
	}
	return json.Marshal(o.value)
}

func compareMembers(a, b string) int {
	rank := func(name string) int {
		if i := slices.Index(leadingMembers, name); i >= 0 {
			return i
		}
		return len(leadingMembers)
	}
	return cmp.Or(rank(a)-rank(b), cmp.Compare(a, b))
}

// add adds delta to a member that is a natural number, and returns the sum. Otherwise it returns 0.
func add(d document, member string, delta int64) int64 {
	text, _ := d[member].(json.Number)
	number, err := text.Int64()
	if err != nil || number < 0 {
		return 0
	}
	d[member] = number + delta
	return number + delta
}

// objects returns the objects in a member that is an array.
func objects(d document, member string) (all []document) {
	array, _ := d[member].([]any)
	for _, entry := range array {
		if object, ok := entry.(document); ok {
			all = append(all, object)
		}
	}
	return all
}

// keep removes the other objects from a member that is an array.
func keep(d document, member string, wanted func(document) bool) {
	if array, ok := d[member].([]any); ok {
		d[member] = slices.DeleteFunc(array, func(entry any) bool {
			object, ok := entry.(document)
			return !ok || !wanted(object)
		})
	}
}
