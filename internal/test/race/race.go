// Package race tells tests whether they run with the race detector.
package race

import (
	"runtime/debug"
	"slices"
	"sync"
)

// Enabled reports whether the running binary was built with -race.
var Enabled = sync.OnceValue(func() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
})
