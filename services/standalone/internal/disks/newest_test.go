package disks

import (
	"crypto/sha256"
	"fmt"
	"os"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestCorruptLastSectionLosesAgainstAnIntactDisk(t *testing.T) {
	section := func(revision int, summed string) string {
		return fmt.Sprintf(`{"format":1,"revision":%d,"records":0,"sha256":"%x"}`+"\n", revision, sha256.Sum256([]byte(summed)))
	}
	intact, corrupt := section(1, "")+section(2, ""), section(1, "")+section(2, "other")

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
