//go:build !linux

package freespace

// quotasOf finds no quotas on this system.
func quotasOf(string) []func() (quotaSpace, error) { return nil }
