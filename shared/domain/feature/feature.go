// Package feature defines the feature levels that let several versions of Hangar run in one cluster
// during a rolling upgrade.
package feature

import "fmt"

// Level numbers the features whose data older processes would corrupt or misread. Each process
// announces the highest level that it supports. A cluster's level rises when all its processes
// support the next level, and never falls. A feature is refused until the cluster has reached the
// feature's level.
type Level int

// The feature levels that this build serves. docs/format lists what the lower ones added.
const (
	// Oldest is the lowest level at which this build serves, and the level of release 1.3. A store
	// below it is migrated first.
	Oldest Level = 20
	// Newest is the highest level that this build supports. All new formats of release 1.4 share it.
	Newest Level = 21
)

// Outgrown returns an error if this build of Hangar is too old for a cluster at level l.
func (l Level) Outgrown() error {
	if l <= Newest {
		return nil
	}
	return fmt.Errorf("the cluster is at feature level %d, and this version of Hangar knows level %d: start a newer version", l, Newest)
}
