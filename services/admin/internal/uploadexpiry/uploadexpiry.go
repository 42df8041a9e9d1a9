// Package uploadexpiry records since when HANGAR_UPLOAD_EXPIRY applies, so that earlier multipart
// uploads are kept.
package uploadexpiry

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/admin/internal/ops/buckets"
	"hangar.example/hangar.git/shared/runtime/process"
)

// uploadExpiryFile holds buckets.UploadExpiry.Since, in RFC 3339.
const uploadExpiryFile = "upload-expiry"

// expiryStart says when HANGAR_UPLOAD_EXPIRY was turned on, independently of the wall clock.
type expiryStart struct {
	process time.Time // the start of this process, on the monotonic clock
	earlier bool      // it was on before that
}

// Record is the start of the expiry for one admin process.
type Record struct {
	Buckets *buckets.Ops
	// Dir is the data directory. If it is empty, the expiry begins with each start of the process.
	Dir string

	expiryStart expiryStart
}

// Load returns HANGAR_UPLOAD_EXPIRY with the time since which it has been on. If that time is
// unknown, it begins now, which only keeps more uploads.
func (s *Record) Load(after time.Duration) buckets.UploadExpiry {
	e := buckets.UploadExpiry{After: after, Since: s.Buckets.Now().Truncate(time.Millisecond)}
	s.expiryStart = expiryStart{process: simtime.Now()}
	if s.Dir == "" {
		return e
	}

	path := filepath.Join(s.Dir, uploadExpiryFile)
	text, err := os.ReadFile(path)
	var saved time.Time
	switch {
	case e.After == 0 && errors.Is(err, fs.ErrNotExist):
		return e
	case e.After == 0:
		err = os.Remove(path)
	case saved.UnmarshalText(text) == nil:
		s.expiryStart.earlier = true
		e.Since = saved
	default:
		err = s.save(e.Since)
	}
	if err != nil {
		s.Buckets.Log.Warn("cannot record since when HANGAR_UPLOAD_EXPIRY applies", "error", err)
	}
	return e
}

func (s *Record) save(since time.Time) error {
	if s.Dir == "" {
		return nil
	}
	return atomicfile.Write(filepath.Join(s.Dir, uploadExpiryFile), since.UTC().AppendFormat(nil, time.RFC3339Nano))
}

// correct returns since, or the start of the process if the confirmed time now shows that a wrong clock
// has recorded it.
func (e expiryStart) correct(since, now time.Time) time.Time {
	const tolerance = 3 * 24 * time.Hour // the clock guard takes smaller steps for the passing of time
	started := now.Round(0).Add(-simtime.Since(e.process))
	if since.Sub(started) > tolerance || !e.earlier && started.Sub(since) > tolerance {
		return started
	}
	return since
}

// Correct applies expiryStart.correct. It runs in the lifecycle task, the only reader.
func (s *Record) Correct(ctx context.Context) error {
	e := &s.Buckets.UploadExpiry
	if e.After == 0 {
		return nil
	}

	now, err := s.Buckets.ConfirmedTime(ctx)
	if errors.Is(err, process.ErrClockPaused) {
		return nil // no upload expires meanwhile
	}
	if err != nil {
		return err
	}

	since := s.expiryStart.correct(e.Since, now)
	if since.Equal(e.Since) {
		return nil
	}
	e.Since = since
	return s.save(since)
}
