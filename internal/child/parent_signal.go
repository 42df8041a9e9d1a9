//go:build linux || freebsd

package child

import (
	"os/exec"
	"syscall"
)

// EndWithParent makes the operating system kill cmd when this process exits.
func EndWithParent(cmd *exec.Cmd) { attributes(cmd).Pdeathsig = syscall.SIGKILL }
