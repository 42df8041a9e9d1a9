//go:build !linux

package harddisk

import "errors"

// Serve fails, because the simulation needs Linux.
func Serve(string) error { return errors.New("a simulated hard disk needs Linux") }
