//go:build unix

package freespace

import "syscall"

//nolint:unconvert // the types of the fields differ between systems
func statfs(dir string) (usage, error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		return usage{}, err
	}
	return usage{
		free:  max(int64(st.Bavail), 0) * unit(&st), // negative on FreeBSD once root uses the reserve
		size:  int64(st.Blocks) * unit(&st),
		files: uint64(st.Files), freeFiles: uint64(st.Ffree),
	}, nil
}
