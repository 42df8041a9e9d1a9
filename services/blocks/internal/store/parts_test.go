package store

import (
	"reflect"
	"testing"
)

// TestPartsDependInOneDirection checks that each part refers only to parts that precede it in
// Store, and that Open connects it to the Store's own instances.
func TestPartsDependInOneDirection(t *testing.T) {
	store := reflect.ValueOf(newWorld(t).Store).Elem()
	position := map[reflect.Type]int{reflect.TypeFor[*Store](): store.NumField()}
	for i := range store.NumField() {
		position[store.Field(i).Type()] = i
	}

	for i := range store.NumField() {
		part := store.Field(i).Elem()
		for _, field := range part.Fields() {
			at, isPart := position[field.Type()]
			switch {
			case !isPart:
			case at >= i:
				t.Errorf("%v refers to %v, want only parts that precede it in Store", part.Type(), field.Type())
			case field.Pointer() != store.Field(at).Pointer():
				t.Errorf("%v has a nil or separate %v, want the Store's", part.Type(), field.Type())
			}
		}
	}
}
