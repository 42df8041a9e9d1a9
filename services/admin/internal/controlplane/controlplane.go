// Package controlplane connects the administrative use cases to their dependencies.
package controlplane

import (
	"cmp"
	"context"

	"hangar.example/hangar.git/services/admin/internal/backups"
	"hangar.example/hangar.git/services/admin/internal/controlmerge"
	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/services/admin/internal/inspect"
	"hangar.example/hangar.git/services/admin/internal/keyring"
	"hangar.example/hangar.git/services/admin/internal/loss"
	"hangar.example/hangar.git/services/admin/internal/notify"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/buckets"
	"hangar.example/hangar.git/services/admin/internal/ops/keys"
	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/services/admin/internal/ops/machines"
	"hangar.example/hangar.git/services/admin/internal/ops/notifications"
	"hangar.example/hangar.git/services/admin/internal/ops/problems"
	"hangar.example/hangar.git/services/admin/internal/ops/remotes"
	"hangar.example/hangar.git/services/admin/internal/ops/reports"
	"hangar.example/hangar.git/services/admin/internal/ops/setup"
	"hangar.example/hangar.git/services/admin/internal/recovery"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/versions"
	"hangar.example/hangar.git/shared/wire/outage"
)

// Options are the dependencies that only some subjects have. Only Connected is required.
type Options struct {
	Driver ops.Driver
	Rows   metaapi.Rows
	// SurvivingRows are the rows that backups read: one replica suffices if the cluster's consistency
	// mode allows it. Nil means Rows.
	SurvivingRows metaapi.Rows
	Blocks        blockapi.Store
	ACLs          bool
	Outages       *outage.Watch
	Machines      ops.Machines
	Notify        *notify.Sender
	// Connected reports whether this process is connected to NATS.
	Connected func() bool
}

// Plane holds the use cases by subject.
type Plane struct {
	*ops.Cluster
	Buckets       *buckets.Ops
	Keys          *keys.Ops
	Layouts       *layouts.Ops
	Machines      *machines.Ops
	Problems      *problems.Ops
	Remotes       *remotes.Ops
	Notifications *notifications.Ops
	Reports       *reports.Ops
	Setup         *setup.Ops
	IAM           *iam.Manager
	Seals         *keyring.Manager
	Backups       *backups.Service
	Objects       *inspect.Objects
	Loss          *loss.Finder
	Recovery      *recovery.Ops
	ControlMerge  *controlmerge.Ops
}

// New builds the use cases of a cluster.
func New(c *ops.Cluster, o Options) *Plane {
	p := &Plane{Cluster: c, Keys: &keys.Ops{Cluster: c}, Reports: &reports.Ops{Cluster: c, Rows: o.Rows}}
	p.Seals = &keyring.Manager{Cluster: c}
	p.IAM = &iam.Manager{Cluster: c, Keys: p.Keys}
	p.Notifications = &notifications.Ops{Cluster: c, Rows: o.Rows, Notify: o.Notify}
	p.Remotes = &remotes.Ops{Cluster: c, Rows: o.Rows, Seals: p.Seals}
	p.Buckets = buckets.New(c, o.Rows, o.ACLs, p.Notifications, p.Remotes)
	p.Buckets.Blocks = o.Blocks
	p.Layouts = &layouts.Ops{Cluster: c, Driver: o.Driver, Members: o.Machines}
	p.Machines = &machines.Ops{Cluster: c, Members: o.Machines, Layouts: p.Layouts}
	p.Setup = &setup.Ops{Cluster: c, Buckets: p.Buckets, Layouts: p.Layouts, Notifications: p.Notifications, Remotes: p.Remotes, IAM: p.IAM}
	p.Loss = &loss.Finder{Cluster: c, Rows: o.Rows, SurvivingRows: cmp.Or(o.SurvivingRows, o.Rows), Blocks: o.Blocks}
	p.ControlMerge = &controlmerge.Ops{Cluster: c, Buckets: p.Buckets, IAM: p.IAM, RetireRoot: p.Seals.RetireRoot}
	p.Recovery = &recovery.Ops{
		Cluster: c, Layouts: p.Layouts, Machines: p.Machines, Loss: p.Loss,
		MissingKey: p.Seals.Missing, RowsRestored: p.Seals.Imported, ControlUnmerged: p.ControlMerge.HasOpenChanges,
	}
	p.Objects = &inspect.Objects{Cluster: c, Rows: o.Rows}
	p.Backups = &backups.Service{
		Rows: o.Rows, SurvivingRows: cmp.Or(o.SurvivingRows, o.Rows), Blocks: o.Blocks, View: c.View, MissingKey: p.Seals.Missing, Pages: versions.NewPageCache(),
		Now: c.DataTime, Confirm: c.ConfirmedTime, OnlyOnDownNodes: p.Loss.OnlyOnDownNodes, Requested: make(chan struct{}, 1),
	}
	if c.Clock != nil {
		p.Backups.Certain = c.Clock.Certain
	}
	p.Problems = &problems.Ops{Cluster: c, Outages: o.Outages, Layouts: p.Layouts, Machines: p.Machines, BackupStatus: p.Backups.Status, Connected: o.Connected}
	return p
}

// Run completes the changes that crashed processes left unfinished, until ctx ends.
func (p *Plane) Run(ctx context.Context) error {
	if p.Mirror.WaitSynced(ctx) != nil {
		return nil //nolint:nilerr // it fails only at shutdown
	}
	if err := p.IAM.RecomputeAll(ctx); err != nil {
		p.Log.WarnContext(ctx, "cannot apply the attached policies to all users", "error", err)
	}
	return p.Buckets.Run(ctx)
}
