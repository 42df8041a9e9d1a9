package problems

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

const (
	// maxBackupSilence exceeds a run's heartbeat interval plus the outage that it waits for.
	maxBackupSilence = 30 * time.Minute
	// damageMemory is how long damage stays a problem if no more is found.
	damageMemory = 30 * 24 * time.Hour
	// backupReadTimeout keeps a hanging metadata node from delaying the list of problems.
	backupReadTimeout = 2 * time.Second
)

// backupCache holds the backup status whose read began last. Destinations report at the same time, and
// a slow read must not bring an ended problem back.
type backupCache struct {
	mu     sync.Mutex // guards the fields below
	status *adminv2.BackupStatus
	began  time.Time
}

func (c *backupCache) load() *adminv2.BackupStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.status
}

func (c *backupCache) store(status *adminv2.BackupStatus, began time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !began.Before(c.began) {
		c.status = status
		c.began = began
	}
}

// HasBackupStatus reports whether the backup status was read since the start.
func (o *Ops) HasBackupStatus() bool { return o.backups.load() != nil }

// RefreshBackups reads the backup status. If that fails, the last known status stays in effect, so
// that an outage does not end a backup problem.
func (o *Ops) RefreshBackups(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, backupReadTimeout)
	defer cancel()
	began := time.Now()
	status, err := o.BackupStatus(ctx)
	if err != nil {
		o.Log.DebugContext(ctx, "cannot read the backup status", "error", err)
		return
	}
	o.backups.store(&status, began)
}

// checkBackups reports the problems of each destination, and sums it up. A destination that nobody has
// configured and that has never worked, such as a mistyped one, has no problems.
func (h *Health) checkBackups(s *adminv2.BackupStatus, nodes []ops.Node, now time.Time) {
	if s == nil {
		return
	}

	for _, d := range s.Destinations {
		if d.Plan == nil && !d.Worked {
			continue
		}
		known := len(h.Problems)
		h.checkLastBackup(d, now)
		h.checkRun(d, nodes, now)
		h.checkDestination(d, now)
		if own := h.Problems[known:]; d.InUse || len(own) > 0 {
			h.Backups = append(h.Backups, summarizeBackups(d, own, now))
		}
	}
	slices.SortFunc(h.Backups, func(a, b adminv2.BackupSummary) int { return strings.Compare(a.Location, b.Location) })
}

// checkLastBackup reports a failed or overdue backup.
func (h *Health) checkLastBackup(d adminv2.BackupDestination, now time.Time) {
	switch last := cmp.Or(d.Last, &adminv2.BackupRun{}); {
	case last.Result == adminv2.BackupFailed:
		h.add(BackupFailed, d.ID, "the last backup to %s failed: %s", d.Location, last.Error).Since = last.Ended
	case last.Result == adminv2.BackupPartial:
		h.add(BackupFailed, d.ID, "the last backup to %s is incomplete: %s", d.Location, last.Error).Since = last.Ended
	case d.Deadline.IsZero() || now.Before(d.Deadline):
	case len(d.Runners()) > 0:
		h.add(BackupOverdue, d.ID, "the backup to %s that was due on %s has not run on %s", d.Location, d.Plan.Next.Format(time.DateOnly), strings.Join(backupHosts(d), " or ")).Since = d.Deadline
	default:
		h.add(BackupOverdue, d.ID, "the last backup to %s was on %s", d.Location, last.Ended.Format(time.DateOnly)).Since = d.Deadline
	}
}

// checkRun reports a run that does not advance, or whose machine is offline.
func (h *Health) checkRun(d adminv2.BackupDestination, nodes []ops.Node, now time.Time) {
	if d.Running != nil && now.Sub(d.Running.Ended) > maxBackupSilence {
		h.add(BackupStalled, d.ID, "the backup to %s hangs or was killed: it has not advanced since %s", d.Location, d.Running.Ended.Format(time.RFC3339)).Since = d.Running.Ended.Add(maxBackupSilence)
		return
	}
	for _, r := range d.Runners() {
		if d.Plan.Holder != "" && r.Process == d.Plan.Holder && isOffline(r, nodes) {
			h.add(BackupStalled, d.ID, "the backup to %s has not ended, and %s, which was writing it, is offline", d.Location, r.Host)
		}
	}
}

