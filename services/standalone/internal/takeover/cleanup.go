package takeover

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"lukechampine.com/blake3"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/disks"
	"hangar.example/hangar.git/services/standalone/internal/importer/diskstore"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/services/standalone/internal/importer/miniodisks"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/wire/remote"
)

// Cleanup verifies a finished import of MinIO's drives, and deletes MinIO's files.
type Cleanup struct {
	store  string
	state  state
	drives *diskstore.Store // nil if only parts of MinIO's system folder are left
	// lastRun is the time at which MinIO last ran, as read before the verification.
	lastRun string
}

// OpenCleanup opens the MinIO drives that were taken over by the store in the given data directory.
func OpenCleanup(store, masterKey string) (*Cleanup, error) {
	if !osfile.MayExist(filepath.Join(store, stateFile)) { // a replaced drive, or the data directory beside the drives
		store = Newest(append([]string{store}, disks.Listed(store)...))
	}

	s, err := readState(store)
	switch {
	case err != nil:
		return nil, err
	case s.Phase == "":
		return nil, fmt.Errorf("%s is not a store that took over a MinIO volume: specify the volume with --data", store)
	case s.Phase == phaseRemoved:
		return nil, errors.New("MinIO's files have been deleted already")
	case s.Phase != phaseServing && s.Phase != phaseRemoving:
		return nil, errors.New("the takeover has not finished: see the log of the server")
	}

	// If the volume was moved, the recorded paths may belong to another MinIO.
	resolved, err := filepath.EvalSymlinks(store)
	if err != nil {
		return nil, err
	}
	if !containsFolder(s.Drives, filepath.Dir(resolved)) {
		return nil, fmt.Errorf("the server had this volume at %s: run the command where the paths are the same, such as in its container", s.Drives[0])
	}

	c := &Cleanup{store: store, state: s, lastRun: lastRun(s.Drives)}
	if !c.Begun() || hasMinIO(s.Drives) {
		c.drives, err = diskstore.Open(s.Drives, masterKey)
	}
	return c, err
}

func containsFolder(dirs []string, dir string) bool {
	want, err := os.Stat(dir)
	return err == nil && slices.ContainsFunc(dirs, func(one string) bool {
		info, err := os.Stat(one)
		return err == nil && os.SameFile(info, want)
	})
}

// Close releases the drives.
func (c *Cleanup) Close() error {
	if c.drives == nil {
		return nil
	}
	return c.drives.Close()
}

// Drives returns the directories that hold MinIO's files.
func (c *Cleanup) Drives() []string { return c.state.Drives }

// Begun reports whether an earlier cleanup has verified the takeover and begun to delete files, and
// MinIO has not run since.
func (c *Cleanup) Begun() bool {
	return c.state.Phase == phaseRemoving && (c.lastRun == c.state.LastRun || !hasMinIO(c.state.Drives))
}

// Verification is the result of Cleanup.Verify.
type Verification struct {
	// Identical counts the versions that have the same content in Hangar, and Bytes is their size.
	Identical int64 `json:"identical"`
	Bytes     int64 `json:"bytes"`
	// Replaced counts the versions that were overwritten in Hangar since the takeover.
	Replaced int64 `json:"replaced"`
	// Missing counts the versions that were copied, and that clients or lifecycle rules have deleted.
	Missing int64 `json:"missing"`
	Failed  int64 `json:"failed"`
	// MissingKeys and Failures name the first 100 missing and failed versions.
	MissingKeys []string `json:"missingKeys,omitempty"`
	Failures    []string `json:"failures,omitempty"`
	// Warnings name the users and settings that the takeover left out or changed.
	Warnings []string `json:"warnings,omitempty"`
	// Report is the ledger from which the counts and names above are derived.
	Report ledger.Report `json:"outcomes,omitempty"`
}

// The outcomes of a version.
var (
	identical   = ledger.Outcome{Status: ledger.Done, Reason: "identical"}
	replaced    = ledger.Outcome{Status: ledger.Skipped, Reason: "overwritten since the takeover"}
	deleted     = ledger.Outcome{Status: ledger.Skipped, Reason: "deleted since the takeover"}
	unverified  = ledger.Outcome{Status: ledger.Failed, Reason: "not verified"}
	neverCopied = ledger.Outcome{Status: ledger.Failed, Reason: "never copied"}
	maybeCopied = ledger.Outcome{Status: ledger.Failed, Reason: "missing, and perhaps never copied"}
)

