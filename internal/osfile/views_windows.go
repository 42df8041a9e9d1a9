package osfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"unsafe"

	"golang.org/x/sys/windows"
)

const memMapped = 0x40000 // MEM_MAPPED: the region is a view of a file

var getMappedFileName = windows.NewLazySystemDLL("kernel32.dll").NewProc("K32GetMappedFileNameW")

// flushViews writes out this process's writable memory mappings of a file, and returns their
// number. FlushFileBuffers alone does not cover pages that were modified through a mapping.
//
// Mappings are matched by the file's base name, because Windows reports the paths of mappings in a
// different form. Flushing a file of the same name in another directory is harmless.
func flushViews(path string) (flushed int, err error) {
	name := make([]uint16, windows.MAX_LONG_PATH)
	var region windows.MemoryBasicInformation
	for address := uintptr(0); ; address = region.BaseAddress + region.RegionSize {
		err := windows.VirtualQuery(address, &region, unsafe.Sizeof(region))
		if errors.Is(err, windows.ERROR_INVALID_PARAMETER) {
			return flushed, nil // the end of the address space
		}
		if err != nil {
			return flushed, os.NewSyscallError("VirtualQuery", err)
		}
		if region.Type != memMapped || region.Protect != windows.PAGE_READWRITE || !mapsFile(region.BaseAddress, path, name) {
			continue
		}

		// After a concurrent unmap the modified pages are in the file's cache, which the caller flushes.
		if err := windows.FlushViewOfFile(region.BaseAddress, 0); err != nil && mapsFile(region.BaseAddress, path, name) {
			return flushed, os.NewSyscallError("FlushViewOfFile", err)
		}
		flushed++
	}
}

// mapsFile reports whether the memory mapping at the given address belongs to a file with the same
// base name as path.
func mapsFile(address uintptr, path string, buf []uint16) bool {
	n, _, _ := getMappedFileName.Call(uintptr(windows.CurrentProcess()), address, uintptr(unsafe.Pointer(&buf[0])), uintptr(len(buf)))
	// n is 0 for shared memory without a file, and for a mapping that has been removed.
	return n > 0 && strings.EqualFold(filepath.Base(windows.UTF16ToString(buf[:n])), filepath.Base(path))
}
