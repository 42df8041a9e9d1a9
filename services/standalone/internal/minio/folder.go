package minio

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"hangar.example/hangar.git/internal/charset"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// readEnvFile adds the variables from the file that MINIO_CONFIG_ENV_FILE names. As in MinIO, the
// variables in the file override the environment.
func (r *reader) readEnvFile() error {
	file := r.vars["MINIO_CONFIG_ENV_FILE"]
	if file == "" {
		return nil
	}

	b, err := smallfile.Read(file)
	if errors.Is(err, fs.ErrNotExist) && isOptional(file) {
		return nil
	}
	if err == nil {
		b, err = decodeEnvFile(b)
	}
	if err != nil {
		return fmt.Errorf("MINIO_CONFIG_ENV_FILE: %w", err)
	}

	for line := range strings.FieldsFuncSeq(string(b), func(c rune) bool { return c == '\n' || c == '\r' }) {
		name, value, ok := strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "export"), "=")
		if name = strings.TrimSpace(name); !strings.Contains(name, "MINIO_") {
			continue
		}
		if mentioned := variableName.FindString(name); !ok || name != mentioned { // ignoring the line could leave the default password
			return fmt.Errorf("MINIO_CONFIG_ENV_FILE: write the line with %s in %s as NAME=value", mentioned, file)
		}

		value = strings.TrimSpace(value)
		if n := len(value); n > 1 && (value[0] == '"' || value[0] == '\'') && value[n-1] == value[0] {
			value = value[1 : n-1]
		} else if strings.Contains(value, " #") || strings.Contains(value, "\t#") {
			r.Notices = append(r.Notices, fmt.Sprintf("Warning: as in MinIO, the # and the text after it are part of the value of %s. Put comments in %s on their own lines.", name, file))
		}
		if strings.HasPrefix(name, "MINIO_") {
			r.vars[name] = value
		}
	}
	return nil
}

var variableName = regexp.MustCompile(`\w*MINIO_[\w.-]*`)

// BlocksFolder is the folder for Hangar's blocks on each drive that does not hold Hangar's data
// directory.
const BlocksFolder = ".hangar-blocks"

// Layout is where Hangar keeps its data on the drives that were given to MinIO.
type Layout struct {
	// Store is the data directory.
	Store string
	// Blocks are further directories for blocks, one on each other drive.
	Blocks []string
}

// Place finds Hangar's data directory on one of the drives, or chooses the first drive for a new
// data directory. Place refuses to create a new store if a drive holds blocks of an old store.
func Place(drives []string) (l Layout, err error) {
	storeDrive := -1
	for i, dir := range drives {
		found, err := osfile.Exists(dir, datadir.InVolume)
		if err != nil { // a drive that cannot be searched may hold the store
			return l, err
		}
		if found && storeDrive < 0 {
			storeDrive = i
		}
	}

	for i, dir := range drives {
		if dir, err = filepath.Abs(dir); err != nil {
			return l, err
		}
		switch blocks := filepath.Join(dir, BlocksFolder); {
		case osfile.MayExist(blocks) && (storeDrive < 0 || i == storeDrive):
			return l, fmt.Errorf("%s holds blocks of a store whose directory %s is on another drive: is that drive mounted, and listed in the command?", blocks, datadir.InVolume)
		case i == max(storeDrive, 0):
			l.Store = filepath.Join(dir, datadir.InVolume)
		default:
			l.Blocks = append(l.Blocks, blocks)
		}
	}
	return l, nil
}

// Create makes the folders of a new store. Once the store holds blocks, a missing folder means that
// a drive is not mounted, so the folder must not be recreated.
func (l Layout) Create() error {
	if _, err := os.Stat(filepath.Join(l.Store, "blocks")); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, dir := range append([]string{l.Store}, l.Blocks...) {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return fmt.Errorf("data directory: %w", err)
		}
	}
	return nil
}

// Buckets lists the folders of a MinIO volume that can become buckets. The returned notice lists
// the folders that do not have a valid bucket name.
func Buckets(dir string) (names []string, notice string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, "", fmt.Errorf("data directory: %w", err)
	}

	var others []string
	for _, e := range entries {
		switch name := e.Name(); {
		case !e.IsDir() || name[0] == '.' || name == "lost+found":
		case catalog.ValidBucketName(name) != nil:
			others = append(others, name)
		default:
			names = append(names, name)
		}
	}

	if len(others) > 0 {
		notice = "Skipped directories with invalid bucket names: " + strings.Join(others, ", ")
	}
	return names, notice, nil
}

var commentLine = regexp.MustCompile(`(?m)(^|\r)[ \t]*#[^\r\n]*`)

// decodeEnvFile returns the text of a file of variables without its comments, which MinIO accepts in
// any encoding.
func decodeEnvFile(raw []byte) ([]byte, error) {
	text, err := charset.UTF8(raw)
	if err != nil {
		return nil, err
	}
	return charset.Decode(commentLine.ReplaceAll(text, []byte("$1")))
}
