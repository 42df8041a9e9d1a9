package harness

import (
	"debug/buildinfo"
	"runtime/debug"
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

// RaceDetector reports whether the servers were built with the race detector, as by make race-faults.
// Their memory and CPU time then say nothing about a release.
func RaceDetector(t testing.TB) bool {
	t.Helper()
	info := require.Value(buildinfo.ReadFile(Bin(t, "hangar")))(t)
	return slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}
