package admin

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops/buckets"
	"hangar.example/hangar.git/shared/disk/atomicfile"
)

// uploadExpiryFile holds buckets.UploadExpiry.Since, in RFC 3339.
const uploadExpiryFile = "upload-expiry"

// uploadExpiry returns HANGAR_UPLOAD_EXPIRY with the time since which it has been on. If that time is
// unknown, it begins now, which only keeps more uploads.
func (s *Service) uploadExpiry() buckets.UploadExpiry {
	e := buckets.UploadExpiry{After: s.cfg.UploadExpiry, Since: s.deps.Now().Truncate(time.Millisecond)}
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
	case saved.UnmarshalText(text) == nil && !saved.After(e.Since):
		e.Since = saved
	default:
		err = atomicfile.Write(path, e.Since.UTC().AppendFormat(nil, time.RFC3339Nano))
	}
	if err != nil {
		s.deps.Log.Warn("cannot record since when HANGAR_UPLOAD_EXPIRY applies", "error", err)
	}
	return e
}
