package datadir

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// AdminTokenFile holds the admin token in the secrets directory of a cluster of separate processes.
const AdminTokenFile = "admin/admin.token"

// RotateAdminToken stores a new admin token in the data directory of a server, or in the secrets
// directory of a cluster. Processes read it at their next start. An interrupted call can be repeated.
func RotateAdminToken(dir string) error {
	a, err := ReadAccess(dir)
	if err != nil {
		return err
	}
	if a.Guest {
		return errors.New("this machine has no Admin API, and so no admin token: run the command with the secrets directory of the cluster")
	}

	if _, err := os.Stat(filepath.Join(dir, ClusterFile)); err == nil {
		return errors.New("this is a cluster of hangar dev: start it with a new token in HANGAR_ADMIN_TOKEN")
	}

	if a.ReplacedAdminToken == "" { // otherwise the server has not used the stored token yet
		a.ReplacedAdminToken = hashToken(a.AdminToken)
	}
	a.AdminToken = catalog.NewSecret()

	err = rewriteAsOwner(filepath.Join(dir, AdminTokenFile), []byte(a.AdminToken))
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a server has no such file
		return err
	}

	encoded, err := json.MarshalIndent(a, "", "  ")
	if err != nil {
		return err
	}
	return rewriteAsOwner(filepath.Join(dir, AccessFile), encoded)
}

// CheckAdminToken returns an error for the token that RotateAdminToken has replaced.
func (a Access) CheckAdminToken(token string) error {
	if a.ReplacedAdminToken == hashToken(token) {
		return errors.New("HANGAR_ADMIN_TOKEN is the token that hangar admin-token rotate has replaced: unset it, or set it to the adminToken in " + AccessFile)
	}
	return nil
}

func hashToken(token string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(token))) }

// rewriteAsOwner atomically replaces an existing file with the text and a newline, and keeps its owner.
func rewriteAsOwner(path string, text []byte) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}

	f, err := atomicfile.Create(path)
	if err != nil {
		return err
	}
	defer f.Discard()

	if _, err := f.Write(append(text, '\n')); err != nil {
		return err
	}
	if uid, gid, _ := osfile.Owner(info); os.Geteuid() == 0 {
		if err := f.Chown(uid, gid); err != nil {
			return err
		}
	}
	return f.Commit()
}
