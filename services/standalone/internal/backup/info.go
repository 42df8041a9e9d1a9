package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/shell"
)

// ErrNoRepository means that a location has not been initialized, or that its disk is not mounted.
var ErrNoRepository = errors.New("holds no backups")

// checkRepository verifies that p is a repository of a known format, and that it was opened with the
// right key. It returns the format, or 0 if infoFile is damaged but an index proves the key right.
func checkRepository(ctx context.Context, p Repository) (format int, err error) {
	raw, key := unwrap(p)
	var a repositoryInfo
	b, err := raw.Read(ctx, infoFile)
	if err == nil && (json.Unmarshal(b, &a) != nil || a.Format < formatCurrent) {
		err = errCorrupt
	}

	switch err = asDamage(ctx, infoFile, err); {
	case errors.Is(err, errMissingFile):
		err = fmt.Errorf("%s %w: is the disk mounted? Create the first backup with hangar backup %s --new", p, ErrNoRepository, quoted(p.String()))
	case isDamage(err):
		err = fmt.Errorf("%s: %w", p, err)
	case err != nil:
		return 0, err
	case a.Format > formatVersions:
		return 0, fmt.Errorf("%s holds backups of format %d, but this version of hangar supports %d", p, a.Format, formatVersions)
	case a.Key == key:
		return a.Format, nil
	case key == "":
		return 0, fmt.Errorf("%s is encrypted with key %s: give the file of that key with --key-file", p, a.Key)
	case a.Key == "":
		err = fmt.Errorf("%s holds backups that are not encrypted: leave out --key-file, or begin encrypted backups in another folder with --new", p)
	default:
		err = fmt.Errorf("%s is encrypted with key %s, and --key-file has key %s", p, a.Key, key)
	}

	if h, e := readHistory(ctx, p); e == nil && slices.ContainsFunc(h.backups, (*index).regular) {
		return 0, nil
	}
	return 0, err
}

// requireFormat raises the repository's format if it is lower, and writes infoFile if it is missing.
func (s *session) requireFormat(ctx context.Context, format int) error {
	raw, key := unwrap(s.repository)
	if key != "" || slices.ContainsFunc(s.backups, func(x *index) bool { return x.Versions > 0 && x.file == backupFile(x.Number) }) {
		format = formatVersions
	}
	if s.format >= format {
		return nil
	}

	b, err := json.Marshal(repositoryInfo{format, key})
	if err == nil {
		err = raw.Write(ctx, infoFile, append(b, '\n'))
	}
	if err == nil {
		s.format = format
	}
	return err
}

// quoted returns a location as an argument of a printed command.
func quoted(location string) string {
	if strings.HasPrefix(location, "s3://") {
		return shell.Quote(location)
	}
	return shell.Path(location)
}
