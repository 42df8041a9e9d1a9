//go:build unix

package neterr

import "syscall"

const addrInUse, connRefused = syscall.EADDRINUSE, syscall.ECONNREFUSED
