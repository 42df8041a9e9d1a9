package admin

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

// uploadExpiry returns HANGAR_UPLOAD_EXPIRY with the time since which it has been on. If that time is
// unknown, it begins now, which only keeps more uploads.
func (s *Service) uploadExpiry() buckets.UploadExpiry {
	e := buckets.UploadExpiry{After: s.cfg.UploadExpiry, Since: s.deps.Now().Truncate(time.Millisecond)}
	s.expiryStart = expiryStart{process: simtime.Now()}
	if s.deps.Dir == "" {
		return e
	}

	path := filepath.Join(s.deps.Dir, uploadExpiryFile)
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
		err = s.saveUploadExpiry(e.Since)
	}
	if err != nil {
		s.deps.Log.Warn("cannot record since when HANGAR_UPLOAD_EXPIRY applies", "error", err)
	}
	return e
}

func (s *Service) saveUploadExpiry(since time.Time) error {
	if s.deps.Dir == "" {
		return nil
	}
	return atomicfile.Write(filepath.Join(s.deps.Dir, uploadExpiryFile), since.UTC().AppendFormat(nil, time.RFC3339Nano))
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

// correctUploadExpiry applies expiryStart.correct. It runs in the lifecycle task, the only reader.
func (s *Service) correctUploadExpiry(ctx context.Context) error {
	e := &s.ops.Buckets.UploadExpiry
	if e.After == 0 {
		return nil
	}

	now, err := s.ops.ConfirmedTime(ctx)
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
	return s.saveUploadExpiry(since)
}
