package catalog

import (
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
)

// ReadableFrom returns the feature level that a process must support to read the cluster record.
func (c Cluster) ReadableFrom() feature.Level { return c.Level }

// Require returns an error if the cluster has not reached the feature level l. The message begins
// with the given subject, such as "Versioning". Errors: NotImplemented.
func (c Cluster) Require(l feature.Level, what string) error {
	if c.Level >= l {
		return nil
	}
	if l > feature.Newest {
		return fault.New(fault.NotImplemented, "%s is not implemented.", what)
	}
	return fault.New(fault.NotImplemented, "%s needs feature level %d and the cluster is at %d: upgrade all of its processes first; hangar status lists the outdated ones.", what, l, c.Level)
}
