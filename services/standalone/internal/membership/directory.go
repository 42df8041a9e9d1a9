package membership

import "hangar.example/hangar.git/services/standalone/internal/membership/machines"

// IsGuest reports whether a data directory belongs to a machine that has joined a cluster of separate
// processes.
func IsGuest(dir string) bool { return machines.IsGuest(dir) }

// HostedElsewhere reports whether other machines host the control state of a data directory's cluster.
func HostedElsewhere(dir string) bool { return machines.HostedElsewhere(dir) }