var (
	errMissing  = errors.New("it is not in Hangar")
	errReplaced = errors.New("it was overwritten in Hangar")
)

func (c *Cleanup) summarize(r ledger.Report) Verification {
	v := Verification{
		Identical: r.Of(identical).Count, Bytes: r.Of(identical).Bytes, Replaced: r.Of(replaced).Count, Missing: r.Of(deleted).Count,
		MissingKeys: r.Of(deleted).Names(), Failed: r.Count(ledger.Failed), Warnings: c.state.Warnings, Report: r,
	}
	for _, item := range slices.Concat(r.Of(unverified).Items, r.Of(neverCopied).Items, r.Of(maybeCopied).Items) {
		v.Failures = append(v.Failures, item.String())
	}
	return v
}

// Advice says how to get the versions that were never copied, or is empty if there are none.
func (c *Cleanup) Advice(v Verification) string {
	if v.Failed == v.Report.Of(unverified).Count {
		return ""
	}
	return "To copy the missing versions, including those that clients have deleted: hangar import " + quoteAll(c.state.Drives) + " BUCKET"
}

// classify returns the outcome of a version, given the result of compare.
func (c *Cleanup) classify(bucket, key string, v *miniodisks.Version, noncurrent bool, err error) (ledger.Outcome, string) {
	o, failed := deleted, c.state.NotCopied[bucket]
	switch {
	case err == nil:
		return identical, ""
	case errors.Is(err, errReplaced):
		return replaced, ""
	case !errors.Is(err, errMissing):
		return unverified, err.Error()
	case slices.Contains(failed, versionName(key, v.ID)):
		o = neverCopied
	case slices.Contains(failed, unlisted), slices.Contains(failed, versionName(key, "")): // the latter if the object's metadata was unreadable
		o = maybeCopied
	case !c.state.Audited: // at a second attempt, release 1.0 took old versions for expired
		b, err := c.drives.Bucket(bucket)
		if err != nil || c.state.Incomplete || noncurrent && bytes.Contains(b.Lifecycle, []byte("<NoncurrentVersionExpiration>")) {
			o = maybeCopied
		}
	}
	return o, "version " + v.ID + " was " + o.Reason
}

// Verify compares the content of each version on the drives with its copy in Hangar. The progress
// callback is called for each version, never concurrently.
func (c *Cleanup) Verify(ctx context.Context, hangar migrate.Store, progress func(line string)) (r Verification, err error) {
	var l ledger.Ledger
	inv, err := scanDrives(ctx, c.drives, func(n int64) { progress(scanProgress(n)) })
	if err != nil {
		return r, err
	}
	if inv.fingerprint != c.state.Fingerprint {
		l.Record(unverified, ledger.Item{Name: "the volume", Detail: "MinIO's files have changed since the takeover"})
	}

	for _, dir := range c.state.Drives {
		if !hasMinIO([]string{dir}) && !slices.Contains(c.state.Absent, dir) {
			l.Record(unverified, ledger.Item{Name: dir, Detail: "it has no files of MinIO. If the drive was not mounted, Hangar's data there is on another file system"})
		}
	}

	if c.state.Incomplete {
		l.Record(unverified, ledger.Item{Name: "the takeover", Detail: "it was accepted without some objects or users"})
	}
	store, err := hangar.Open("")
	if err != nil {
		return r, err
	}
	defer store.Close()

	const parallel = 8
	var mu sync.Mutex
	var done int64 // bytes; guarded by mu
	var work errgroup.Group
	work.SetLimit(parallel)

buckets:
	for _, bucket := range c.state.Buckets {
		for o, failed := range c.drives.Walk(bucket, "", "") {
			if err = cmp.Or(ctx.Err(), failed); err != nil {
				break buckets
			}
			work.Go(func() error {
				name, versions := bucket+"/"+o.Key, c.drives.Object(bucket, o.Key)
				if len(versions) != len(o.Versions) {
					l.Record(unverified, ledger.Item{Name: name, Detail: "its metadata in MinIO's files cannot be read"})
				}

				for i, v := range versions {
					if !v.Marker {
						outcome, why := c.classify(bucket, o.Key, &v, i > 0, c.compare(ctx, store, name, &v))
						l.Record(outcome, ledger.Item{Name: name, Detail: why, Bytes: v.Size})
						mu.Lock()
						done += v.Size
						progress(fmt.Sprintf("compared %s of %s", terminal.Bytes(done), terminal.Bytes(inv.bytes)))
						mu.Unlock()
					}
				}
				return nil
			})
		}
	}
	err = errors.Join(err, work.Wait(), ctx.Err())
	return c.summarize(l.Report()), err
}

