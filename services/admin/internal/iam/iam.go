// Package iam manages users, groups, named policies and service accounts, as MinIO's admin API
// models them. Users and service accounts are access keys.
//
// Gateways read only a user's access key record, not groups or named policies. Every change of a
// policy or a group therefore recomputes the effective policy of each affected user, and stores
// that policy in the user's access key.
package iam

import (
	"context"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/keys"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// Manager changes users, groups and policies. Safe for concurrent use.
type Manager struct {
	*ops.Cluster
	Keys *keys.Ops
	// Ungranted lists the built-in policies that an identity provider's claim does not give. It may be
	// empty, and must not change after the first use.
	Ungranted []string

	revokesNothing bool // see creating
}

// creating returns a Manager for changes that only add records, and so need no survey of the processes.
func (m *Manager) creating() *Manager {
	creator := *m
	creator.revokesNothing = true
	return &creator
}

// done returns the error of a failed write, or else waits for the write to propagate.
func (m *Manager) done(ctx context.Context, rev catalog.Revision, err error) error {
	wait := m.Done
	if m.revokesNothing {
		wait = m.Propagate
	}
	_, err = wait(ctx, rev, err)
	return err
}
