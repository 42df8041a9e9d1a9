//go:build !linux && !freebsd

package child

import "os/exec"

// EndWithParent does nothing on this system, which has no parent death signal.
func EndWithParent(*exec.Cmd) {}
