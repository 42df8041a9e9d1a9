package miniousers

import "hangar.example/hangar.git/services/standalone/internal/importer/diskstore"

// FromDrives reads the identities on MinIO's drives.
func FromDrives(drives *diskstore.Store, rootUser, rootPassword string) (*Identities, error) {
	files, err := drives.IAM(rootUser + ":" + rootPassword)
	if err != nil {
		return nil, err
	}
	return FromFiles(files)
}
