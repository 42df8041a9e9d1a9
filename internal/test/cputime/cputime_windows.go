package cputime

import (
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

var kernel32 = windows.NewLazySystemDLL("kernel32.dll")

// Process returns the CPU time that this process has used, in user and kernel mode.
func Process() time.Duration { return read("GetProcessTimes", windows.CurrentProcess()) }

// Thread returns the CPU time that the calling thread has used. The caller must have locked its
// goroutine to the thread.
func Thread() time.Duration { return read("GetThreadTimes", windows.CurrentThread()) }

func read(function string, handle windows.Handle) time.Duration {
	var created, exited, kernel, user int64 // each a FILETIME, in units of 100 ns
	ok, _, err := kernel32.NewProc(function).Call(uintptr(handle), uintptr(unsafe.Pointer(&created)),
		uintptr(unsafe.Pointer(&exited)), uintptr(unsafe.Pointer(&kernel)), uintptr(unsafe.Pointer(&user)))
	if ok == 0 {
		panic(err) // a process may always query itself
	}
	return time.Duration(kernel+user) * 100
}
