package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// cpuPeriod is short, so that a throttled process resembles a slow machine and not one that hangs.
const cpuPeriod = 20 * time.Millisecond

// cpuCgroup returns the directory of a process's CPU controller, given its /proc/PID/cgroup.
func cpuCgroup(membership string) (dir string, v2 bool) {
	for line := range strings.Lines(membership) {
		_, line, _ = strings.Cut(strings.TrimSpace(line), ":")
		controllers, path, _ := strings.Cut(line, ":")
		if slices.Contains(strings.Split(controllers, ","), "cpu") {
			return "/sys/fs/cgroup/cpu" + path, false
		}
		if controllers == "" {
			dir = "/sys/fs/cgroup" + path
		}
	}
	return dir, true
}

// limitCPU limits a process to a share of one core, in a new cgroup below the benchmark's own. The
// function release moves the process back and removes that cgroup.
func limitCPU(pid int, share float64) (release func() error, err error) {
	membership, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}

	parent, v2 := cpuCgroup(string(membership))
	dir := filepath.Join(parent, fmt.Sprint("hangar-bench-", pid))
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}

	write := func(file string, values ...any) error {
		return os.WriteFile(filepath.Join(dir, file), fmt.Append(nil, values...), 0)
	}
	period := cpuPeriod.Microseconds()
	quota := int64(share * float64(period))
	if v2 { // a parent that has processes can pass its CPU controller only to threaded children
		err = errors.Join(write("cgroup.type", "threaded"), write("../cgroup.subtree_control", "+cpu"), write("cpu.max", quota, period))
	} else {
		err = errors.Join(write("cpu.cfs_period_us", period), write("cpu.cfs_quota_us", quota))
	}

	release = func() error { return errors.Join(write("../cgroup.procs", pid), os.Remove(dir)) }
	if err := errors.Join(err, write("cgroup.procs", pid)); err != nil {
		return nil, errors.Join(err, release())
	}
	return release, nil
}
