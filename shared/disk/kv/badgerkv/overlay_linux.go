package badgerkv

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// overlay replaces a file's mapping with zeroed anonymous memory at the same address.
func overlay(mapped []byte) error {
	_, err := unix.MmapPtr(-1, 0, unsafe.Pointer(&mapped[0]), uintptr(len(mapped)), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_FIXED|unix.MAP_PRIVATE|unix.MAP_ANON)
	return err
}
