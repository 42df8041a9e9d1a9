package child

import (
	"errors"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/windows"
)

// Pause and Resume do not exist on Windows. Sending either signal fails.
const Pause, Resume = syscall.Signal(-1), syscall.Signal(-2)

// NewGroup makes cmd start in a new process group, which Ctrl-C in the console does not reach.
func NewGroup(cmd *exec.Cmd) { attributes(cmd).CreationFlags |= windows.CREATE_NEW_PROCESS_GROUP }

// Terminate asks a process that was started with NewGroup to shut down, by sending Ctrl-Break. Go
// programs receive the Ctrl-Break event as os.Interrupt. Without a console, Ctrl-Break cannot be
// sent, so Terminate kills the process.
func Terminate(p *os.Process) error {
	if windows.GenerateConsoleCtrlEvent(windows.CTRL_BREAK_EVENT, uint32(p.Pid)) != nil {
		return p.Kill()
	}
	return nil
}

// Signal sends sig to a process. Windows supports only SIGKILL, and no process groups.
func Signal(pid int, sig syscall.Signal) error {
	p, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	return errors.Join(p.Signal(sig), p.Release())
}

// RunAs fails on Windows, which has no numeric user ids.
func RunAs(_ *exec.Cmd, _, _ uint32) error { return errors.ErrUnsupported }
