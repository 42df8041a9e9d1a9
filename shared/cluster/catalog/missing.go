package catalog

import "hangar.example/hangar.git/shared/domain/fault"

// NoSuchKey is the error for an access key that does not exist.
func NoSuchKey(id string) error { return fault.Wrap(fault.NotFound, ErrNoSuchKey, "%q", id) }

// NoSuchBucket is the error for a bucket, by id or name, that does not exist.
func NoSuchBucket(name string) error { return fault.Wrap(fault.NotFound, ErrNoSuchBucket, "%s", name) }

// NoSuchToken is the error for an admin token that does not exist.
func NoSuchToken(id string) error { return fault.Wrap(fault.NotFound, ErrNoSuchToken, "%q", id) }
