package applyfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

// Secret refers to a secret outside the file.
type Secret struct {
	Env      string `json:"env" desc:"Name of an environment variable"`
	File     string `json:"file" desc:"Name of a file, absolute or relative to this one"`
	Optional bool   `json:"optional" desc:"Treat a missing variable or file as if no secret were declared"`

	value string
}

// Value returns the secret. The result is empty for a nil Secret, and for an optional secret that
// is missing.
func (s *Secret) Value() string {
	if s == nil {
		return ""
	}
	return s.value
}

func (f *File) readSecrets(dir string, getenv func(string) string) error {
	for id, k := range Sorted(f.Keys) {
		if err := k.Secret.read(dir, getenv, catalog.ValidSecret); err != nil {
			return f.Errorf(Path{"keys", id, "secret"}, "%s", control.Reason(err))
		}
	}
	for name, b := range Sorted(f.Buckets) {
		for target, t := range Sorted(b.Replication) {
			if err := t.Secret.read(dir, getenv, validTargetCredential); err != nil {
				return f.Errorf(Path{"buckets", name, ReplicationSetting, target, "secret"}, "%s", control.Reason(err))
			}
		}
	}
	return nil
}

// variableName matches the environment variable names that errors may quote. A name that does not
// match may be the secret itself, left by a substitution such as ${APP_SECRET}.
var variableName = regexp.MustCompile(`^[A-Z]+(_[A-Z0-9]+)*$`)

func (s *Secret) read(dir string, getenv func(string) string, valid func(string) error) (err error) {
	switch {
	case s == nil:
		return nil
	case (s.Env == "") == (s.File == ""):
		return errors.New("give either env or file")
	case s.File != "":
		if s.value, err = readSecretFile(dir, s.File); s.Optional && errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		return valid(s.value)
	}

	s.value = strings.TrimRight(getenv(s.Env), "\r\n")
	switch {
	case s.value != "":
		return valid(s.value)
	case s.Optional:
		return nil
	case variableName.MatchString(s.Env):
		return fmt.Errorf("the environment variable %s is not set", s.Env)
	}
	return errors.New("no environment variable has this name: env takes a name such as APP_SECRET, without $")
}

// readSecretFile reads a secret from a file, and drops the byte-order mark and the line break that
// editors add.
func readSecretFile(dir, name string) (string, error) {
	if !filepath.IsAbs(name) {
		name = filepath.Join(dir, name)
	}
	text, err := smallfile.ReadText(name)
	if err != nil {
		return "", err
	}
	return smallfile.Secret(name, text, os.Stderr), nil
}
