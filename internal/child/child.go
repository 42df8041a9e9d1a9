// Package child hides the differences between operating systems in the handling of child processes:
// process groups, signals, and ending a child together with its parent.
//
// Linux sends the parent death signal when the thread that started the child exits. A caller of
// EndWithParent must therefore start the child, and wait for the child, on a locked thread.
package child

import (
	"os/exec"
	"syscall"
)

// attributes returns cmd.SysProcAttr, and creates it if necessary.
func attributes(cmd *exec.Cmd) *syscall.SysProcAttr {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = new(syscall.SysProcAttr)
	}
	return cmd.SysProcAttr
}
