//go:build unix && !linux

package osfile

import (
	"fmt"
	"os"
	"syscall"
)

// Identity returns a text that a file keeps when it is renamed or mounted elsewhere, and that a copy made
// file by file does not have. Here it is the inode number, because copies can keep the birth time.
func Identity(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	return fmt.Sprint("inode ", info.Sys().(*syscall.Stat_t).Ino), nil
}
