package harness

import (
	"os"
	"testing"
)

// IsLong reports whether the tests run in their long form, as in make test-all.
func IsLong() bool { return os.Getenv("HANGAR_LONG") != "" }

// Long skips a test that belongs to make test-all, unless HANGAR_LONG is set.
func Long(t testing.TB) {
	t.Helper()
	if !IsLong() {
		t.Skip("long form: run make test-all, or set HANGAR_LONG=1")
	}
}

// Size chooses the size of a test's workload for the short or the long form.
func Size[T any](short, long T) T {
	if IsLong() {
		return long
	}
	return short
}
