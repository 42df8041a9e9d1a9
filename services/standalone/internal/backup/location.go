package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/privatedir"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	nodedir "hangar.example/hangar.git/shared/disk/datadir"
)

// Locate returns the name under which a store records a destination: an absolute path, or an s3:// URL
// with its server. It does not access the destination.
func Locate(name string, env func(string) string) string {
	if !strings.HasPrefix(name, "s3://") {
		if absolute, err := filepath.Abs(name); err == nil {
			return absolute
		}
		return name
	}

	name = strings.TrimRight(name, "/") + "/"
	if u, err := url.Parse(s3Endpoint(env)); err == nil && u.Host != "" {
		return name + " at " + u.Host
	}
	return name
}

func s3Endpoint(env func(string) string) string {
	return cmp.Or(env("AWS_ENDPOINT_URL_S3"), env("AWS_ENDPOINT_URL"))
}

// directoryOf returns the absolute path of a repository, or "" if it is not a directory.
func directoryOf(p Repository) string {
	if location := p.Location(); filepath.IsAbs(location) {
		return location
	}
	return ""
}

// restrictPlaintext keeps other users out of the directory of an unencrypted backup, which has all secret keys.
func restrictPlaintext(p Repository) error {
	dir := directoryOf(p)
	if _, key := unwrap(p); key != "" || dir == "" {
		return nil
	}
	if err := privatedir.Restrict(dir); err != nil {
		return fmt.Errorf("%w; or encrypt the backups, with --key-file and a new directory", err)
	}
	return nil
}

// enclosingDataDir returns the data directory of a server or a node that contains dir, or "". A disk
// that is mounted below a data directory is not part of it, and the search ends at a directory that
// this user cannot inspect.
func enclosingDataDir(dir string) string {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return ""
	}

	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	}
	for {
		if has(datadir.AccessFile) && (has("meta") || has("nats")) || has("node-id") || has(nodedir.PartFile) {
			return dir
		}

		parent := filepath.Dir(dir)
		here, err := osfile.Stat(dir)
		above, parentErr := osfile.Stat(parent)
		if err != nil || parentErr != nil || parent == dir || here.Device != above.Device {
			return ""
		}
		dir = parent
	}
}

// explainOwner adds the remedy to an error that a directory or a file of another user has caused.
func explainOwner(dir string, err error) error {
	if dir == "" || os.Geteuid() <= 0 || !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return fmt.Errorf("%w; the directory must exist, and belong to the server's user. If it holds nothing but backups, run as root: chown -R %d:%d %s", err, os.Geteuid(), os.Getegid(), quoted(dir))
}

// explainSandbox adds the remedy to an error that the sandbox of the systemd unit may have caused.
func explainSandbox(dir string, err error) error {
	below := func(parents ...string) bool {
		return slices.ContainsFunc(parents, func(parent string) bool { return nodedir.Within(dir, parent) })
	}
	hidden := errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist)

	var settings string
	switch {
	case dir == "":
		return err
	case hidden && below("/home", "/root", "/run/user"):
		settings = "ProtectHome=tmpfs and BindPaths=-" + dir
	case hidden && below("/tmp", "/var/tmp") && os.Getenv("INVOCATION_ID") != "":
		settings = "BindPaths=-" + dir
	case osfile.IsReadOnlyDisk(err):
		settings = "ReadWritePaths=-" + dir
	default:
		return err
	}
	return fmt.Errorf("%w; if systemd's sandbox blocks the path, run systemctl edit hangar, add %s under [Service], and restart the service", err, settings)
}
