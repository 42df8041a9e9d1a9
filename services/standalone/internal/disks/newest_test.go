package disks

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

// twoExports returns an export of two sections, and a copy whose last section is corrupt.
func twoExports() (intact, corrupt string) {
	section := func(revision int, summed string) string {
		return fmt.Sprintf(`{"format":1,"revision":%d,"records":0,"sha256":"%x"}`+"\n", revision, sha256.Sum256([]byte(summed)))
	}
	return section(1, "") + section(2, ""), section(1, "") + section(2, "other")
}

func TestCorruptLastSectionLosesAgainstAnIntactDisk(t *testing.T) {
	intact, corrupt := twoExports()
	for name, restore := range map[string]func() error{
		"start":   func() error { _, err := open(Options{Dir: "data"}, "a,b,c"); return err },
		"recover": func() error { _, err := RestoreDataDir("data", []string{"a", "b", "c"}); return err },
	} {
		t.Run(name, func(t *testing.T) {
			inTempDir(t)
			require.Value(open(Options{Dir: "data"}, "a,b,c"))(t)
			require.NoError(t, os.WriteFile("data/control.export", []byte(intact), 0o600))
			require.Value(open(Options{Dir: "data"}, "a,b,c"))(t)

			require.NoError(t, os.WriteFile("a/control.export", []byte(corrupt), 0o600))
			require.NoError(t, os.RemoveAll("data"))
			require.NoError(t, restore())
			if got := require.Value(os.ReadFile("data/control.export"))(t); string(got) != intact {
				t.Errorf("the restored export is:\n%s", got)
			}
		})
	}
}

func TestRestoreOverACorruptLastSectionIsReported(t *testing.T) {
	intact, corrupt := twoExports()
	inTempDir(t)
	require.Value(open(Options{Dir: "data"}, "a,b,c"))(t)
	require.NoError(t, os.WriteFile("data/control.export", []byte(intact), 0o600))
	require.Value(open(Options{Dir: "data"}, "a,b,c"))(t)

	require.NoError(t, os.WriteFile("data/control.export", []byte(corrupt), 0o600))
	notices := strings.Join(require.Value(open(Options{Dir: "data"}, "a,b,c"))(t).Notices, "\n")
	if !strings.Contains(notices, "control.export is incomplete or corrupt") {
		t.Errorf("got the notices %q, want one that names the corrupt export", notices)
	}
}
