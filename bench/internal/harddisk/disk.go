package harddisk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// ServeFlag is the flag with which New starts the running binary again. The binary must pass the
// flag's value to Serve. A process that served its own file system could deadlock when it exits.
const ServeFlag = "serve-disk"

const imageName = "image"

// Disk is a simulated disk with a mounted file system.
type Disk struct {
	Dir    string
	device string
}

// New creates dir and mounts an empty disk of 8 GiB on it.
func New(dir string) (*Disk, error) {
	d := &Disk{Dir: dir}
	if err := d.attach(); err != nil {
		return nil, fmt.Errorf("a simulated hard disk needs root, /dev/fuse and loop devices: %w", err)
	}

	// These are Linux's long-standing defaults for a SATA disk. The device is not marked as rotational,
	// because recent kernels would then raise its read-ahead, and results would depend on the kernel.
	err := errors.Join(
		os.WriteFile(d.sysfs("queue/scheduler"), []byte("mq-deadline"), 0),
		os.WriteFile(d.sysfs("queue/read_ahead_kb"), []byte("128"), 0),
		run("mkfs.ext4", "-q", "-N", "65536", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=1", d.device))
	if err == nil {
		err = run("mount", d.device, dir)
	}
	if err != nil {
		return nil, errors.Join(err, d.detach())
	}
	return d, nil
}

// attach starts the FUSE process, and attaches a loop device to its image.
func (d *Disk) attach() error {
	if err := os.Mkdir(d.Dir, 0o755); err != nil {
		return err
	}

	server := exec.Command("/proc/self/exe", "-"+ServeFlag, d.Dir)
	server.Stderr = os.Stderr
	mounted, err := server.StdoutPipe()
	if err != nil {
		return err
	}
	if err := server.Start(); err != nil {
		return err
	}
	if _, err = io.ReadAll(mounted); err == nil {
		d.device, err = output("losetup", "--find", "--show", "--direct-io=on", filepath.Join(d.Dir, imageName))
	}
	go func() { _ = server.Wait() }()            // it prints its own errors
	return errors.Join(err, d.unmount("--lazy")) // the loop device keeps the image open
}

func (d *Disk) detach() error {
	return run("losetup", "--detach", d.device)
}

// unmount also replaces the mount point. That removes the copies of the mount in namespaces that
// were created meanwhile, which would keep the file system and its caches alive.
func (d *Disk) unmount(flags ...string) error {
	if err := run("umount", append(flags, d.Dir)...); err != nil {
		return err
	}
	return errors.Join(os.Remove(d.Dir), os.Mkdir(d.Dir, 0o755))
}

// Close unmounts the disk. Its FUSE process exits when the last file on it is closed.
func (d *Disk) Close() error {
	return errors.Join(d.unmount("--lazy"), d.detach())
}

// Remount drops the disk's data, directories and inodes from the kernel's caches.
func (d *Disk) Remount() error {
	if err := d.unmount(); err != nil {
		return err
	}
	return run("mount", d.device, d.Dir)
}

// Requests returns the kernel's counts of the reads and cache flushes of all disks.
func Requests(disks []*Disk) (reads, flushes int64, err error) {
	for _, d := range disks {
		stat, err := os.ReadFile(d.sysfs("stat"))
		if err != nil {
			return 0, 0, err
		}
		var fields [16]int64 // see the kernel's Documentation/block/stat.rst
		line := strings.NewReader(string(stat))
		for i := range fields {
			if _, err := fmt.Fscan(line, &fields[i]); err != nil {
				return 0, 0, fmt.Errorf("%s: %w", d.sysfs("stat"), err)
			}
		}
		reads, flushes = reads+fields[0], flushes+fields[15]
	}
	return reads, flushes, nil
}

func (d *Disk) sysfs(name string) string {
	return filepath.Join("/sys/block", filepath.Base(d.device), name)
}

func run(name string, args ...string) error {
	_, err := output(name, args...)
	return err
}

func output(name string, args ...string) (string, error) {
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", name, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}
