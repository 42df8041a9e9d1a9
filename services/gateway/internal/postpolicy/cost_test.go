package postpolicy_test

import (
	"testing"

	"hangar.example/hangar.git/internal/test/fuzztest"
)

func FuzzFormPolicyCost(f *testing.F) {
	const head = `{"expiration":"2090-01-01T00:00:00Z","conditions":[`
	seeds := []fuzztest.Seed{
		{Head: head, Unit: `{"key":"k"},`, Tail: "]}"},
		{Head: head, Unit: `["starts-with","$key",""],`, Tail: "]}"},
		{Head: head + `["eq","$key","`, Unit: `\v\$`, Tail: `"]]}`},
		{Head: head, Unit: " ,]"},
		{Head: head, Unit: "["},
	}
	fuzztest.Run(f, fuzztest.Budget{}, seeds, func(t *testing.T, doc []byte) {
		if p, err := parse(t, string(doc)); err == nil {
			_, _ = p.Check(map[string]string{"key": "k"}, now) // only CPU time and memory are checked
		}
	})
}
