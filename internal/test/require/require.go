// Package require has the assertions that all tests share: that a step succeeds, and that a
// condition becomes true. A failed assertion ends the test, so call these functions only from the
// test's goroutine. Other goroutines use Poll, which returns an error.
package require

import "testing"

// NoError ends the test if err is not nil.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("expected no error, got: %v", err)
	}
}

// Value is NoError for a call that also returns a value:
//
//	content := require.Value(os.ReadFile(path))(t)
func Value[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		NoError(t, err)
		return value
	}
}
