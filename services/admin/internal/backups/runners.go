package backups

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	minInterval, maxInterval = time.Hour, 366 * day
	maxRunners               = 64
	maxOutputBytes           = 32 << 10
)

// autobackupProcess is the name under which every hangar autobackup polls, because it has no data
// directory that could identify it. Its poll withdraws no destination, which may be that of another one.
const autobackupProcess = "hangar autobackup"

// Time returns the time that dates a backup, and whether the clock guard vouches for it.
func (s *Service) Time() (now time.Time, certain bool) {
	if s.Certain == nil {
		return s.Now().UTC(), true
	}
	now, err := s.Certain()
	if err != nil {
		return s.Now().UTC(), false
	}
	return now.UTC(), true
}

// Poll records the destinations of a process and the state of its runs, and returns the backups that
// it must begin. Repeating a poll is harmless. Errors: Invalid.
func (s *Service) Poll(ctx context.Context, in adminv2.BackupPoll) (orders []adminv2.BackupOrder, err error) {
	if err := validatePoll(in); err != nil {
		return nil, err
	}
	if len(in.Destinations) == 0 { // a store without backups stores no plans
		if all, _, err := s.loadPlans(ctx); err != nil || len(all.ByLocation) == 0 {
			return nil, err
		}
	}

	err = s.changePlans(ctx, func(all plans) (err error) {
		now, certain := s.Time()
		orders, err = all.poll(in, reading{now, certain})
		return err
	})
	return orders, allowUnsaved(err)
}

func (all plans) poll(in adminv2.BackupPoll, t reading) (orders []adminv2.BackupOrder, _ error) {
	for location, p := range all.ByLocation {
		listed := slices.ContainsFunc(in.Destinations, func(a adminv2.BackupActivity) bool { return a.Location == location })
		if !listed && in.Process != autobackupProcess {
			p.unregister(in.Process, t.now)
		}
	}

	for _, a := range in.Destinations {
		p, err := all.ensure(a.Location)
		if err != nil {
			return nil, err
		}
		r := adminv2.BackupRunner{Process: in.Process, Host: in.Host, BackupSettings: a.BackupSettings}
		p.register(r, t)
		if len(p.Runners) > maxRunners {
			return nil, fault.New(fault.Invalid, "at most %d processes can share the backup destination %s", maxRunners, a.Location)
		}

		p.observe(in.Process, a, t)
		if a.Ended { // if this answer is lost, the repeated result must not end the next job
			continue
		}
		if order, ok := p.claim(r, a.Paused, t); ok {
			orders = append(orders, order)
		}
	}
	return orders, nil
}

func validatePoll(in adminv2.BackupPoll) error {
	if in.Process == "" || len(in.Process)+len(in.Host) > maxReportText {
		return fault.New(fault.Invalid, "a poll needs a process, which with its host has at most %d bytes", maxReportText)
	}
	for _, a := range in.Destinations {
		if a.Location == "" || max(len(a.Location), len(a.Name), len(a.At), len(a.KeyFile)) > maxReportText {
			return fault.New(fault.Invalid, "a backup destination needs a location, and settings of at most %d bytes", maxReportText)
		}
		if len(a.Error)+len(a.Output) > maxOutputBytes {
			return fault.New(fault.Invalid, "the output of a backup has at most %d bytes", maxOutputBytes)
		}
		if err := validateInterval(a.EverySeconds); err != nil {
			return err
		}
	}
	return nil
}

func validateInterval(n int64) error {
	if n < int64(minInterval.Seconds()) || n > int64(maxInterval.Seconds()) {
		return fault.New(fault.Invalid, "the interval of backups must be between an hour and a year")
	}
	return nil
}

// Start queues a backup to a configured destination. Errors: NotFound, Conflict.
func (s *Service) Start(ctx context.Context, in adminv2.BackupRequest) (job adminv2.BackupJob, err error) {
	status, err := s.Status(ctx)
	if err != nil {
		return job, err
	}
	var location string
	for _, d := range status.Destinations {
		if d.ID == in.ID {
			location = d.Location
		}
	}

	defer patience.Wake(s.Requested)
	err = s.changePlans(ctx, func(all plans) (err error) {
		p := all.ByLocation[location]
		if p == nil || !slices.ContainsFunc(p.Runners, func(r adminv2.BackupRunner) bool { return in.Host == "" || r.Host == in.Host }) {
			return fault.New(fault.NotFound, "no server is configured with the backup destination %.100q: see hangar status", in.ID)
		}
		job, err = p.enqueue(adminv2.BackupJob{ID: rand.Text(), Request: in, State: adminv2.BackupJobQueued, Updated: s.Now().UTC()})
		return err
	})
	return job, allowUnsaved(err)
}

// Declare records that a job outside Hangar backs up to a destination regularly.
// Errors: Invalid, NotFound, Conflict.
func (s *Service) Declare(ctx context.Context, in adminv2.BackupDeclaration) error {
	if err := validateInterval(in.EverySeconds); err != nil {
		return err
	}
	status, err := s.Status(ctx)
	if err != nil {
		return err
	}
	if indexOf(&status, in.Location) < 0 {
		return fault.New(fault.NotFound, "no backup to %.1000q is recorded: make one first", in.Location)
	}

	return s.changePlans(ctx, func(all plans) error {
		p, err := all.ensure(in.Location)
		if err != nil {
			return err
		}
		if len(p.Runners) > 0 {
			return fault.New(fault.Conflict, "%s has a schedule in the settings of %s: change it there", in.Location, p.Runners[0].Host)
		}
		p.DeclaredSeconds = in.EverySeconds
		return nil
	})
}
