package s3_test

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// This file derives a model of the S3 API from the SDK: operations from the client's methods, and
// request members from the methods' input types. A member's name in HTTP or XML is found by
// serializing a request with that member alone.

// sdkOperations lists the operations of the SDK.
func sdkOperations() (names []string) {
	for m := range reflect.TypeFor[*sdk.Client]().Methods() {
		if m.Type.NumIn() == 4 && m.Type.In(2).Kind() == reflect.Pointer && m.Type.In(2).Elem().Name() == m.Name+"Input" {
			names = append(names, m.Name)
		}
	}
	return names
}

// newInput returns an SDK input struct for the operation, with the test bucket and an object key
// filled in.
func newInput(op string) reflect.Value {
	m, _ := reflect.TypeFor[*sdk.Client]().MethodByName(op)
	in := reflect.New(m.Type.In(2).Elem())
	for field, value := range map[string]string{"Bucket": bucket, "Key": "k", "RequestRoute": "route"} {
		if in.Elem().FieldByName(field).IsValid() {
			setMember(in, []string{field}, value)
		}
	}
	return in
}

// invoke calls an operation without the SDK's own validation.
func invoke(c *sdk.Client, in reflect.Value, more ...func(*middleware.Stack) error) error {
	unvalidated := func(s *middleware.Stack) error {
		const id = "OperationInputValidation"
		if _, found := s.Initialize.Get(id); !found {
			return nil
		}
		_, err := s.Initialize.Remove(id)
		return err
	}
	method := reflect.ValueOf(c).MethodByName(strings.TrimSuffix(in.Type().Elem().Name(), "Input"))
	out := method.Call([]reflect.Value{reflect.ValueOf(ctx), in, reflect.ValueOf(sdk.WithAPIOptions(append(more, unvalidated)...))})
	err, _ := out[1].Interface().(error)
	return err
}

// setMember sets the field at the given path to the given text, or to a sample value if the text is
// empty. Missing structs and list elements along the path are created.
func setMember(v reflect.Value, path []string, text string) {
	switch {
	case v.Kind() == reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		setMember(v.Elem(), path, text)
	case v.Kind() == reflect.Slice:
		if v.Len() == 0 {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		}
		setMember(v.Index(0), path, text)
	case len(path) > 0:
		setMember(v.FieldByName(path[0]), path[1:], text)
	case text != "":
		v.SetString(text)
	default:
		setSample(v)
	}
}

func setSample(v reflect.Value) {
	switch values := v.MethodByName("Values"); {
	case values.IsValid():
		v.Set(values.Call(nil)[0].Index(0))
	case v.Kind() == reflect.String:
		v.SetString("sample")
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(1)
	case v.Kind() == reflect.Map:
		v.Set(reflect.ValueOf(map[string]string{"name": "sample"}))
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)))
	case v.Type() == reflect.TypeFor[io.Reader]():
		v.Set(reflect.ValueOf(strings.NewReader("sample")))
	}
}

// fieldPaths lists the paths to all fields of t that have no fields of their own.
func fieldPaths(t reflect.Type, parent []string) (paths [][]string) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}

	if t.Kind() == reflect.Struct {
		for f := range t.Fields() {
			if f.IsExported() {
				paths = append(paths, fieldPaths(f.Type, append(slices.Clip(parent), f.Name))...)
			}
		}
	}

	if paths == nil {
		return [][]string{parent}
	}
	return paths
}

// sdkMembers returns the field paths of an operation's request members, keyed by their names in the
// HTTP request: ?parameter, header, XML/path without the root, or "body".
func sdkMembers(t *testing.T, c *sdk.Client, op string) map[string][]string {
	members, baseline := map[string][]string{}, serialize(t, c, newInput(op))
	for _, path := range fieldPaths(newInput(op).Type(), nil) {
		if len(path) == 1 && (path[0] == "Bucket" || path[0] == "Key") {
			continue
		}

		in := newInput(op)
		setMember(in, path, "")
		added := serialize(t, c, in)
		maps.DeleteFunc(added, func(name, value string) bool { old, found := baseline[name]; return found && old == value })
		if len(added) > 1 {
			delete(added, "content-type") // added with any body
		}
		if len(added) == 0 {
			t.Fatalf("%s: %v is not in the request", op, path)
		}

		name := slices.MaxFunc(slices.Sorted(maps.Keys(added)), func(a, b string) int { return len(a) - len(b) }) // the innermost element
		if members[name] != nil {
			t.Fatalf("%s: %v and %v are both %s", op, path, members[name], name)
		}
		members[name] = path
	}
	return members
}

var errSerialized = errors.New("serialized")

// serialize returns the parameters, headers and XML elements of the request for an SDK input, with
// their values. The request is not sent.
func serialize(t *testing.T, c *sdk.Client, in reflect.Value) map[string]string {
	found := map[string]string{}
	capture := func(_ context.Context, in middleware.SerializeInput, _ middleware.SerializeHandler) (out middleware.SerializeOutput, m middleware.Metadata, err error) {
		r := in.Request.(*smithyhttp.Request)
		for name := range r.Header {
			found[strings.ToLower(name)] = r.Header.Get(name)
		}

		for name, values := range r.URL.Query() {
			found["?"+name] = values[0]
		}
		if r.ContentLength > 0 && r.GetStream() == nil {
			found["content-length"] = ""
		}

		var body []byte
		if stream := r.GetStream(); stream != nil {
			body, err = io.ReadAll(stream)
		}
		addElements(found, body)
		return out, m, errors.Join(errSerialized, err)
	}

	err := invoke(c, in, func(s *middleware.Stack) error {
		return s.Serialize.Insert(middleware.SerializeMiddlewareFunc("Capture", capture), "OperationSerializer", middleware.After)
	})
	if !errors.Is(err, errSerialized) {
		t.Fatalf("%s: %v", in.Type(), err)
	}
	return found
}

func addElements(found map[string]string, body []byte) {
	if len(body) > 0 && body[0] != '<' {
		found["body"] = ""
	}

	var path []string
	d := xml.NewDecoder(bytes.NewReader(body))
	for {
		switch token, _ := d.Token(); token := token.(type) {
		case nil:
			return
		case xml.EndElement:
			path = path[:len(path)-1]
		case xml.StartElement:
			if path = append(path, token.Name.Local); len(path) == 1 {
				continue
			}
			name := strings.Join(path[1:], "/")
			found[name] = ""
			if slices.ContainsFunc(token.Attr, func(a xml.Attr) bool { return a.Name.Local == "type" }) {
				found[name+"/@type"] = ""
			}
		}
	}
}
