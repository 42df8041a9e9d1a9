package drills

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

// DiskProcesses finds the processes of a disk by their whole command line, which thus has no secret.
// It needs Linux.
func DiskProcesses(t testing.TB, path string) (pids []int) {
	for _, entry := range require.Value(os.ReadDir("/proc"))(t) {
		line, err := os.ReadFile(filepath.Join("/proc", entry.Name(), "cmdline"))
		if err == nil && string(line) == "hangar-disk\x00--child=hangar-disk\x00"+path+"\x00" {
			pids = append(pids, require.Value(strconv.Atoi(entry.Name()))(t))
		}
	}
	return pids
}
