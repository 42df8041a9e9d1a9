// Package applyfile reads, validates and writes the YAML file that declares buckets and access keys.
// Bucket settings have the names and the validation of package setting. Package apply compares a
// File with a store.
package applyfile

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
)

// File declares buckets and access keys. An absent field declares nothing.
type File struct {
	Name    string             `json:"name" desc:"Identifies the file to --prune, whatever its path. By default the path identifies it"`
	Keys    map[string]*Key    `json:"keys" desc:"Access keys, by access key id"`
	Buckets map[string]*Bucket `json:"buckets" desc:"Buckets, by name"`

	source    string              // the file's name in messages
	positions map[string]position // by path.key
}

// Key declares an access key.
type Key struct {
	Name          *string          `json:"name" desc:"Display name; the id by default"`
	Secret        *Secret          `json:"secret" desc:"Where to read the secret key. Without it, a new key gets a random secret"`
	CreateBuckets *bool            `json:"createBuckets" desc:"Whether the key may create buckets"`
	Expires       *time.Time       `json:"expires" desc:"When the key expires, in UTC unless a zone is given"`
	Policy        *policy.Document `json:"policy" desc:"Identity policy in AWS's policy language, as YAML or as JSON text"`
	Folder        *Folder          `json:"folder" desc:"Instead of a policy: one prefix of one bucket that the key may use"`
}

// Folder limits a key to a prefix of a bucket.
type Folder struct {
	Bucket string `json:"bucket"`
	Prefix string `json:"prefix"`
	Read   bool   `json:"read"`
	Write  bool   `json:"write"`
}

// Bucket declares a bucket.
type Bucket struct {
	Aliases      []string                       `json:"aliases" desc:"Additional global aliases"`
	Permissions  map[string][]Permission        `json:"permissions" desc:"Permissions by access key id"`
	Groups       map[string]catalog.GrantAccess `json:"groups" desc:"Access by group of the identity provider: read, write (which includes read), or folder for a folder per person"`
	LocalAliases map[string][]string            `json:"localAliases" desc:"Local aliases, by access key id"`
	History      string                         `json:"history" desc:"How long overwritten and deleted objects are kept, such as 30d, or forever. Enables versioning, and adds a lifecycle rule"`
	// HistoryDays is the parsed History, or 0 for forever.
	HistoryDays int32 `json:"-"`
	setting.Settings
	// Replication shadows Settings.Replication, in which rules name their targets by store-specific
	// ARNs.
	Replication map[string]*Target `json:"replication" desc:"Replication targets, by a name of your choice"`
}

// ReplicationSetting is the name of the setting that Bucket.Replication replaces.
const ReplicationSetting = "replication"

// Permission is a right of a key on a bucket.
type Permission string

// The permissions.
const (
	Read  Permission = "read"
	Write Permission = "write"
	Owner Permission = "owner"
)

// Flags converts a list of permissions to the form of the Admin API.
func Flags(list []Permission) adminv2.BucketPerm {
	return adminv2.BucketPerm{Read: slices.Contains(list, Read), Write: slices.Contains(list, Write), Owner: slices.Contains(list, Owner)}
}

// Permissions is the inverse of Flags.
func Permissions(flags adminv2.BucketPerm) []Permission {
	set := map[Permission]bool{Read: flags.Read, Write: flags.Write, Owner: flags.Owner}
	return slices.DeleteFunc([]Permission{Read, Write, Owner}, func(p Permission) bool { return !set[p] })
}

// Path locates a value in a file: field names, map keys and list indexes.
type Path []string

// With returns the path of a value within p.
func (p Path) With(names ...string) Path { return slices.Concat(p, names) }

func (p Path) key() string { return strings.Join(p, "\x00") }

// position is a place in a file, counted from 1.
type position struct{ line, column int }

// Stdin is the source of a file that was read from standard input.
const Stdin = "stdin"

// Source returns the path from which the file was read, or Stdin.
func (f *File) Source() string { return f.source }

// Has reports whether the file states a value at p, even if the value is false or an empty list.
func (f *File) Has(p Path) bool {
	_, ok := f.positions[p.key()]
	return ok
}

// Errorf returns an error that names the file, and the line and column of the value at p. If p has
// no value, the position of the nearest enclosing value is used.
func (f *File) Errorf(p Path, format string, args ...any) error {
	around := p
	for len(around) > 0 && !f.Has(around) {
		around = around[:len(around)-1]
	}
	return f.errorAt(f.positions[around.key()], p, format, args...)
}

func (f *File) errorAt(at position, p Path, format string, args ...any) error {
	where := fmt.Sprintf("%s:%d:%d", f.source, at.line, at.column)
	if len(p) > 0 {
		where += fmt.Sprintf(": %.200s", strings.Join(p, "."))
	}
	return fmt.Errorf("%s: %s", where, fmt.Sprintf(format, args...))
}

// Load reads and validates the file at path, with the secrets that it refers to.
func Load(path string) (*File, error) {
	in, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return Parse(in, path, os.Getenv)
}

// Parse is like Load, for an open file. Relative names of secret files are resolved against the
// directory of the given file name.
func Parse(in io.Reader, source string, getenv func(string) string) (*File, error) {
	f := &File{source: source, positions: map[string]position{}}
	root, err := f.readYAML(in)
	if err != nil {
		return nil, err
	}
	if err := f.decode(root, reflect.ValueOf(f).Elem(), nil); err != nil {
		return nil, err
	}
	if err := f.validate(); err != nil {
		return nil, err
	}

	if err := f.readSecrets(filepath.Dir(source), getenv); err != nil {
		return nil, err
	}
	return f, nil
}
