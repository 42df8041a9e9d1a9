// Package blockdev resolves a path to the physical devices that store it: through bind mounts,
// partitions, NVMe namespaces, LVM, encryption, software RAID and Btrfs. It reads only /proc and /sys,
// so it also works in an unprivileged container. A virtual disk or a loop device counts as a physical
// device.
package blockdev

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// Backing describes the storage below a path. Its names are unique only within one machine.
type Backing struct {
	// Pool names the Btrfs file system or the ZFS pool, whose subvolumes each have a device number
	// of their own but share their space. It is empty for other file systems.
	Pool string
	// Devices are the sorted kernel names of the disks, such as "sda". They are unknown for ZFS,
	// network and FUSE file systems, and on other systems than Linux.
	Devices []string
}

// Resolve returns as much as is known about the storage of a directory.
func Resolve(dir string) Backing {
	if runtime.GOOS != "linux" {
		return Backing{}
	}

	f, err := os.Open(dir)
	if err != nil {
		return Backing{}
	}
	defer f.Close()

	// Unlike a comparison of paths, the mount id is right for symbolic links and covered mounts.
	_, id, _ := strings.Cut(read(fmt.Sprint("/proc/self/fdinfo/", f.Fd())), "mnt_id:\t")
	id, _, _ = strings.Cut(id, "\n")
	for line := range strings.Lines(read("/proc/self/mountinfo")) {
		if strings.HasPrefix(line, id+" ") {
			return resolveMount("/sys", line)
		}
	}
	return Backing{}
}

// resolveMount resolves a line of mountinfo: "ID PARENT MAJOR:MINOR … - TYPE SOURCE OPTIONS".
func resolveMount(sys, line string) Backing {
	head, tail, _ := strings.Cut(line, " - ")
	mount := strings.Fields(head)
	super := strings.Fields(tail)
	if len(mount) < 3 || len(super) < 2 {
		return Backing{}
	}

	switch super[0] {
	case "zfs":
		pool, _, _ := strings.Cut(super[1], "/")
		return Backing{Pool: "zfs-" + pool}
	case "btrfs":
		return Backing{Pool: "btrfs-" + mount[2], Devices: disks(btrfsMembers(sys, filepath.Base(super[1]))...)}
	default:
		return Backing{Devices: disks(filepath.Join(sys, "dev/block", mount[2]))}
	}
}

// btrfsMembers returns the sysfs directories of all devices of the file system that has the named one.
func btrfsMembers(sys, name string) []string {
	for _, fileSystem := range list(filepath.Join(sys, "fs/btrfs")) {
		members := list(filepath.Join(fileSystem, "devices"))
		for _, member := range members {
			if filepath.Base(member) == name || read(filepath.Join(member, "dm/name")) == name {
				return members
			}
		}
	}
	return nil
}

// disks returns the whole disks below the given sysfs directories of block devices.
func disks(devices ...string) []string {
	var names []string
	for _, device := range devices {
		dir, err := filepath.EvalSymlinks(device)
		if err != nil {
			return nil
		}
		if read(filepath.Join(dir, "partition")) != "" {
			dir = filepath.Dir(dir)
		}

		if lower := list(filepath.Join(dir, "slaves")); len(lower) > 0 {
			names = append(names, disks(lower...)...)
		} else {
			names = append(names, driveName(filepath.Base(dir)))
		}
	}

	slices.Sort(names)
	return slices.Compact(names)
}

// driveName maps an NVMe namespace to its drive, as "nvme0n2" to "nvme0". Other disks keep their names.
func driveName(disk string) string {
	var drive, namespace int
	if _, err := fmt.Sscanf(disk, "nvme%dn%d", &drive, &namespace); err != nil {
		return disk
	}
	return fmt.Sprint("nvme", drive)
}

// read returns the content of a kernel attribute, or "" if there is no such attribute.
func read(path string) string {
	content, err := os.ReadFile(path)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(content))
}

// list returns the paths in a directory, or nil if there is no such directory.
func list(dir string) []string {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil
	}

	var paths []string
	for _, entry := range entries {
		paths = append(paths, filepath.Join(dir, entry.Name()))
	}
	return paths
}
