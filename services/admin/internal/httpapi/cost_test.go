package httpapi

import (
	"reflect"
	"testing"

	"hangar.example/hangar.git/internal/test/fuzztest"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// readAs decodes a request body in the same way as the function named `body`. The test measures
// only the cost, so errors are ignored.
func readAs[T any](b []byte) {
	if decode(b, new(T)) == nil {
		_ = shape{in: reflect.TypeFor[T](), answer: reflect.TypeFor[adminv2.BucketInfo]()}.checkFields(b)
	}
}

func FuzzAdminJSONCost(f *testing.F) {
	seeds := []fuzztest.Seed{
		{Head: `{"roles":[`, Unit: "{},", Tail: "{}]}"},
		{Head: `{"corsRules":[`, Unit: "{},", Tail: "{}]}"},
		{Head: `{"policy":`, Unit: "["},
		{Head: `{"`, Unit: "a", Tail: `":1}`},
		{Head: `{"name":"`, Unit: `\u0041`, Tail: `"}`},
		{Head: `{"parameters":{"zoneRedundancy":{"atLeast":`, Unit: "9", Tail: "}}}"},
	}
	fuzztest.Run(f, fuzztest.Budget{AllocPerByte: 1024}, seeds, func(_ *testing.T, b []byte) {
		readAs[adminv2.KeyChange](b)
		readAs[adminv2.BucketUpdate](b)
		readAs[adminv2.LayoutUpdate](b)
	})
}