// isOffline reports whether a runner's machine is known and down. Most servers name their runner after
// their metadata node. Other runners are found by their host name.
func isOffline(r adminv2.BackupRunner, nodes []ops.Node) bool {
	var named, sameHost []bool
	for _, n := range nodes {
		if n.ID.String() == r.Process {
			named = append(named, n.Up)
		}
		if n.Hostname == r.Host {
			sameHost = append(sameHost, n.Up)
		}
	}
	if len(named) > 0 {
		return !slices.Contains(named, true)
	}
	return len(sameHost) > 0 && !slices.Contains(sameHost, true)
}

// checkDestination reports damaged files and unsafe settings.
func (h *Health) checkDestination(d adminv2.BackupDestination, now time.Time) {
	if d.Damaged > 0 && now.Sub(d.DamageFound) < damageMemory {
		h.add(BackupDamaged, d.ID, "%d of the files in %s were found corrupt or missing, the latest on %s", d.Damaged, d.Location, d.DamageFound.Format(time.DateOnly)).Since = d.DamageFound
	}
	if d.InUse && d.LastComplete != nil && d.LastComplete.Warning != "" {
		h.add(BackupUnsafe, d.ID, "the backups in %s are at risk: %s", d.Location, d.LastComplete.Warning)
	}
	if isListedOnSeveralHosts(d) {
		h.add(BackupUnsafe, d.ID, "%s is in the settings of %s, but only one of them gets backups: give each machine its own path. If one no longer exists, run hangar backup %s --retire",
			d.Location, strings.Join(backupHosts(d), " and "), d.ID)
	}
}

// isListedOnSeveralHosts reports whether a named directory may stand for several disks. Only
// HANGAR_BACKUP_TO means that machines share a directory.
func isListedOnSeveralHosts(d adminv2.BackupDestination) bool {
	named := slices.ContainsFunc(d.Runners(), func(r adminv2.BackupRunner) bool { return r.Name != "" })
	return named && !strings.HasPrefix(d.Location, "s3://") && len(slices.Compact(backupHosts(d))) > 1
}

func backupHosts(d adminv2.BackupDestination) (hosts []string) {
	for _, r := range d.Runners() {
		hosts = append(hosts, r.Host)
	}
	return hosts
}

func summarizeBackups(d adminv2.BackupDestination, problems []adminv2.Problem, now time.Time) adminv2.BackupSummary {
	s := adminv2.BackupSummary{ID: d.ID, Location: d.Location, Hosts: backupHosts(d), Active: d.Running != nil}
	if d.LastComplete != nil {
		s.LastComplete = d.LastComplete.Ended
	}
	if len(d.Runners()) > 0 {
		s.Name = d.Runners()[0].Name
		queued := slices.ContainsFunc(d.Plan.Jobs, func(j adminv2.BackupJob) bool { return j.State == adminv2.BackupJobQueued })
		s.Active = queued || d.Plan.Holder != ""
		if d.Plan.Next.After(now) {
			s.Next = d.Plan.Next
		}
	}

	if slices.ContainsFunc(problems, func(p adminv2.Problem) bool { return p.Name == string(BackupStalled) }) {
		s.Active = false
	}

	switch {
	case len(problems) > 0:
		s.State = strings.TrimPrefix(problems[0].Name, "backup-")
	case d.Running != nil:
		s.State = adminv2.BackupRunning
	case d.LastComplete == nil:
		s.State = adminv2.BackupWaiting
	default:
		s.State = adminv2.BackupOK
	}
	return s
}
