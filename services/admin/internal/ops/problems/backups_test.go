package problems

import (
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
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
		h.checkBackups(&adminv2.BackupStatus{LastComplete: ago(0), Destinations: []adminv2.BackupDestination{c.record}}, now)
		if got, _, _ := strings.Cut(strings.Join(h.Findings(true), ""), ":"); got != c.want {
			t.Errorf("%s: got the problem %q, want %q", name, got, c.want)
		}
	}
}
