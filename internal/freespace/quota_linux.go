package freespace

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// quotasOf returns a function to read each quota that applies to a directory. The quotas of the
// process's user and group, and of the Btrfs subvolume, are checked.
func quotasOf(dir string) (all []func() (quotaSpace, error)) {
	readers := []func() (quotaSpace, error){
		func() (quotaSpace, error) { return ownerQuotaSpace(dir, userQuota, os.Getuid()) },
		func() (quotaSpace, error) { return ownerQuotaSpace(dir, groupQuota, os.Getgid()) },
	}
	if group, err := quotaGroup(dir); err == nil {
		readers = append(readers, func() (quotaSpace, error) { return qgroupSpace(group) })
	}
	for _, read := range readers {
		if r, err := read(); err == nil && r != unlimited {
			all = append(all, read)
		}
	}
	return all
}

// Constants from linux/btrfs.h and linux/quota.h.
const (
	btrfsLookup        = 0xd0009412 // BTRFS_IOC_INO_LOOKUP
	btrfsInfo          = 0x8400941f // BTRFS_IOC_FS_INFO
	btrfsFirst         = 256        // inode number of a subvolume's root directory
	btrfsMaxReferenced = 1          // limit_flags bit: max_referenced is enforced
	getQuota           = 0x800007   // Q_GETQUOTA
	userQuota          = 0
	groupQuota         = 1
)

// quotaGroup returns the sysfs directory of the Btrfs quota group (qgroup) for the subvolume that
// holds dir.
func quotaGroup(dir string) (string, error) {
	f, err := os.Open(dir)
	if err != nil {
		return "", err
	}
	defer f.Close()

	var lookup struct {
		tree, object uint64
		_            [4080]byte
	}
	lookup.object = btrfsFirst
	var info struct {
		_    [16]byte
		uuid [16]byte
		_    [992]byte
	}

	for request, result := range map[uintptr]unsafe.Pointer{btrfsLookup: unsafe.Pointer(&lookup), btrfsInfo: unsafe.Pointer(&info)} {
		if _, _, failed := unix.Syscall(unix.SYS_IOCTL, f.Fd(), request, uintptr(result)); failed != 0 {
			return "", failed // not Btrfs
		}
	}
	id := info.uuid
	return fmt.Sprintf("/sys/fs/btrfs/%x-%x-%x-%x-%x/qgroups/0_%d", id[:4], id[4:6], id[6:8], id[8:10], id[10:], lookup.tree), nil
}

// qgroupSpace reads the space of a qgroup from sysfs. Space that is reserved for pending writes
// counts as used.
func qgroupSpace(folder string) (quotaSpace, error) {
	read := func(name string) (n int64, err error) {
		b, err := os.ReadFile(filepath.Join(folder, name))
		if err == nil {
			n, err = strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64)
		}
		return n, err
	}

	flags, err := read("limit_flags")
	if err != nil || flags&btrfsMaxReferenced == 0 {
		return unlimited, err
	}

	size, err := read("max_referenced")
	free := size
	for _, name := range []string{"referenced", "rsv_data", "rsv_meta_pertrans", "rsv_meta_prealloc"} {
		n, missing := read(name)
		free = free - n
		err = errors.Join(err, missing)
	}
	return quotaSpace{max(free, 0), size}, err
}

// ownerQuotaSpace reads the space under a user or group quota. No limit is reported for root, which
// may exceed quotas.
func ownerQuotaSpace(dir string, kind, id int) (quotaSpace, error) {
	if os.Geteuid() == 0 {
		return unlimited, nil
	}

	f, err := os.Open(dir)
	if err != nil {
		return unlimited, err
	}
	defer f.Close()

	var q struct {
		hardKiB, softKiB, bytes uint64
		_                       [5]uint64
		_                       uint64 // dqb_valid
	}

	_, _, failed := unix.Syscall6(unix.SYS_QUOTACTL_FD, f.Fd(), getQuota<<8|uintptr(kind), uintptr(id), uintptr(unsafe.Pointer(&q)), 0, 0)
	if failed != 0 {
		return unlimited, failed // quotas are off, or the kernel lacks quotactl_fd
	}

	limit := cmp.Or(q.hardKiB, q.softKiB)
	if limit == 0 {
		return unlimited, nil
	}
	size := int64(limit) << 10
	return quotaSpace{max(size-int64(q.bytes), 0), size}, nil
}
