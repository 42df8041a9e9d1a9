package applyfile

import (
	"encoding/json"
	"maps"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/quantity"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/runtime/config"
)

// decode stores the YAML node n in v, and records the node's position. A type error never quotes
// the value, which may be a misplaced secret.
func (f *File) decode(n *yaml.Node, v reflect.Value, p Path) error {
	if !f.Has(p) {
		f.positions[p.key()] = position{n.Line, n.Column}
	}
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}

	switch t := v.Type(); {
	case t == policyType:
		return f.decodePolicy(n, v, p)
	case t == secretType && n.Kind != yaml.MappingNode:
		return f.nodeError(n, p, "secrets do not belong in this file: write {env: VARIABLE} or {file: PATH}")
	case isTags(t):
		return f.decodeTags(n, v, p)
	case t.Kind() == reflect.Slice:
		return f.decodeList(n, v, p)
	case t.Kind() != reflect.Map && t.Kind() != reflect.Struct, t == timeType:
		return f.decodeScalar(n, v, p)
	case n.Kind != yaml.MappingNode && !isNull(n):
		return f.wrongType(n, p, "a mapping (name: value)")
	case t.Kind() == reflect.Map:
		return f.decodeMap(n, v, p)
	}
	return f.decodeStruct(n, v, p)
}

func (f *File) wrongType(n *yaml.Node, p Path, want string) error {
	found := map[yaml.Kind]string{yaml.MappingNode: ", not a mapping", yaml.SequenceNode: ", not a list"}[n.Kind]
	return f.nodeError(n, p, "want %s%s", want, found)
}

func (f *File) decodeStruct(n *yaml.Node, v reflect.Value, p Path) error {
	fields := fieldsOf(v.Type())
	for _, fd := range fields {
		if slices.Contains(trueByDefault, fd.name) {
			v.FieldByIndex(fd.Index).SetBool(true)
		}
	}

	for pair := range slices.Chunk(n.Content, 2) {
		key, value := pair[0], pair[1]
		i := slices.IndexFunc(fields, func(fd field) bool { return fd.name == key.Value })
		switch {
		case len(p) == 0 && (strings.HasPrefix(key.Value, extensionPrefix) || key.Value == schemaField):
		case i < 0:
			return f.unknownField(key, p, fields)
		case isNull(value) && fields[i].Type.Kind() != reflect.Map:
			// An empty prefix or secret is more likely to come from a failed variable substitution than
			// to be intended.
			return f.nodeError(key, p.With(key.Value), "the field has no value: give one, or remove the field")
		default:
			if err := f.decode(value, v.FieldByIndex(fields[i].Index), p.With(key.Value)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *File) unknownField(key *yaml.Node, p Path, fields []field) error {
	const longestName = 64
	names := make([]string, len(fields))
	for i, fd := range fields {
		names[i] = fd.name
	}
	if nearest := config.Nearest(key.Value[:min(len(key.Value), longestName)], names); nearest != "" {
		return f.nodeError(key, p, "unknown field %.64q: did you mean %s?", key.Value, nearest)
	}
	return f.nodeError(key, p, "unknown field %.64q: the fields are %s", key.Value, strings.Join(names, ", "))
}

func (f *File) decodeMap(n *yaml.Node, v reflect.Value, p Path) error {
	v.Set(reflect.MakeMap(v.Type()))
	for pair := range slices.Chunk(n.Content, 2) {
		key := pair[0]
		entry := reflect.New(v.Type().Elem()).Elem()
		f.positions[p.With(key.Value).key()] = position{key.Line, key.Column}
		if err := f.decode(pair[1], entry, p.With(key.Value)); err != nil {
			return err
		}
		v.SetMapIndex(reflect.ValueOf(key.Value), entry)
	}
	return nil
}

func (f *File) decodeList(n *yaml.Node, v reflect.Value, p Path) error {
	if n.Kind != yaml.SequenceNode {
		return f.wrongType(n, p, "a list, written as [a, b] or with a dash before each item")
	}

	v.Set(reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content)))
	for i, item := range n.Content {
		at := p.With(strconv.Itoa(i))
		if isNull(item) {
			return f.nodeError(item, at, "the item is empty")
		}
		if err := f.decode(item, v.Index(i), at); err != nil {
			return err
		}
	}
	return nil
}

func (f *File) decodeTags(n *yaml.Node, v reflect.Value, p Path) error {
	var byKey map[string]string
	if err := f.decode(n, reflect.ValueOf(&byKey).Elem(), p); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		v.Set(reflect.Append(v, reflect.ValueOf(setting.Tag{Key: key, Value: byKey[key]})))
	}
	return nil
}

