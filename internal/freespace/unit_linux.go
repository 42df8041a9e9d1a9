package freespace

import "syscall"

// unit returns the size of the blocks that statfs counts, which is f_frsize. f_bsize is the
// preferred I/O size, and differs on some file systems, such as NFS.
func unit(st *syscall.Statfs_t) int64 {
	if st.Frsize > 0 {
		return int64(st.Frsize) //nolint:unconvert // 32 bits wide on some processors
	}
	return int64(st.Bsize) //nolint:unconvert // as above
}
