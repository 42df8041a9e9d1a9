package privatedir

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/windows"
)

// restrict drops the permissions that a directory inherits for all users, as it does outside a user's
// profile. All other permissions stay. Its subdirectories then inherit none for all users, and need no change.
func restrict(dir string) error {
	if remote, err := checkVolume(dir); err != nil || remote {
		return err
	}
	current, err := windows.GetNamedSecurityInfo(dir, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err != nil {
		return fmt.Errorf("read the permissions of %s: %w", dir, err)
	}
	kept, open := withoutAllUsers(current.String())
	if !open {
		return nil
	}

	if err := protect(dir, kept); err != nil {
		return fmt.Errorf("other users may be able to read the keys and objects in %s, and its permissions cannot be changed: %w. "+
			"Disable inheritance in its security settings, or start Hangar once as its owner", dir, err)
	}
	return nil
}

// accessEntry matches an entry of an access control list in SDDL. It captures the type, the flags, the rights
// with the object types, and the account.
var accessEntry = regexp.MustCompile(`\(([A-Z]+);([A-Z]*);([^;]*;[^;]*;[^;]*);([^;)]*)\)`)

// allUsers are the groups Everyone, Users, Authenticated Users, Interactive, Network, Anonymous, Guests and
// Domain Users.
var allUsers = []string{"WD", "BU", "AU", "IU", "NU", "AN", "BG", "DU"}

// withoutAllUsers returns the entries of a security descriptor as explicit ones, except inherited grants to
// allUsers. open reports whether there were any.
func withoutAllUsers(sddl string) (kept string, open bool) {
	for _, entry := range accessEntry.FindAllStringSubmatch(sddl, -1) {
		kind, flags, rights, account := entry[1], entry[2], entry[3], entry[4]
		if kind == "A" && strings.Contains(flags, "ID") && slices.Contains(allUsers, account) {
			open = true
			continue
		}
		kept += fmt.Sprintf("(%s;%s;%s;%s)", kind, strings.Replace(flags, "ID", "", 1), rights, account)
	}
	return kept, open
}

// protect ends the directory's inheritance, and gives it the entries and full access for this user and
// the owner. Windows passes that on to the files that it already has.
func protect(dir, entries string) error {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return err
	}
	sddl := "D:P" + entries + "(A;OICI;FA;;;" + user.User.Sid.String() + ")(A;OICI;FA;;;OW)"
	descriptor, err := windows.SecurityDescriptorFromString(sddl)
	if err != nil {
		return err
	}
	list, _, err := descriptor.DACL()
	if err != nil {
		return err
	}
	return windows.SetNamedSecurityInfo(dir, windows.SE_FILE_OBJECT,
		windows.DACL_SECURITY_INFORMATION|windows.PROTECTED_DACL_SECURITY_INFORMATION, nil, nil, list, nil)
}

// checkVolume refuses a local file system without access control lists. On a network share, the host
// decides about access.
func checkVolume(dir string) (remote bool, err error) {
	path, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return false, err
	}
	var root [windows.MAX_LONG_PATH]uint16
	if err := windows.GetVolumePathName(path, &root[0], uint32(len(root))); err != nil {
		return false, fmt.Errorf("find the volume of %s: %w", dir, err)
	}
	if windows.GetDriveType(&root[0]) == windows.DRIVE_REMOTE {
		return true, nil
	}

	var flags uint32
	if err := windows.GetVolumeInformation(&root[0], nil, 0, nil, nil, &flags, nil, 0); err != nil {
		return false, fmt.Errorf("find the file system of %s: %w", dir, err)
	}
	if flags&windows.FILE_PERSISTENT_ACLS == 0 {
		return false, fmt.Errorf("every user of this machine could read the keys and objects in %s, because its file system "+
			"stores no permissions: move the directory to NTFS", dir)
	}
	return false, nil
}
