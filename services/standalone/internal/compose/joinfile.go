package compose

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/atomicfile"
)

const (
	joinFileName = "hangar-join.tar"
	// ownAddress stands in a join file for the address of the host that reads it.
	ownAddress = "own-address"
)

// initialOnly matches the settings that a join file gives only to a new host.
var initialOnly = regexp.MustCompile(`^(AWAIT_HANDOVER|HANGAR_[A-Z0-9]+_(BIND|PORT))$`)

// joinFile is a tar archive of the directory secrets. Its file hosts.env has the common settings.
type joinFile []joinEntry

type joinEntry struct {
	*tar.Header
	path    string // below secrets
	content []byte
}

func (f joinFile) text(path string) (string, bool) {
	i := slices.IndexFunc(f, func(e joinEntry) bool { return e.path == path })
	if i < 0 {
		return "", false
	}
	return string(f[i].content), true
}

func parseJoinFile(path string) (entries joinFile, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	archive := tar.NewReader(file)
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return entries, nil
		}
		if err != nil {
			return nil, err
		}

		name, inSecrets := strings.CutPrefix(header.Name, "secrets/")
		if !inSecrets || !filepath.IsLocal(cmp.Or(name, ".")) {
			return nil, fmt.Errorf("%q is outside the directory secrets", header.Name)
		}
		content, err := io.ReadAll(archive)
		if err != nil {
			return nil, err
		}
		if header.Typeflag == tar.TypeLink {
			original, _ := entries.text(strings.TrimPrefix(header.Linkname, "secrets/"))
			content = []byte(original)
		}
		entries = append(entries, joinEntry{header, name, content})
	}
}

// sharedSettings returns the lines of .env for the other hosts. Only one host runs backups.
func (c *Cluster) sharedSettings() (lines []string) {
	names := []string{
		"HANGAR_ZONE_HOSTS", "HANGAR_HOSTS", "HANGAR_S3_PORT", "HANGAR_K2V_PORT", "HANGAR_WEB_PORT", "HANGAR_ADMIN_PORT",
		"HANGAR_TLS_DOMAIN", "HANGAR_ACME_DIRECTORY", "HANGAR_ACME_CA", "HANGAR_ACME_HTTP_PORT",
	}
	for _, name := range c.env.storedNames() {
		if slices.Contains(c.allPassed, name) && !strings.HasPrefix(name, "HANGAR_BACKUP_") && name != "HANGAR_BLOCKS_DATA_DIRS" {
			names = append(names, name)
		}
	}
	for _, name := range names {
		value := c.env.stored(name)
		derived := name == "HANGAR_CONSOLE_S3_URL" && value == c.env.stored("DERIVED_S3_URL")
		if value != "" && !derived && !strings.HasPrefix(value, bundledCollector) {
			lines = append(lines, name+"="+value)
		}
	}

	for _, name := range []string{"HANGAR_S3_BIND", "HANGAR_WEB_BIND", "HANGAR_ADMIN_BIND"} {
		switch c.env.stored(name) {
		case "0.0.0.0":
			lines = append(lines, name+"=0.0.0.0")
		case c.zoneBind():
			lines = append(lines, name+"="+ownAddress)
		}
	}
	if c.growing() {
		lines = append(lines, "AWAIT_HANDOVER=yes")
	}
	return lines
}

// writeJoinFile reads the secrets through Docker, because some belong to the containers' user.
func (c *Cluster) writeJoinFile(ctx context.Context) (err error) {
	if err := atomicfile.Write(c.secret("hosts.env"), []byte(joinLines(c.sharedSettings()))); err != nil {
		return err
	}
	file, err := atomicfile.Create(c.file(joinFileName))
	if err != nil {
		return err
	}
	defer file.Discard()

	id, err := c.output(ctx, c.docker("create", "--volume", c.secret("")+":/secrets:ro", c.image()))
	if err != nil {
		return err
	}
	id = strings.TrimSpace(id)
	defer func() { err = errors.Join(err, c.quietly(context.WithoutCancel(ctx), c.docker("rm", id))) }()

	if err := c.run(ctx, c.docker("cp", id+":/secrets", "-"), file, c.stderr); err != nil {
		return err
	}
	return file.Commit()
}

