package privatedir

import (
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/windows"

	"hangar.example/hangar.git/internal/test/require"
)

func TestOnlyInheritedEntriesAreDropped(t *testing.T) {
	const backup = "(A;OICI;0x1200a9;;;BO)"
	// The inherited entries are the defaults of a directory in C:\.
	explicit, inherits := explicitEntries("D:AI" + backup + "(A;OICIID;FA;;;BA)(A;OICIID;0x1200a9;;;BU)(A;OICIIOID;SDGXGWGR;;;AU)")
	if explicit != backup || !inherits {
		t.Errorf("got %q and %t, want %q and true", explicit, inherits, backup)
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
