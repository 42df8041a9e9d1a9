package backup_test

import (
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"hangar.example/hangar.git/internal/test/faultsweep"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/backup"
)

// faulty injects a fault into the operations of a repository, or into the requests to a store.
type faulty struct {
	backup.Repository
	t         *testing.T
	in        *faultsweep.Injector
	kill      context.CancelFunc
	secondRun func()
	provider  *provider // nil for a directory
	store     http.RoundTripper

	full atomic.Bool
	// victim is the file that was flipped, removed or unreadable.
	victim atomic.Pointer[string]
}

// do runs an operation on a file. Damage occurs before a read, and after a write.
func (f *faulty) do(operation, name string, run func() error, faults ...faultsweep.Fault) (err error) {
	faults = append(faults, faultsweep.Kill, faultsweep.IOError, faultsweep.SecondRun)
	if f.provider != nil && operation != "sync" {
		faults = append(faults, faultsweep.Unavailable)
	}

	kind, _, _ := strings.Cut(name, "/")
	ctx := f.t.Context()
	switch injected := f.in.At(operation+" "+kind, faults...); injected {
	case faultsweep.Kill:
		f.kill()
		return context.Canceled
	case faultsweep.IOError:
		f.victim.Store(&name)
		return &fs.PathError{Op: operation, Path: name, Err: syscall.EIO}
	case faultsweep.NoSpace:
		f.full.Store(true)
	case faultsweep.Unavailable:
		f.provider.busy.Store(true)
	case faultsweep.SecondRun:
		f.secondRun()
	case faultsweep.FlippedByte, faultsweep.MissingFile:
		damage := func() error { return flip(ctx, f.Repository, name) }
		f.victim.Store(&name)
		if injected == faultsweep.MissingFile {
			damage = func() error { return f.Repository.Remove(ctx, name) }
		}
		if operation == "write" {
			return errors.Join(run(), damage())
		}
		return errors.Join(damage(), run())
	}
	return run()
}

func (f *faulty) Read(ctx context.Context, name string) (data []byte, err error) {
	err = f.do("read", name, func() error { data, err = f.Repository.Read(ctx, name); return err }, faultsweep.FlippedByte, faultsweep.MissingFile)
	return data, err
}

func (f *faulty) Write(ctx context.Context, name string, data []byte) error {
	return f.do("write", name, func() error {
		if f.full.Load() {
			return errFull
		}
		return f.Repository.Write(ctx, name, data)
	}, faultsweep.NoSpace, faultsweep.FlippedByte, faultsweep.MissingFile)
}

// errFull is recognized on every operating system.
var errFull = errors.Join(syscall.ENOSPC, syscall.EDQUOT)

func (f *faulty) Remove(ctx context.Context, name string) error {
	if strings.HasPrefix(name, "blocks/") {
		f.full.Store(false)
	}
	return f.do("remove", name, func() error { return f.Repository.Remove(ctx, name) })
}

func (f *faulty) List(ctx context.Context, folder string, each func(backup.File)) error {
	return f.do("list", folder, func() error { return f.Repository.List(ctx, folder, each) })
}

func (f *faulty) Sync(ctx context.Context) error {
	return f.do("sync", "all", func() error { return f.Repository.Sync(ctx) })
}

func (f *faulty) RoundTrip(r *http.Request) (*http.Response, error) {
	statuses := map[faultsweep.Fault]int{faultsweep.IOError: 500, faultsweep.Unavailable: 503, faultsweep.NoSpace: 507}
	faults := []faultsweep.Fault{faultsweep.Kill, faultsweep.IOError, faultsweep.Unavailable, faultsweep.SecondRun}
	if strings.Contains(r.URL.Path, "Import") {
		faults = append(faults, faultsweep.NoSpace)
	}
	if f.provider != nil { // the sweep of the directory covers the store's faults
		faults = nil
	}

	switch injected := f.in.At(path.Base(r.URL.Path), faults...); {
	case injected == faultsweep.Kill:
		f.kill()
		return &http.Response{StatusCode: http.StatusGone, Body: http.NoBody}, nil
	case injected == faultsweep.SecondRun:
		f.secondRun()
	case statuses[injected] != 0:
		return &http.Response{StatusCode: statuses[injected], Body: http.NoBody}, nil
	}
	return f.store.RoundTrip(r)
}

