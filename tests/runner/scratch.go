package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"hangar.example/hangar.git/internal/freespace"
)

// scratchBytes is the free space that a file system needs to hold the temporary files of the tests.
const scratchBytes = 6 << 30

// scratchName is the temporary directory of the tests. Its brackets expose code that treats
// a path as a pattern. It is the same for each run, because the value of TMPDIR is
// part of the key of Go's test cache.
const scratchName = "hangar[%d]"

// useScratch points TMPDIR at a directory in dir, which is meant to be a tmpfs: the tests then do not
// wait for fsync. If dir is empty or unsuitable, the system's temporary directory takes its place.
func useScratch(dir string, r *report) error {
	if dir == "" {
		dir = os.TempDir()
	} else if err := checkScratch(dir); err != nil {
		dir = os.TempDir()
		r.printf("Temporary files stay in %s, which may be slower: %v\n", dir, err)
	}
	dir = filepath.Join(dir, fmt.Sprintf(scratchName, os.Getuid()))
	if err := os.MkdirAll(dir, 0o755); err != nil { // some tests run servers as another user
		return err
	}
	return os.Setenv("TMPDIR", dir)
}

func checkScratch(dir string) error {
	free, err := freespace.Ask(dir)
	if err != nil {
		return err
	}
	if free < scratchBytes {
		return fmt.Errorf("%s has less than %d GiB free", dir, scratchBytes>>30)
	}
	return checkExecutable(dir)
}

// checkExecutable fails on a file system that is mounted with noexec, because go test runs the test
// binaries from TMPDIR.
func checkExecutable(dir string) (err error) {
	f, err := os.CreateTemp(dir, "hangar")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.Remove(f.Name())) }()
	if err := errors.Join(f.Chmod(0o700), f.Close()); err != nil {
		return err
	}
	_, err = exec.LookPath(f.Name())
	return err
}
