package takeover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/standalone/internal/importer/diskstore"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/services/standalone/internal/importer/miniousers"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// Target is the Hangar server that receives the copy. The server is running, but serves no clients
// yet.
type Target struct {
	// S3 has the credentials of a key with the root user's permissions.
	S3          migrate.Store
	ImportUsers func(context.Context, adminv2.UserImport) (adminv2.UsersImported, error)
	Management  adminapi.Management
	// SetCopies changes the number of drives that hold each object.
	SetCopies func(context.Context, int) error
	// Log receives a line for each step and problem. Status is called with the current progress.
	Log    io.Writer
	Status func(line string)
}

// ErrAgain asks the caller to stop the server, and to begin again with Prepare.
var ErrAgain = errors.New("the volume is to be taken over from scratch")

// Job is an import of MinIO's drives, or a check of drives that MinIO has used again since they
// were imported.
type Job struct {
	Volume
	state  state
	target Target
	drives *diskstore.Store
	// logged is the time of the last line in the log.
	logged time.Time
	// ledger has the outcomes of this start. Any failure keeps the server from serving clients, unless
	// the operator accepts a partial takeover.
	ledger ledger.Ledger
}

// Run performs the job, and returns notices for the operator. A nil error means that clients may be
// served.
func (j *Job) Run(ctx context.Context, t Target) (notices []string, err error) {
	j.target = t
	if j.drives, err = j.open(); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, j.drives.Close()) }()

	j.log("reading the metadata on MinIO's drives. S3 clients wait, or get 503 SlowDown")
	j.target.Status("reading metadata")
	ran := lastRun(j.Drives)
	inv, err := scanDrives(ctx, j.drives, func(n int64) {
		j.progress(func() string { return scanProgress(n) })
	})
	if err != nil {
		return nil, err
	}
	if j.state.Phase != phaseCopying {
		return j.recheck(inv, ran)
	}

	if err := j.copyAll(ctx, inv); err != nil {
		return nil, err
	}
	return []string{j.state.notice()}, nil
}

func (j *Job) log(format string, args ...any) {
	j.logged = time.Now()
	fmt.Fprintf(j.target.Log, "Takeover: "+format+"\n", args...)
}

func (j *Job) progress(line func() string) {
	const interval = 5 * time.Second
	if time.Since(j.logged) >= interval {
		text := line()
		j.target.Status(text)
		j.log("%s", text)
	}
}

// warn reports a difference between MinIO and Hangar that does not hide an object from clients.
func (j *Job) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(j.state.Warnings, text) {
		j.state.Warnings = append(j.state.Warnings, text)
	}
	j.log("warning: "+format, args...)
}

// fail reports missing data other than a single version.
func (j *Job) fail(name string, why any) {
	item := ledger.Item{Name: name, Detail: fmt.Sprint(why)}
	j.ledger.Record(migrate.SettingUnread, item)
	j.log("failed: %s", item)
}

// record logs the result of a bucket, and adds it to the ledger. A setting that Hangar cannot have
// does not stop the start, because no further attempt would help: it stops the cleanup instead.
func (j *Job) record(c migrate.Copied, err error) {
	if err != nil {
		j.fail(c.Bucket, err)
	}
	for _, g := range c.Report {
		for _, item := range g.Items {
			switch g.Outcome {
			case migrate.SettingMissing:
				j.warn("%s of %s not taken over: %s", item.Name, c.Bucket, item.Detail)
			case migrate.SettingDiffers:
				j.log("note: %s of %s: %s", item.Name, c.Bucket, item.Detail)
			case migrate.SettingUnread:
				j.log("failed: %s of %s: %s", item.Name, c.Bucket, item.Detail)
			default:
				j.log("%s: %s/%s", g.Reason, c.Bucket, item)
			}
		}
		if g.Outcome != migrate.SettingMissing {
			j.ledger.Add(g)
		}
	}
}

func (j *Job) failures() int64 { return j.ledger.Report().Count(ledger.Failed) }