// wrap returns access to a server through f.
func (f *faulty) wrap(s *server) backup.Store {
	f.store = s.API.HTTP.Transport
	return backup.Store{API: &adminclient.Client{Access: s.API.Access, HTTP: &http.Client{Transport: f}}}
}

// destroyed reports whether the fault has permanently damaged a file.
func (f *faulty) destroyed() bool {
	return f.in.Fault == faultsweep.FlippedByte || f.in.Fault == faultsweep.MissingFile
}

// victimKind returns the folder of the file that the fault has hit.
func (f *faulty) victimKind() string {
	kind, _, _ := strings.Cut(*cmp.Or(f.victim.Load(), new(string)), "/")
	return kind
}

// sweep is a small store with four backups, of which the first has expired. The store has changed since.
type sweep struct {
	source         *server
	template       string
	saved, current model
}

func newSweep(t *testing.T) *sweep {
	m := model{"photos/small": "inline", "photos/large": large("large"), "notes/small": "note"}
	s := startWith(t, m)
	putParts := func(name string) {
		m[name] = large(name)
		upload := regexp.MustCompile(`<UploadId>(.*)</UploadId>`).FindStringSubmatch(s.s3(t, "POST", name+"?uploads", ""))[1]
		s.s3(t, "PUT", name+"?partNumber=1&uploadId="+upload, m[name])
		s.s3(t, "POST", name+"?uploadId="+upload, fmt.Sprintf("<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>%x</ETag></Part></CompleteMultipartUpload>", md5.Sum([]byte(m[name]))))
	}

	putParts("photos/parts")
	s.s3(t, "PUT", "notes?versioning", enabled)
	s.s3(t, "PUT", "notes/small", "edited")
	m["notes/small"], m["notes/small?versionId=null"] = "edited", "note"
	s.s3(t, "PUT", "photos/deleted", large("deleted"))
	p := s.firstBackup(t)
	s.s3(t, "DELETE", "photos/deleted", "")
	for range 3 {
		require.NoError(t, take(t.Context(), s.Store, p, backup.Options{}))
	}

	w := &sweep{source: s, template: p.String(), saved: maps.Clone(m), current: m}
	putParts("photos/new")
	return w
}

const enabled = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"

func (w *sweep) copyTo(t *testing.T, p backup.Repository) {
	template := os.DirFS(w.template)
	require.NoError(t, fs.WalkDir(template, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := fs.ReadFile(template, name)
		return cmp.Or(err, p.Write(t.Context(), name, data))
	}))
}

// TestFaultSweep injects each fault at each storage operation, if HANGAR_LONG is set, and otherwise at a
// sample of the operations.
func TestFaultSweep(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir()) // killed runs leave files there
	w, offsite := newSweep(t), newProvider(t, start(t))
	sample := 1
	if os.Getenv("HANGAR_LONG") != "" {
		sample = 0
	}

	for _, c := range []struct {
		name     string
		job      func(context.Context, *testing.T, *faulty)
		provider *provider
		sampled  bool
	}{
		{"backup/directory", w.backUp, nil, false}, {"prune/directory", w.prune, nil, true},
		{"verify/directory", w.verify, nil, true}, {"restore/directory", w.restore, nil, true},
		{"backup/S3", w.backUp, offsite, true}, {"prune/S3", w.prune, offsite, false},
		{"verify/S3", w.verify, offsite, false}, {"restore/S3", w.restore, offsite, false},
	} {
		if sample > 0 && !c.sampled {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			faultsweep.Run(t, sample, func(t *testing.T, in *faultsweep.Injector) {
				ctx, kill := context.WithCancel(t.Context())
				defer kill()

				f := &faulty{Repository: directory(t), t: t, in: in, kill: kill, provider: c.provider}
				if c.provider != nil {
					f.Repository = c.provider.location(t)
				}

				f.secondRun = func() {
					if err := take(t.Context(), w.source.Store, f.Repository, nightly); err != nil && !errors.Is(err, backup.ErrLocked) {
						t.Errorf("the second run: %v", err)
					}
				}
				w.copyTo(t, f.Repository)
				c.job(ctx, t, f)
			})
		})
	}
}

