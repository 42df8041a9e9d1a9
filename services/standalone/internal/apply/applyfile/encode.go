package applyfile

import (
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
)

// WriteYAML writes the file in a canonical form: equal content gives equal text.
func (f *File) WriteYAML(w io.Writer) error {
	e := yaml.NewEncoder(w)
	e.SetIndent(2)
	if err := e.Encode(encode(reflect.ValueOf(f), "")); err != nil {
		return err
	}
	return e.Close()
}

// Inline returns the canonical form of a field's value on one line, for comparison and display. The
// result is empty for nil.
func Inline(field string, value any) string {
	v := reflect.ValueOf(value)
	if !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		return ""
	}
	n := encode(v, field)
	n.Style |= yaml.FlowStyle
	text, err := yaml.Marshal(n)
	if err != nil {
		panic(err) // encode returns valid nodes only
	}
	return strings.TrimSpace(string(text))
}

// encode is the inverse of decode. field is the name of the struct field that holds v.
func encode(v reflect.Value, field string) *yaml.Node {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}

	if !v.IsValid() {
		return literal("null")
	}
	switch value := v.Interface().(type) {
	case policy.Document:
		return encodePolicy(&value)
	case time.Time:
		return literal(strings.TrimSuffix(value.UTC().Format(time.RFC3339Nano), "T00:00:00Z"))
	case json.Number:
		return literal(string(value))
	}

	switch {
	case isTags(v.Type()):
		byKey := map[string]string{}
		for _, tag := range v.Convert(reflect.TypeFor[[]setting.Tag]()).Interface().([]setting.Tag) {
			byKey[tag.Key] = tag.Value
		}
		return encodeMap(reflect.ValueOf(byKey))
	case v.Kind() == reflect.Struct:
		return encodeStruct(v)
	case v.Kind() == reflect.Map:
		return encodeMap(v)
	case v.Kind() == reflect.Slice:
		return encodeList(v)
	case v.Kind() == reflect.String:
		return quoted(v.String())
	case v.CanInt() && slices.Contains(sizeFields, field):
		return literal(exactSize(v.Int()))
	}
	return literal(fmt.Sprint(v.Interface()))
}

func literal(text string) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Value: text} }

// quoted returns a string, in quotes if some YAML parser would read it as another type.
func quoted(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: strings.ToValidUTF8(text, "\uFFFD")}
	if _, isBool := booleans[strings.ToLower(text)]; isBool || text == "<<" {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

func encodeStruct(v reflect.Value) *yaml.Node {
	n := &yaml.Node{Kind: yaml.MappingNode}
	if v.Type() == secretType {
		n.Style = yaml.FlowStyle
	}

	for _, fd := range fieldsOf(v.Type()) {
		value := v.FieldByIndex(fd.Index)
		isDefault := value.IsZero() || (value.Kind() == reflect.Slice || value.Kind() == reflect.Map) && value.Len() == 0
		if slices.Contains(trueByDefault, fd.name) {
			isDefault = value.Bool()
		}
		if v.Type() == reflect.TypeFor[Target]() && fd.name == "rules" {
			isDefault = value.IsNil() // an empty list copies nothing, and an absent list copies everything
		}
		if !isDefault {
			n.Content = append(n.Content, quoted(fd.name), encode(value, fd.name))
		}
	}
	return n
}

func encodeMap(v reflect.Value) *yaml.Node {
	n := &yaml.Node{Kind: yaml.MappingNode}
	keys := v.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
	for _, key := range keys {
		n.Content = append(n.Content, quoted(key.String()), encode(v.MapIndex(key), ""))
	}
	return n
}

func encodeList(v reflect.Value) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode}
	if v.Type().Elem().Kind() == reflect.String {
		n.Style = yaml.FlowStyle
	}
	for i := range v.Len() {
		n.Content = append(n.Content, encode(v.Index(i), ""))
	}
	return n
}

func encodePolicy(document *policy.Document) *yaml.Node {
	var value any
	d := json.NewDecoder(strings.NewReader(document.String()))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		panic(err) // a Document is valid JSON
	}
	return encode(reflect.ValueOf(value), "")
}

// exactSize writes a number of bytes in the largest unit that divides it.
func exactSize(n int64) string {
	const exactInFloat = 1 << 53 // quantity.Bytes computes with float64
	if n <= 0 || n > exactInFloat {
		return strconv.FormatInt(n, 10)
	}
	for _, unit := range []struct {
		bytes int64
		name  string
	}{{1 << 40, "TiB"}, {1e12, "TB"}, {1 << 30, "GiB"}, {1e9, "GB"}, {1 << 20, "MiB"}, {1e6, "MB"}, {1 << 10, "KiB"}, {1e3, "kB"}} {
		if n%unit.bytes == 0 {
			return fmt.Sprint(n/unit.bytes, unit.name)
		}
	}
	return fmt.Sprint(n, "B")
}
