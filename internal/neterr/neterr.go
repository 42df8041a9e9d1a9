// Package neterr classifies socket errors on every operating system. On Windows, constants such as
// syscall.EADDRINUSE compile, but match no error that a socket returns.
package neterr

import "errors"

// IsAddrInUse reports whether a listener failed because its port is taken.
func IsAddrInUse(err error) bool { return errors.Is(err, addrInUse) }

// IsConnRefused reports whether a connection failed because nothing listens on the port.
func IsConnRefused(err error) bool { return errors.Is(err, connRefused) }
