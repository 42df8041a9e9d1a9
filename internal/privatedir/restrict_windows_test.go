package privatedir

import (
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/windows"

	"hangar.example/hangar.git/internal/test/require"
)

func TestOnlyInheritedGrantsToAllUsersAreDropped(t *testing.T) {
	const backup, inheritedBackup = "(A;OICI;0x1200a9;;;BO)", "(A;OICIID;0x1200a9;;;BO)"
	for name, c := range map[string]struct {
		sddl, kept string
		open       bool
	}{
		`a directory in C:\`: {
			"D:AI" + backup + "(A;OICIID;FA;;;BA)(A;OICIID;0x1200a9;;;BU)(A;OICIIOID;SDGXGWGR;;;AU)", backup + "(A;OICI;FA;;;BA)", true,
		},
		"its subdirectory afterwards": {"D:AI" + inheritedBackup + "(A;OICIID;FA;;;BA)", backup + "(A;OICI;FA;;;BA)", false},
		"opened on purpose":           {"D:P(A;OICI;FR;;;BU)", "(A;OICI;FR;;;BU)", false},
	} {
		if kept, open := withoutAllUsers(c.sddl); kept != c.kept || open != c.open {
			t.Errorf("%s: got %q and %t, want %q and %t", name, kept, open, c.kept, c.open)
		}
	}
}

func TestProtectedDirectoryIsClosedToOtherUsers(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	require.NoError(t, Make(dir))
	require.NoError(t, protect(dir, ""))

	sddl := require.Value(windows.GetNamedSecurityInfo(dir, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION))(t).String()
	for _, group := range []string{";BU)", ";AU)", ";WD)"} { // users, authenticated users, everyone
		if strings.Contains(sddl, group) {
			t.Errorf("the permissions %s still name %s", sddl, group)
		}
	}
	require.NoError(t, Make(dir))
}