// inviteHosts writes the join file, and prints the commands for the other hosts.
func (c *Cluster) inviteHosts(ctx context.Context) error {
	if err := c.writeJoinFile(ctx); err != nil {
		return err
	}
	c.print("Copy %s, which holds all secrets, to the other hosts. There, run:", c.shown(c.file(joinFileName)))
	for zone := 2; zone <= 3; zone++ {
		c.print("  on %s:  make up JOIN=%s ZONE=%d", c.zoneHost(zone), joinFileName, zone)
	}

	override, err := c.overrideText()
	if strings.Contains(override, "HANGAR_") {
		c.warn("The join file lacks the settings of the override file. Copy that file too.")
	}
	return err
}

// readJoinFile takes the settings of the option JOIN, unless the shell has others.
func (s *configuration) readJoinFile(context.Context) (err error) {
	if s.option("JOIN") == "" {
		return nil
	}
	s.join, err = parseJoinFile(absolute(s.caller, s.option("JOIN")))
	settings, found := s.join.text("hosts.env")
	if err != nil || !found {
		return fmt.Errorf("JOIN=%s is not a join file that make up has written: %w", s.option("JOIN"), cmp.Or(err, errors.New("it has no settings")))
	}

	zone := cmp.Or(s.option("ZONE"), s.env.stored("HANGAR_HOST_ZONE"))
	if !slices.Contains([]string{"1", "2", "3"}, zone) {
		return errors.New("JOIN needs ZONE, this host's position in ZONE_HOSTS: ZONE=2 on the second host")
	}
	s.propose("HANGAR_HOST_ZONE", zone)
	if err := s.checkSameCluster(); err != nil {
		return err
	}

	for line := range strings.Lines(settings) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		if !slices.Contains(s.known, name) {
			return fmt.Errorf("the join file sets %s, which is unknown here. Use the same version on all hosts", name)
		}
		if _, overridden := s.env.shell[name]; overridden || s.hasSecrets() && initialOnly.MatchString(name) {
			continue
		}

		if strings.HasSuffix(name, "_BIND") && value == ownAddress {
			value = s.zoneBind()
		}
		if fileSetting.MatchString(name) && onHost(value) && !isFile(value) {
			return fmt.Errorf("the cluster needs the file %s (%s). Copy it to this host", value, name)
		}
		s.propose(name, value)
	}
	return nil
}

func (s *configuration) checkSameCluster() error {
	if !s.hasSecrets() {
		if s.existing.hasCluster(s.project) {
			return fmt.Errorf("this host already has the volumes of a cluster, %s_*. Choose another COMPOSE_PROJECT_NAME", s.project)
		}
		return nil
	}

	ours, err := readOptional(s.secret("ca.crt"))
	if theirs, _ := s.join.text("ca.crt"); err == nil && ours != theirs {
		return errors.New("this checkout has the secrets of another cluster. Use a new checkout")
	}
	return err
}

// unpackSecrets writes credentials.json last, because the secrets count as complete once it exists.
func (s *configuration) unpackSecrets() error {
	var last joinFile
	for _, entry := range s.join {
		switch entry.path {
		case "project", "placement.env", "shared/.gitignore": // they describe the other host
		case "credentials.json":
			last = append(last, entry)
		default:
			if err := s.unpack(entry); err != nil {
				return err
			}
		}
	}
	for _, entry := range last {
		if err := s.unpack(entry); err != nil {
			return err
		}
	}
	return nil
}

// unpack replaces a file atomically, because running processes reload it. It keeps a newer file: an old
// join file must not undo the rotation of a password or of the root key.
func (s *configuration) unpack(entry joinEntry) error {
	path := s.secret(entry.path)
	current, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case current.IsDir() || !entry.ModTime.After(current.ModTime()):
		return nil
	}

	// The subdirectories belong to the containers' user. Without root, that is the operator.
	owner := -1
	if os.Geteuid() == 0 && strings.Contains(entry.path, "/") {
		owner = number(s.uid())
	}
	mode := entry.FileInfo().Mode().Perm()
	switch entry.Typeflag {
	case tar.TypeDir:
		return errors.Join(os.MkdirAll(path, mode), os.Chmod(path, mode), os.Chown(path, owner, -1))
	case tar.TypeSymlink:
		return errors.Join(os.RemoveAll(path), os.Symlink(entry.Linkname, path))
	}

	file, err := atomicfile.Create(path)
	if err != nil {
		return err
	}
	defer file.Discard()
	if _, err := file.Write(entry.content); err != nil {
		return err
	}
	if err := errors.Join(file.Chmod(mode), file.Chown(owner, -1), os.Chtimes(file.Name(), entry.ModTime, entry.ModTime)); err != nil {
		return err
	}
	return file.Commit()
}
