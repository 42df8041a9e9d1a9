//go:build unix

package child

import (
	"os"
	"os/exec"
	"syscall"
)

// Pause and Resume are the signals that suspend a process and continue it.
const (
	Pause  = syscall.SIGSTOP
	Resume = syscall.SIGCONT
)

// NewGroup makes cmd start in a new process group, which Ctrl-C in the terminal does not reach.
func NewGroup(cmd *exec.Cmd) { attributes(cmd).Setpgid = true }

// Terminate asks a process that was started with NewGroup to shut down.
func Terminate(p *os.Process) error { return p.Signal(syscall.SIGTERM) }

// Signal sends sig to a process, or to a process group if pid is negative.
func Signal(pid int, sig syscall.Signal) error { return syscall.Kill(pid, sig) }

// RunAs makes cmd start with another user and group id. The calling process must run as root.
func RunAs(cmd *exec.Cmd, uid, gid uint32) error {
	attributes(cmd).Credential = &syscall.Credential{Uid: uid, Gid: gid}
	return cmd.Start()
}
