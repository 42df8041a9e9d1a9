package lifecycle

import (
	"regexp"
	"runtime/debug"
	"strings"
)

// Release is the version of this source tree, and is stated nowhere else:
// deploy/packages/describe.sh reads this line for binaries, packages, images and the chart.
const Release = "1.4.0"

// pseudoVersion matches the end of a Go pseudo-version, and captures the start of its commit hash.
var pseudoVersion = regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{8})[0-9a-f]{4}$`)

// Version returns the version of the running binary. The argument is the version that the linker
// has set, or "dev" after a plain go build or go install.
//
// Only a build of a tagged commit reports the bare release number. Other builds append their commit
// hash if known, because admin processes compare versions to detect nodes that run a different build.
func Version(linked string) string {
	if linked != "dev" {
		return linked
	}
	module := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		module = info.Main.Version
	}
	return fromModuleVersion(module)
}

// fromModuleVersion converts the version that Go has recorded for the main module.
func fromModuleVersion(module string) string {
	module, dirty := strings.CutSuffix(module, "+dirty")
	version := Release + "-dev"
	if commit := pseudoVersion.FindStringSubmatch(module); commit != nil {
		version += "-g" + commit[1]
	} else if tag, ok := strings.CutPrefix(module, "v"); ok {
		version = tag
	}
	if dirty {
		version += "-dirty"
	}
	return version
}
