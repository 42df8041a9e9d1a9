package neterr

import "golang.org/x/sys/windows"

const addrInUse, connRefused = windows.WSAEADDRINUSE, windows.WSAECONNREFUSED
