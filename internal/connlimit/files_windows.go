package connlimit

// MaxOpenFiles returns how many handles this process may have open. The limit is fixed.
func MaxOpenFiles() uint64 { return 1 << 24 }