func (w *sweep) backUp(ctx context.Context, t *testing.T, f *faulty) {
	err := take(ctx, f.wrap(w.source), f, nightly)
	if err == nil && !f.destroyed() {
		w.expectRestorable(t, f.Repository)
		w.runNext(t, f, err)
		return
	}
	w.runNext(t, f, err)
	w.expectRestorable(t, f.Repository)
}

func (w *sweep) prune(ctx context.Context, t *testing.T, f *faulty) {
	r, err := backup.Prune(ctx, f, nightly.Keep, nil, nil)
	err = cmp.Or(err, r.Err())
	if !f.destroyed() {
		require.NoError(t, verify(t.Context(), f.Repository))
	}
	if err == nil && slices.Contains(files(t, f.Repository, "backups"), "backups/00000001.zst") {
		t.Error("pruning has succeeded, but the expired backup is left")
	}
	w.runNext(t, f, err)
	w.expectRestorable(t, f.Repository)
}

func (w *sweep) verify(ctx context.Context, t *testing.T, f *faulty) {
	err := verify(ctx, f)
	if err == nil && slices.Contains([]string{"blocks", "lists", "rows"}, f.victimKind()) {
		t.Errorf("the verification has not noticed %s", *f.victim.Load())
	}
	w.runNext(t, f, err)
	w.expectRestorable(t, f.Repository)
}

// runNext runs the next scheduled backup, and follows the printed advice until a backup succeeds. All
// remaining backups must be whole then.
func (w *sweep) runNext(t *testing.T, f *faulty, first error) {
	if slices.Contains([]faultsweep.Fault{faultsweep.None, faultsweep.Unavailable, faultsweep.SecondRun}, f.in.Fault) {
		require.NoError(t, first)
	}

	ctx, p, o := t.Context(), f.Repository, nightly
	if f.in.Fault == faultsweep.FlippedByte { // only reading finds it
		o.Verify = backup.Everything
	}

	err := take(ctx, w.source.Store, p, o)
	for round := 0; round < 4 && f.destroyed(); round++ {
		if err = cmp.Or(err, verify(ctx, p)); err == nil {
			break
		}
		if _, advice, ok := strings.Cut(err.Error(), "--forget "); ok {
			_, err := backup.Prune(ctx, p, 0, []int{int(advice[0] - '0')}, nil)
			require.NoError(t, err)
		}
		err = take(ctx, w.source.Store, p, o)
	}
	require.NoError(t, cmp.Or(err, verify(ctx, p)))
}

func (w *sweep) expectRestorable(t *testing.T, p backup.Repository) {
	s := start(t)
	require.NoError(t, restore(t.Context(), s.Store, p, backup.RestoreOptions{}))
	s.expect(t, w.current)
	if _, ok := s.request(t, keyID, "GET", "photos/deleted", ""); ok {
		t.Error("a deleted object has returned")
	}
}

func (w *sweep) restore(ctx context.Context, t *testing.T, f *faulty) {
	s := start(t)
	scheduled := func() {
		s.admin(t, "POST", "PromoteStore", nil, nil)
		if take(t.Context(), s.Store, f.Repository, nightly) == nil && len(s.lacks(t, w.saved)) > 0 {
			t.Error("the backup of a half-restored store has succeeded")
		}
	}

	f.secondRun = func() {
		scheduled()
		if err := restore(t.Context(), s.Store, f.Repository, backup.RestoreOptions{}); err != nil {
			t.Errorf("the second restore: %v", err)
		}
	}
	if restore(ctx, f.wrap(s), f, backup.RestoreOptions{}) == nil {
		s.expect(t, w.saved)
	}

	for range 4 { // enough to prune all earlier backups
		scheduled()
	}
	err := restore(t.Context(), s.Store, f.Repository, backup.RestoreOptions{})
	missing := s.lacks(t, w.saved)

	switch kind := f.victimKind(); {
	case err == nil && len(missing) == 0:
	case err != nil && f.destroyed() && (kind == "blocks" || kind == "lists") && len(missing) == 1:
	case err != nil && f.destroyed() && kind == "rows" && len(missing) > 0 && path.Dir(missing[0]) == path.Dir(missing[len(missing)-1]):
	default:
		t.Errorf("the repeated restore ends with %v, and %q are missing", err, missing)
	}
}
