package backup

import (
	"cmp"
	"context"
	"errors"
	"io/fs"

	"lukechampine.com/blake3"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/wire/remote"
)

var (
	errCorrupt     = errors.New("the file is corrupt")
	errMissingFile = errors.New("the file is missing")
)

// damageError means that one file is missing, corrupt or inaccessible. Other files may be intact.
type damageError struct {
	file  string
	cause error
}

func (e *damageError) Error() string { return e.file + ": " + e.cause.Error() }
func (e *damageError) Unwrap() error { return e.cause }

func isDamage(err error) bool {
	_, ok := errors.AsType[*damageError](err)
	return ok
}

// asDamage attributes an error to a file, unless requests for all other files would fail too.
func asDamage(ctx context.Context, name string, err error) error {
	switch e, local := errors.AsType[*fs.PathError](err); {
	case err == nil || ctx.Err() != nil || remote.General(err) || remote.Transient(err):
		return err
	case errors.Is(err, fs.ErrNotExist):
		err = errMissingFile
	case local:
		err = e.Err
	}
	return &damageError{name, err}
}

func readLines[T any](ctx context.Context, p Repository, name string) (values []T, err error) {
	b, err := p.Read(ctx, name)
	if err == nil {
		values, err = unpackLines[T](b)
	}
	return values, asDamage(ctx, name, err)
}

// readOne reads a file with a single line.
func readOne[T any](ctx context.Context, p Repository, name string) (*T, error) {
	values, err := readLines[T](ctx, p, name)
	if err != nil || len(values) != 1 {
		return nil, cmp.Or[error](err, &damageError{name, errCorrupt})
	}
	return &values[0], nil
}

// readBlock reads a block, and verifies the hash in its file name.
func readBlock(ctx context.Context, p Repository, name string) ([]byte, error) {
	b, err := p.Read(ctx, name)
	if err != nil {
		return nil, asDamage(ctx, name, err)
	}
	plain, err := unpack(b)
	if err != nil || blockFile(blake3.Sum256(plain)) != name {
		return nil, &damageError{name, errCorrupt}
	}
	return plain, nil
}

// pagesIn returns a function that reads manifest pages from a repository.
func pagesIn(p Repository) readPage {
	return func(ctx context.Context, l *list, page int) (*adminapi.Row, error) {
		return readOne[adminapi.Row](ctx, p, listFile(l.owner.Manifest, page))
	}
}
