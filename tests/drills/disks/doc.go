// Package disks tests a server with several disks while they fail, move and are replaced.
package disks
