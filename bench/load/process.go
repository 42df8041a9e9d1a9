package load

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// sum adds up what is measured of several processes.
func sum[N int64 | time.Duration](pids []int, of func(pid int) (N, error)) (all N, err error) {
	for _, pid := range pids {
		n, err := of(pid)
		if err != nil {
			return 0, err
		}
		all += n
	}
	return all, nil
}

// CPU is the CPU time that processes have used, user and system.
func CPU(pids ...int) (time.Duration, error) { return sum(pids, cpu) }

// PeakMemory is the largest resident size of each of some processes since
// ResetPeak, added up, in bytes.
func PeakMemory(pids ...int) (int64, error) {
	return sum(pids, func(pid int) (int64, error) { return memory(pid, "VmHWM:") })
}

// Memory is the resident size of processes, in bytes.
func Memory(pids ...int) (int64, error) {
	return sum(pids, func(pid int) (int64, error) { return memory(pid, "VmRSS:") })
}

// PrivateMemory is the part of Memory that is no page of a file, such as the program itself:
// the system can neither share that part nor drop it.
func PrivateMemory(pid int) (int64, error) { return memory(pid, "RssAnon:") }

func memory(pid int, field string) (int64, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(b)) {
		if v, ok := strings.CutPrefix(line, field); ok {
			kib, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(v), " kB"), 10, 64)
			return kib << 10, err
		}
	}
	return 0, fmt.Errorf("/proc/%d/status has no %s", pid, field)
}

// ResetPeak starts a new measure of PeakMemory.
func ResetPeak(pids ...int) error {
	for _, pid := range pids {
		if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0); err != nil {
			return err
		}
	}
	return nil
}
