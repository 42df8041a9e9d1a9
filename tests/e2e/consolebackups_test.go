package e2e

import (
	"os"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

func TestConsoleStartsABackup(t *testing.T) {
	t.Parallel()
	disk, declared := t.TempDir(), t.TempDir()
	s := harness.Start(t)
	s.Hangar("backup", declared, "--new", "--expect-every", "1d")
	s.Stop()
	s.Env = append(s.Env, "HANGAR_TEST_CLOCK_OFFSET=50h", "HANGAR_BACKUP_DESTINATIONS=usb: {to: '"+disk+"'}")
	s.Restart()
	s.Process.AwaitReady()
	s.Hangar("backup", "usb")

	p := openConsole(t, s)
	p.shows("usb: The last backup completed")
	p.shows("Warning: the last backup to " + declared + " was on")
	p.tab.CheckLayout("backup-destinations")

	require.NoError(t, os.RemoveAll(disk))
	p.press("Back up now")
	p.shows("usb: The last backup failed")
}