// booleans maps the spellings of true and false, including the YAML 1.1 spellings, to their values.
var booleans = map[string]bool{"true": true, "yes": true, "on": true, "false": false, "no": false, "off": false}

func (f *File) decodeScalar(n *yaml.Node, v reflect.Value, p Path) error {
	switch {
	case v.Kind() == reflect.Bool:
		b, ok := booleans[strings.ToLower(n.Value)]
		if !ok {
			return f.wrongType(n, p, "true or false")
		}
		v.SetBool(b)
	case v.CanInt():
		return f.decodeInt(n, v, p)
	case enums[v.Type()] != nil && !slices.Contains(enums[v.Type()], n.Value):
		return f.wrongType(n, p, "one of "+strings.Join(enums[v.Type()], ", "))
	case n.Kind != yaml.ScalarNode:
		return f.wrongType(n, p, "text")
	case v.Type() == timeType:
		t, err := quantity.Moment(n.Value, time.UTC)
		if err != nil {
			return f.nodeError(n, p, "%.200v", err)
		}
		v.Set(reflect.ValueOf(t.UTC()))
	default:
		v.SetString(n.Value) // as written: the prefix 007 is not the number 7
	}
	return nil
}

// leastBareSize is the smallest size other than 0 that quantity.Bytes accepts without a unit.
const leastBareSize = 1 << 20

func (f *File) decodeInt(n *yaml.Node, v reflect.Value, p Path) error {
	number, err := strconv.ParseInt(n.Value, 10, 64)
	whole := err == nil
	if !whole && n.ShortTag() == "!!float" && strings.Contains(n.Value, "e+") { // Helm writes 1000000 as 1e+06
		if x, _, err := big.ParseFloat(n.Value, 10, 64, big.ToNearestEven); err == nil {
			var accuracy big.Accuracy
			number, accuracy = x.Int64()
			whole = accuracy == big.Exact
		}
	}

	switch isSize := slices.Contains(sizeFields, p[len(p)-1]); {
	case isSize && n.Kind != yaml.ScalarNode:
		return f.wrongType(n, p, "a size such as 10GiB")
	case isSize && (!whole || number != 0 && number < leastBareSize):
		if number, err = quantity.Bytes(n.Value); err != nil {
			return f.nodeError(n, p, "%.200v", err)
		}
	case !whole:
		return f.wrongType(n, p, "a whole number")
	case v.OverflowInt(number):
		return f.nodeError(n, p, "the number is too large")
	}
	v.SetInt(number)
	return nil
}

// decodePolicy reads a policy that is written as YAML, or as JSON text.
func (f *File) decodePolicy(n *yaml.Node, v reflect.Value, p Path) error {
	parse := policy.ForKey
	if p[0] == "buckets" {
		parse = func(text []byte) (*policy.Document, error) { return policy.ForBucket(text, p[1]) }
	}

	read := func(value any) (*policy.Document, error) {
		if text, ok := value.(string); ok {
			return parse([]byte(text))
		}
		text, err := json.Marshal(value)
		if err != nil {
			return nil, err
		}
		return parse(text)
	}

	document, err := read(plainValue(n))
	if err == nil {
		v.Set(reflect.ValueOf(*document))
		return nil
	}

	for _, statement := range statementsOf(n) { // parse each statement alone, to find the position of the error
		if _, alone := read(map[string]any{"Version": "2012-10-17", "Statement": plainValue(statement)}); alone != nil && alone.Error() == err.Error() {
			n = statement
			break
		}
	}
	return f.nodeError(n, p, "%.300v", err)
}

func statementsOf(document *yaml.Node) []*yaml.Node {
	for pair := range slices.Chunk(document.Content, 2) {
		if document.Kind == yaml.MappingNode && pair[0].Value == "Statement" && pair[1].Kind == yaml.SequenceNode {
			return pair[1].Content
		}
	}
	return nil
}

// plainValue converts YAML to values for JSON. A date such as 2012-10-17 stays text.
func plainValue(n *yaml.Node) any {
	switch tag := n.ShortTag(); {
	case n.Kind == yaml.MappingNode:
		fields := map[string]any{}
		for pair := range slices.Chunk(n.Content, 2) {
			fields[pair[0].Value] = plainValue(pair[1])
		}
		return fields
	case n.Kind == yaml.SequenceNode:
		items := make([]any, len(n.Content))
		for i, item := range n.Content {
			items[i] = plainValue(item)
		}
		return items
	case tag == "!!null":
		return nil
	case tag == "!!bool":
		return booleans[strings.ToLower(n.Value)]
	case (tag == "!!int" || tag == "!!float") && json.Valid([]byte(n.Value)):
		return json.Number(n.Value)
	}
	return n.Value
}
