package admin

import (
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/admin/internal/auditor"
	"hangar.example/hangar.git/services/admin/internal/notify/target"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/runtime/config"
)

// Audit holds the settings of the audit log.
type Audit struct {
	Targets     []string        `env:"HANGAR_AUDIT_TARGETS" desc:"Names of the targets in HANGAR_EVENT_TARGETS that receive the audit log, comma separated. Set it on gateways and admin processes"`
	Days        uint16          `env:"HANGAR_AUDIT_DAYS" envDefault:"400" desc:"Retention of cluster changes in the audit log, in days; 0: until the size limit is reached"`
	RequestDays uint16          `env:"HANGAR_AUDIT_REQUEST_DAYS" envDefault:"30" desc:"Retention of client requests in the audit log, in days; 0: until the size limit is reached"`
	Bytes       config.Bytes    `env:"HANGAR_AUDIT_BYTES" envDefault:"1073741824" desc:"Size limit of each audit log (changes and requests) per metadata replica, in bytes or as 1GiB; at least 1MiB. The oldest entries are deleted first"`
	RecordDays  uint16          `env:"HANGAR_REQUEST_RECORD_DAYS" envDefault:"30" desc:"Retention of failed, denied, slow and deleting requests in the request record, in days; 0: until the size limit is reached"`
	RecordBytes config.Bytes    `env:"HANGAR_REQUEST_RECORD_BYTES" envDefault:"268435456" desc:"Size limit of the request record per metadata replica, in bytes or as 256MiB; at least 1MiB. Half of it is reserved for deletions"`
	Proxies     config.Networks `env:"HANGAR_ADMIN_TRUSTED_PROXIES" desc:"Addresses and ranges of the proxies in front of the Admin API, comma separated. The audit log then records the client address from X-Forwarded-For"`
}

// minAuditBytes is the lowest allowed size limit of an audit log.
const minAuditBytes = 1 << 20

// targets parses the event targets, and selects the targets that receive the audit log.
func (c *Config) targets() (all map[setting.Target]target.Target, audited []setting.Target, err error) {
	if all, err = target.Parse(c.EventTargets); err != nil {
		return nil, nil, fmt.Errorf("HANGAR_EVENT_TARGETS: %w", err)
	}

	for i, name := range c.Audit.Targets {
		for t, to := range all {
			if t.Name == name && !target.TakesAudit(to) {
				return nil, nil, errors.New("HANGAR_AUDIT_TARGETS: Redis accepts the audit log in the formats list and stream only")
			} else if t.Name == name {
				audited = append(audited, t)
			}
		}
		if len(audited) != i+1 {
			return nil, nil, fmt.Errorf("HANGAR_AUDIT_TARGETS: %q has to be the name of exactly one target in HANGAR_EVENT_TARGETS", name)
		}
	}
	return all, audited, nil
}

// newAuditor returns the Auditor, or nil if there is no metadata service.
func (s *Service) newAuditor() *auditor.Auditor {
	if s.deps.Rows == nil {
		return nil
	}
	a := auditor.New(auditor.Options{
		Rows: s.deps.Rows, View: s.deps.Mirror.View, Dir: s.deps.Dir, Targets: s.cfg.Audit.Targets, Stored: s.SendEvents, Now: s.ops.DataTime, Log: s.deps.Log,
	})
	s.deps.Warn("audit", a.Warnings)
	s.deps.Registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "hangar_audit_changes_lost_total", Help: "Changes that are missing from the audit log, because too many entries waited to be stored.",
	}, func() float64 { return float64(a.Lost()) }))
	return a
}

// startAuditJobs starts the jobs that store queued audit entries and that prune old entries and
// usage records.
func (s *Service) startAuditJobs(g *lifecycle.Group) {
	if s.auditor == nil {
		return
	}

	c := s.cfg.Audit
	k := &auditor.Pruner{
		Auditor: s.auditor, Days: map[audit.Log]int{audit.Changes: int(c.Days), audit.Requests: int(c.RequestDays)}, Bytes: max(int64(c.Bytes), minAuditBytes),
		RecordDays: int(c.RecordDays), RecordBytes: max(int64(c.RecordBytes), minAuditBytes),
		Window: s.cfg.Window, Jobs: s.deps.Jobs, Stored: s.ops.Reports.Stored, Requests: func() (sum int64) {
			for _, n := range s.ops.Fleet.Cached() {
				if n.Traffic != nil {
					sum += n.Traffic.Requests + n.Traffic.Batched
				}
			}
			return sum
		},
	}

	g.Go("audit log", s.auditor.Run)
	if s.deps.Clock != nil {
		k.Confirmed = func() time.Time {
			if s.deps.Clock.Settling() > 0 {
				return time.Time{}
			}
			return s.deps.Clock.Confirmed()
		}
	}
	g.Go("old audit entries and usage", k.Run)
}
