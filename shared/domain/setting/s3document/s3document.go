// Package s3document decodes S3's configuration documents into structs with xml tags, from XML or
// from JSON with the same names. Unknown elements are rejected, because ignoring part of a rule
// would change the rule's meaning.
package s3document

import (
	"encoding/xml"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// element is a node of a parsed document.
type element struct {
	name string
	form form
	text string
	// inner holds the child elements, or the members of a list.
	inner []element
}

// form is the type of an element, as far as its syntax shows it.
type form uint8

const (
	xmlNode form = iota // text or child elements, depending on the target field
	scalar              // a string or a number
	boolean
	object
	list
	null
)

// FromXML decodes the element that begins with the given start token into v, a pointer to a struct.
// The element must have the given root name.
func FromXML(d *xml.Decoder, start xml.StartElement, root string, v any) error {
	if start.Name.Local != root {
		return fmt.Errorf("the document is called %s, not %s", start.Name.Local, root)
	}
	e, err := parse(d, start)
	if err != nil {
		return err
	}
	return e.fill(reflect.ValueOf(v).Elem())
}

func parse(d *xml.Decoder, start xml.StartElement) (element, error) {
	e := element{name: start.Name.Local}
	var text []byte // comments and child elements split the text into any number of tokens
	for {
		token, err := d.Token()
		if err != nil {
			return e, err
		}

		switch token := token.(type) {
		case xml.CharData:
			text = append(text, token...)
		case xml.StartElement:
			inner, err := parse(d, token)
			if err != nil {
				return e, err
			}
			e.inner = append(e.inner, inner)
		case xml.EndElement:
			e.text = string(text)
			return e, nil
		}
	}
}

// FromJSON decodes a generic JSON value into v, a pointer to a struct. Names are case-insensitive,
// and the names of lists may be plural, as in the AWS CLI. Null counts as absent.
func FromJSON(document any, root string, v any) error {
	e := decoded(root, document)
	return e.fill(reflect.ValueOf(v).Elem())
}

func decoded(name string, v any) element {
	e := element{name: name, form: scalar}
	switch v := v.(type) {
	case map[string]any:
		e.form = object
		for _, name := range slices.Sorted(maps.Keys(v)) {
			if v[name] != nil {
				e.inner = append(e.inner, decoded(name, v[name]))
			}
		}
	case []any:
		e.form = list
		for _, member := range v {
			e.inner = append(e.inner, decoded(name, member))
		}
	case string:
		e.text = v
	case float64:
		e.text = strconv.FormatFloat(v, 'f', -1, 64)
	case bool:
		e.form = boolean
		e.text = strconv.FormatBool(v)
	default:
		e.form = null
	}
	return e
}

// fill stores the element in v.
func (e *element) fill(v reflect.Value) error {
	t := v.Type()
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || t == reflect.TypeFor[time.Time]() {
		return e.fillText(v)
	}
	if e.form != xmlNode && e.form != object || strings.TrimSpace(e.text) != "" {
		return fmt.Errorf("%s has elements, not a value", e.name)
	}

	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(t))
		v = v.Elem()
	}

	seen := map[string]bool{}
	for i := range e.inner {
		inner := &e.inner[i]
		f, found := inner.findField(t)
		if !found {
			return fmt.Errorf("%s has no %s: it can have %s", e.name, inner.name, strings.Join(names(t), ", "))
		}

		room := v.FieldByIndex(f.Index)
		several := f.Type.Kind() == reflect.Slice
		if seen[f.Name] && (!several || inner.form != xmlNode) {
			return fmt.Errorf("%s has more than one %s", e.name, inner.name)
		}

		seen[f.Name] = true
		members := []element{*inner}
		if several && inner.form == list {
			members = inner.inner
		}

		for j := range members {
			to := room
			if several {
				room.Set(reflect.Append(room, reflect.Zero(f.Type.Elem())))
				to = room.Index(room.Len() - 1)
			}
			if err := members[j].fill(to); err != nil {
				return err
			}
		}
	}
	return nil
}

// findField returns the field of t that corresponds to the element.
func (e *element) findField(t reflect.Type) (f reflect.StructField, found bool) {
	for _, f := range fieldsOf(t) {
		name := nameOf(f)
		plural := f.Type.Kind() == reflect.Slice && strings.EqualFold(e.name, name+"s")
		if e.name == name || e.form != xmlNode && (strings.EqualFold(e.name, name) || plural) {
			return f, true
		}
	}
	return f, false
}

// nameOf returns the element name of a field.
func nameOf(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("xml"), ",")
	return name
}

// fieldCache caches the results of fieldsOf, because a document may have thousands of elements.
var fieldCache sync.Map

// fieldsOf returns the fields of a struct that correspond to elements.
func fieldsOf(t reflect.Type) []reflect.StructField {
	if all, ok := fieldCache.Load(t); ok {
		return all.([]reflect.StructField)
	}
	all := slices.DeleteFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
		return f.Anonymous || nameOf(f) == "" || nameOf(f) == "-"
	})
	fieldCache.Store(t, all)
	return all
}

func names(t reflect.Type) (all []string) {
	for _, f := range fieldsOf(t) {
		all = append(all, nameOf(f))
	}
	return all
}

// fillText stores an element that contains only text. In XML, an empty number, date or boolean
// counts as absent.
func (e *element) fillText(v reflect.Value) error {
	value := v
	if v.Kind() == reflect.Pointer {
		value = reflect.New(v.Type().Elem()).Elem()
	}
	if len(e.inner) > 0 || e.form == object || e.form == list || e.form == null || e.form == boolean && value.Kind() != reflect.Bool {
		return fmt.Errorf("%s must be a single value", e.name)
	}
	if value.Kind() != reflect.String {
		e.text = strings.TrimSpace(e.text)
		if e.text == "" && e.form == xmlNode {
			return nil
		}
	}

	if err := setText(value, e.text); err != nil {
		return fmt.Errorf("%s: %w", e.name, err)
	}
	if v.Kind() == reflect.Pointer {
		v.Set(value.Addr())
	}
	return nil
}

func setText(v reflect.Value, text string) error {
	switch v.Interface().(type) {
	case time.Time:
		at, err := time.Parse(time.RFC3339, text)
		v.Set(reflect.ValueOf(at))
		return err
	case bool:
		b, err := strconv.ParseBool(text)
		v.SetBool(b)
		return err
	}

	if v.Kind() == reflect.String {
		v.SetString(text)
		return nil
	}

	n, err := strconv.ParseInt(text, 10, v.Type().Bits())
	v.SetInt(n)
	return err
}
