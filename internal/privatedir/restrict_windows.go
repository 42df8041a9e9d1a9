package privatedir

import (
	"fmt"
	"regexp"
	"strings"

	"golang.org/x/sys/windows"
)

// restrict replaces the permissions that a directory inherits, which outside a user's profile usually let
// all users read, with access for this user, its owner, the system and administrators. Permissions that were
// set on the directory itself stay, and so does a directory that inherits none.
func restrict(dir string) error {
	if err := checkVolume(dir); err != nil {
		return err
	}
	current, err := windows.GetNamedSecurityInfo(dir, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err != nil {
		return fmt.Errorf("read the permissions of %s: %w", dir, err)
	}
	explicit, inherits := explicitEntries(current.String())
	if !inherits {
		return nil
	}

	if err := protect(dir, explicit); err != nil {
		return fmt.Errorf("other users may be able to read the keys and objects in %s, and its permissions cannot be changed: %w. "+
			"Disable inheritance in its security settings, or start Hangar once as its owner", dir, err)
	}
	return nil
}

// accessEntry matches an entry of an access control list in SDDL, and captures its flags.
var accessEntry = regexp.MustCompile(`\([A-Z]+;([A-Z]*);[^)]*\)`)

// explicitEntries returns the entries of a security descriptor that are not inherited.
func explicitEntries(sddl string) (explicit string, inherits bool) {
	for _, entry := range accessEntry.FindAllStringSubmatch(sddl, -1) {
		if strings.Contains(entry[1], "ID") {
			inherits = true
		} else {
			explicit += entry[0]
		}
	}
	return explicit, inherits
}

// protect sets the directory's list, which Windows passes on to the files that it already has.
func protect(dir, explicit string) error {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return err
	}
	sddl := "D:P" + explicit
	for _, account := range []string{user.User.Sid.String(), "OW", "SY", "BA"} {
		sddl += "(A;OICI;FA;;;" + account + ")"
	}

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

// checkVolume refuses a file system without access control lists.
func checkVolume(dir string) error {
	path, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return err
	}
	var root [windows.MAX_LONG_PATH]uint16
	var flags uint32
	err = windows.GetVolumePathName(path, &root[0], uint32(len(root)))
	if err == nil {
		err = windows.GetVolumeInformation(&root[0], nil, 0, nil, nil, &flags, nil, 0)
	}
	if err != nil {
		return fmt.Errorf("find the file system of %s: %w", dir, err)
	}
	if flags&windows.FILE_PERSISTENT_ACLS == 0 {
		return fmt.Errorf("every user of this machine could read the keys and objects in %s, because its file system "+
			"stores no permissions: move the directory to NTFS", dir)
	}
	return nil
}