// checkComplete returns an error unless the takeover may go on with the failures so far.
func (j *Job) checkComplete(ctx context.Context) error {
	j.state.Incomplete = j.failures() > 0
	if j.state.Incomplete && !j.allows(optionPartial) && ctx.Err() == nil {
		return fmt.Errorf("the takeover is incomplete: see the %d failures above. MinIO's files are unchanged. Remove the cause "+
			"and start again, roll back to MinIO, or set %s=%s to serve without these objects and users", j.failures(), Variable, optionPartial)
	}
	return ctx.Err()
}

// recheck handles a volume that MinIO has used since the takeover. If MinIO has changed data, the
// operator must choose between keeping Hangar's store and copying again.
func (j *Job) recheck(inv inventory, ran string) ([]string, error) {
	notice := j.state.notice()
	switch {
	case inv.fingerprint == j.state.Fingerprint:
	case j.allows(optionKeep):
		notice = "MinIO has changed the volume since the takeover. Hangar serves its own store, without these changes."
	case j.allows(optionAgain) && (j.state.AgainUsed || len(inv.bytesOf) == 0):
		return nil, fmt.Errorf("MinIO has changed the volume, but %s=%s is left over from the last takeover, or MinIO has no objects. "+
			"It would hide all that clients wrote to Hangar: start once without it", Variable, optionAgain)
	case j.allows(optionAgain):
		j.state.Phase = phaseOutdated
		return nil, cmp.Or(j.state.write(j.Store), ErrAgain)
	default:
		return nil, fmt.Errorf("MinIO has changed objects, settings or users since the takeover of %s, and Hangar's store does not have these changes. "+
			"Set %s=%s to set that store aside and take the volume over from scratch, or %[2]s=%[4]s to serve it as it is",
			j.state.Finished.Format(time.DateOnly), Variable, optionAgain, optionKeep)
	}
	j.state.LastRun = ran
	return []string{notice}, j.state.write(j.Store)
}

func (j *Job) copyAll(ctx context.Context, inv inventory) error {
	if !j.state.SpaceChecked { // check only once: on a resumed run, the partial copy has used up free space
		if err := j.fitCopies(ctx, inv); err != nil {
			return err
		}
		j.state.SpaceChecked = true
		if err := j.state.write(j.Store); err != nil {
			return err
		}
	}

	j.log("copying %d buckets with %s versions, %s", len(j.state.Buckets), terminal.Count(inv.versions), terminal.Bytes(inv.bytes))
	for _, text := range j.drives.Missing {
		j.log("missing: %s", text)
	}

	for _, text := range j.drives.Lost {
		j.fail("drives", text)
	}
	if err := j.copyUsers(ctx); err != nil {
		return err
	}
	if err := j.copyBuckets(ctx, inv); err != nil {
		return err
	}
	if lastRun(j.Drives) != j.state.LastRun {
		return errors.New("MinIO has used the volume during the takeover: stop MinIO, and start Hangar again")
	}

	if err := j.checkComplete(ctx); err != nil {
		return err
	}
	for _, bucket := range j.state.Buckets {
		j.finishBucket(ctx, bucket)
	}

	if err := j.checkComplete(ctx); err != nil {
		return err
	}
	j.state.Phase = phaseServing
	j.state.Fingerprint = inv.fingerprint
	j.state.Finished = time.Now().UTC()
	j.state.Copied = nil
	if err := j.state.write(j.Store); err != nil {
		return err
	}
	j.log("finished; %d failed, %d with a warning", j.failures(), len(j.state.Warnings))
	return nil
}

func (j *Job) copyUsers(ctx context.Context) error {
	ids, err := miniousers.FromDrives(j.drives, j.RootUser, j.RootPassword)
	if err != nil && !j.allows(optionPartial) { // usually a missing key: stop before hours of copying
		return fmt.Errorf("MinIO's users cannot be read: %w. To serve without them, set %s=%s", err, Variable, optionPartial)
	}
	if err != nil {
		j.fail("users", err)
		return nil
	}

	users := ids.Convert(j.RootUser, time.Now())
	done, err := users.Submit(ctx, j.target.ImportUsers)
	if err != nil {
		return fmt.Errorf("import users: %w", err)
	}

	j.log("%s", miniousers.Summary(done))
	for _, text := range done.Failures {
		j.warn("not imported: %s", text)
	}

	for _, text := range done.Warnings {
		j.warn("%s", text)
	}
	return nil
}