func (c *Cleanup) compare(ctx context.Context, hangar *remote.Bucket, name string, v *miniodisks.Version) error {
	resp, err := hangar.Raw(ctx, http.MethodGet, name, url.Values{"versionId": {v.ID}}, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	switch resp.StatusCode {
	case http.StatusOK:
	case http.StatusNotFound, http.StatusMethodNotAllowed: // 405 means that a delete marker has replaced the null version
		return errMissing
	default:
		return responseError(resp)
	}

	original, err := c.drives.Content(v, -1, 0)
	if err != nil {
		return fmt.Errorf("in MinIO's files: %w", err)
	}
	defer original.Close()

	theirs, ours := blake3.New(32, nil), blake3.New(32, nil)
	if _, err := io.Copy(theirs, original); err != nil {
		return fmt.Errorf("in MinIO's files: %w", err)
	}
	if _, err := io.Copy(ours, resp.Body); err != nil {
		return fmt.Errorf("in Hangar: %w", err)
	}
	if bytes.Equal(theirs.Sum(nil), ours.Sum(nil)) {
		return nil
	}

	if modified, err := http.ParseTime(resp.Header.Get("Last-Modified")); err == nil && overwritten(modified, v.Modified, c.state.Finished) {
		return errReplaced
	}
	return errors.New("its content differs")
}

// overwritten reports whether a client wrote the object with this Last-Modified after the takeover.
// A copy keeps the time of its original, which MinIO's clock may have put in the future.
func overwritten(modified, original, takeover time.Time) bool {
	return modified.Unix() >= takeover.Unix() && modified.Unix() != original.Unix()
}

// Remove deletes the files of MinIO's objects and then MinIO's system folder, and returns the files
// that were not deleted. Remove may be called again after an interruption.
func (c *Cleanup) Remove(ctx context.Context) (kept []string, err error) {
	if hasMinIO(c.state.Drives) && lastRun(c.state.Drives) != c.lastRun {
		return nil, errors.New("MinIO has used the volume during the verification, and nothing was deleted: stop MinIO")
	}

	c.state.Phase, c.state.LastRun = phaseRemoving, c.lastRun
	if err := c.saveState(); err != nil {
		return nil, err
	}
	if c.drives != nil {
		if kept, err = c.removeBuckets(ctx); err != nil {
			return kept, err
		}
	}

	for _, name := range []string{filepath.Join(system, "format.json"), system} { // format.json first: without it, the directory no longer counts as a drive
		for _, drive := range c.state.Drives {
			if err := os.RemoveAll(filepath.Join(drive, name)); err != nil {
				return kept, err
			}
		}
	}
	c.state.Phase = phaseRemoved
	return kept, c.saveState()
}

func (c *Cleanup) removeBuckets(ctx context.Context) (kept []string, err error) {
	for _, bucket := range c.state.Buckets {
		err := c.drives.Files(bucket, func(f miniodisks.File) error {
			if path := filepath.Join(f.Drive, f.Path); !f.Known {
				kept = append(kept, path)
			} else if err := os.Remove(path); err != nil {
				return err
			}
			return ctx.Err()
		})

		for _, drive := range c.state.Drives {
			err = errors.Join(err, removeEmptyFolders(filepath.Join(drive, bucket)))
		}
		if err != nil {
			return kept, err
		}
	}
	return kept, nil
}

func removeEmptyFolders(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if e.IsDir() {
			err = errors.Join(err, removeEmptyFolders(filepath.Join(dir, e.Name())))
		}
	}
	if err == nil {
		err = os.Remove(dir)
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrExist) { // ErrExist means that the directory is not empty
		return nil
	}
	return err
}

// saveState writes the state file, which the server must be able to read after a cleanup by root.
func (c *Cleanup) saveState() error {
	return datadir.KeepOwner(c.store, func() error { return c.state.write(c.store) })
}
