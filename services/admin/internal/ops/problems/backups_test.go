package problems

import (
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestDestinationProblemsOutlastASuccessElsewhere(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	ago := func(d time.Duration) *adminv2.BackupRun {
		return &adminv2.BackupRun{BackupReport: adminv2.BackupReport{Result: adminv2.BackupComplete}, Ended: now.Add(-d)}
	}
	configured := &adminv2.BackupPlan{Runners: []adminv2.BackupRunner{{Host: "attic"}}}
	failed := &adminv2.BackupRun{BackupReport: adminv2.BackupReport{Result: adminv2.BackupFailed}}
	onTwoHosts := func(name string) *adminv2.BackupPlan {
		settings := adminv2.BackupSettings{Name: name}
		return &adminv2.BackupPlan{Runners: []adminv2.BackupRunner{{Host: "attic", BackupSettings: settings}, {Host: "barn", BackupSettings: settings}}}
	}

	for name, c := range map[string]struct {
		record adminv2.BackupDestination
		want   string
	}{
		"advancing":     {adminv2.BackupDestination{Plan: configured, Running: ago(5 * time.Minute)}, ""},
		"hanging":       {adminv2.BackupDestination{Plan: configured, Running: ago(time.Hour)}, "backup-stalled"},
		"job stopped":   {adminv2.BackupDestination{Plan: configured, Deadline: now, Last: ago(9 * day)}, "backup-overdue"},
		"old folder":    {adminv2.BackupDestination{Worked: true, Runs: 30, Last: ago(9 * day)}, ""},
		"mistyped":      {adminv2.BackupDestination{Runs: 2, Last: failed}, ""},
		"never mounted": {adminv2.BackupDestination{Plan: configured, Last: failed}, "backup-failed"},
		"unplugged":     {adminv2.BackupDestination{Worked: true, Last: failed}, "backup-failed"},
		"never run":     {adminv2.BackupDestination{Plan: configured, Deadline: now}, "backup-overdue"},
		"rotting":       {adminv2.BackupDestination{Worked: true, Damaged: 1, DamageFound: now.Add(-29 * day)}, "backup-damaged"},
		"two disks":     {adminv2.BackupDestination{Location: "/mnt/usb", Plan: onTwoHosts("usb")}, "backup-unsafe"},
		"one bucket":    {adminv2.BackupDestination{Location: "s3://b/", Plan: onTwoHosts("offsite")}, ""},
		"network share": {adminv2.BackupDestination{Location: "/mnt/nas", Plan: onTwoHosts("")}, ""},
		"old damage":    {adminv2.BackupDestination{Worked: true, Damaged: 1, DamageFound: now.Add(-31 * day)}, ""},
	} {
		var h Health
		h.checkBackups(&adminv2.BackupStatus{LastComplete: ago(0), Destinations: []adminv2.BackupDestination{c.record}}, nil, now)
		if got, _, _ := strings.Cut(strings.Join(h.Findings(true), ""), ":"); got != c.want {
			t.Errorf("%s: got the problem %q, want %q", name, got, c.want)
		}
	}
}

func TestBackupOfAnOfflineMachineIsNotActive(t *testing.T) {
	now := time.Now()
	id := object.NewNodeID()
	node := func(id object.NodeID, up bool) ops.Node {
		return ops.Node{Node: nodeapi.Node{ID: id, Hostname: "attic"}, Up: up}
	}

	for name, c := range map[string]struct {
		process string
		nodes   []ops.Node
		silence time.Duration
		want    string
	}{
		"online":                     {id.String(), []ops.Node{node(id, true)}, 0, "running"},
		"offline":                    {id.String(), []ops.Node{node(id, false), node(object.NewNodeID(), true)}, 0, "stalled"},
		"offline with several disks": {"disks", []ops.Node{node(id, false)}, 0, "stalled"},
		"one disk offline":           {"disks", []ops.Node{node(id, false), node(object.NewNodeID(), true)}, 0, "running"},
		"outside the cluster":        {"hangar autobackup", nil, 0, "running"},
		"silent":                     {"hangar autobackup", nil, time.Hour, "stalled"},
	} {
		plan := &adminv2.BackupPlan{Holder: c.process, Runners: []adminv2.BackupRunner{{Process: c.process, Host: "attic"}}}
		d := adminv2.BackupDestination{InUse: true, Plan: plan, Running: &adminv2.BackupRun{Ended: now.Add(-c.silence)}}
		var h Health
		h.checkBackups(&adminv2.BackupStatus{Destinations: []adminv2.BackupDestination{d}}, c.nodes, now)
		if got := h.Backups[0]; got.State != c.want || got.Active != (c.want == "running") {
			t.Errorf("%s: got the state %s, active %t; want %s", name, got.State, got.Active, c.want)
		}
	}
}
