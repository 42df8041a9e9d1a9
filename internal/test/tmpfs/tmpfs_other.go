//go:build !linux

package tmpfs

import "errors"

var errNeedsLinux = errors.New("tmpfs needs Linux")

// Mount fails on this system.
func Mount(_, _ string) error { return errNeedsLinux }

// Resize fails on this system.
func Resize(_, _ string) error { return errNeedsLinux }

// Unmount fails on this system.
func Unmount(string) error { return errNeedsLinux }
