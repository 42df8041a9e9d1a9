// Package tmpfs mounts small file systems in memory, for tests of full disks. Mounting needs Linux
// and root.
package tmpfs