// options returns the options of the copy. No client has written to the store, so whatever differs
// there is left from an interrupted attempt.
func (j *Job) options() migrate.Options {
	return migrate.Options{KeyID: j.target.S3.KeyID, KeepIDs: true, Overwrite: true, Takeover: true}
}

// maxNotCopied bounds a bucket's list in state.NotCopied. The entry unlisted marks a list as incomplete.
const maxNotCopied, unlisted = 10_000, "*"

func versionName(key, id string) string { return cmp.Or(id, "null") + " " + key }

func (j *Job) noteNotCopied(bucket, name string) {
	if n := len(j.state.NotCopied[bucket]); n == maxNotCopied {
		name = unlisted
	} else if n > maxNotCopied {
		return
	}
	j.state.NotCopied[bucket] = append(j.state.NotCopied[bucket], name)
}

func (j *Job) copyBuckets(ctx context.Context, inv inventory) error {
	var before int64
	o := j.options()
	j.state.NotCopied = map[string][]string{}
	o.OnOutcome = func(v migrate.Outcome) {
		if v.Result == migrate.ResultFailed {
			j.noteNotCopied(v.Bucket, versionName(v.Key, v.VersionID))
		}
	}

	o.Progress = func(c migrate.Copied) {
		j.progress(func() string {
			done := min(before+c.SameBytes+c.Sent, inv.bytes)
			return fmt.Sprintf("%s of %s (%d %%), at version %s of bucket %s", terminal.Bytes(done), terminal.Bytes(inv.bytes), 100*done/max(inv.bytes, 1), terminal.Count(c.Objects), c.Bucket)
		})
	}

	for _, bucket := range j.state.Buckets {
		if !slices.Contains(j.state.Copied, bucket) {
			if err := j.copyBucket(ctx, bucket, inv.bytesOf[bucket], o); err != nil {
				return err
			}
		}
		before += inv.bytesOf[bucket]
	}
	return nil
}

func (j *Job) copyBucket(ctx context.Context, bucket string, size int64, o migrate.Options) error {
	failures := j.failures()
	c, err := migrate.Bucket(ctx, j.drives.Source(), j.target.S3, bucket, o)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err == nil && c.Failed == 0 && c.NewBytes+c.SameBytes < size {
		err = fmt.Errorf("only %d of its %d bytes were found for the copy: check the drives", c.NewBytes+c.SameBytes, size)
	}

	j.record(c, err)
	if err != nil || len(j.drives.Lost) > 0 {
		j.noteNotCopied(bucket, unlisted)
	}

	for _, path := range j.drives.Unknown(bucket) { // MinIO did not serve unknown files either, and a cleanup keeps them
		j.log("warning: %s not taken over: %s", path, diskstore.UnknownFile)
	}
	j.log("bucket %s: %s versions copied, %s already present, %s failed", bucket, terminal.Count(c.New), terminal.Count(c.Same), terminal.Count(c.Failed))
	if j.failures() > failures || len(j.drives.Lost) > 0 {
		return nil
	}
	j.state.Copied = append(j.state.Copied, bucket)
	return j.state.write(j.Store)
}

// finishBucket applies the settings that would have interfered with the copy, or with a second attempt.
func (j *Job) finishBucket(ctx context.Context, bucket string) {
	j.record(migrate.Finish(ctx, j.drives.Source(), j.target.S3, bucket, j.options()))
	b, err := j.drives.Bucket(bucket)
	if err == nil && b.Quota != 0 {
		err = j.setQuota(ctx, bucket, b.Quota)
	}
	if err != nil {
		j.fail("quota of "+bucket, err)
	}
}

func (j *Job) setQuota(ctx context.Context, bucket string, bytes int64) error {
	answer, err := j.target.Management.Manage(ctx, adminapi.ManagementCall{
		KeyID: j.target.S3.KeyID, Method: http.MethodPut, Command: "set-bucket-quota", Query: url.Values{"bucket": {bucket}}, Body: fmt.Appendf(nil, `{"size":%d}`, bytes),
	})
	if err == nil && answer.Status != http.StatusOK {
		err = errors.New(string(answer.Body))
	}
	return err
}
