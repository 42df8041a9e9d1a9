package load

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// cpu reads the CPU clock of a process. The ticks in /proc are too coarse for an idle one.
func cpu(pid int) (time.Duration, error) {
	clock := ^int32(pid)<<3 | 2 // as clock_getcpuclockid(3) computes it
	var used unix.Timespec
	if err := unix.ClockGettime(clock, &used); err != nil {
		return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
	}
	return time.Duration(used.Nano()), nil
}
