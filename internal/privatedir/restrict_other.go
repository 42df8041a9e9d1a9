//go:build !linux && !windows

package privatedir

func restrict(string) error { return nil }
