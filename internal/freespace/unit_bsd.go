//go:build unix && !linux

package freespace

import "syscall"

// unit returns the size of the blocks that statfs counts.
func unit(st *syscall.Statfs_t) int64 { return int64(st.Bsize) }
