// Package importcmd implements hangar import, which moves data in from other stores.
package importcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/time/rate"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/importer/diskstore"
	"hangar.example/hangar.git/services/standalone/internal/importer/garage"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/wire/remote"
)

// importer holds the flags and the state of hangar import.
type importer struct {
	s3, report                   string
	back, overwrite, remove      bool
	partial, users               bool
	parallel                     int
	acceptNewer, acceptPlaintext bool
	acceptUsers, reset           bool
	follow                       bool
	pause                        time.Duration

	at       string // identifies the other store
	formerID string // the sourceID of the other store, if it has had another URL
	stateDir string // empty if there is none
	api      *adminclient.Client
	key      *temporaryKey
	drives   *diskstore.Store // nil unless the source is MinIO's drives

	garageAdmin, garageK2V, k2v  string
	acceptMissing, strict, merge bool
	garage                       *garage.Import // nil unless the source is Garage
	catalog                      *migrate.Catalog
	// bucketIDs identifies the target buckets of the current pass, because a bucket can have several aliases.
	bucketIDs []adminv2.BucketID
	// rest has the outcomes of the current pass that belong to no bucket.
	rest *ledger.Ledger
	// datesBuckets says that the creation times of the source's buckets never change. Amazon's can.
	datesBuckets bool
	// stateLost says that an earlier import has copied a bucket of this pass, and its state is missing.
	stateLost bool
}

// Command returns hangar import.
func Command(c *command.CLI) *cobra.Command {
	const defaultPause = 5 * time.Second
	m := &importer{}
	cmd := &cobra.Command{
		Use: "import FROM... [BUCKET...]", GroupID: "care", Short: "Import buckets from MinIO, Garage, Amazon S3, any other S3 store, or MinIO's drives", Args: cobra.MinimumNArgs(1),
		Long: `Copy the named buckets, or all buckets, from the S3 store at the URL FROM; "aws"
means Amazon S3. Credentials are read from AWS_ACCESS_KEY_ID and
AWS_SECRET_ACCESS_KEY. Settings, metadata, times, tags, versions, retention and
legal holds are copied too, and each copy is compared with its original. --back
copies from Hangar to the other store.

Repeat the command after an interruption, and once more after clients have stopped
writing to the old store; --follow repeats it until it is stopped. Each run copies
the source's changes since the last run, and keeps the changes that were made in the
target. No object is deleted unless you pass --delete.

From MinIO, users, groups, policies and service accounts are imported too, with
their secrets, unless buckets are named. Later runs also apply their revocation.

From Garage, --garage-admin and its admin token in GARAGE_ADMIN_TOKEN replace the
credentials, and also bring keys, permissions, aliases and quotas. --garage-k2v adds
K2V items. See docs/reference/garage.md.

The exit code is 0 if the target equals the source, and 6 if data, a user, a policy,
Object Lock or default encryption differs. Other settings that the target lacks are
listed; see --strict.

If MinIO no longer runs, FROM lists its drives: the directories that it was started
on. They are only read, and some may be missing. Encrypted objects need
MINIO_KMS_SECRET_KEY. See docs/reference/import.md and
docs/reference/minio-disks.md.`,
		Example: "  AWS_ACCESS_KEY_ID=minioadmin AWS_SECRET_ACCESS_KEY=… hangar import http://old:9000\n  hangar import http://old:9000 photos music\n  hangar import /srv/minio\n  hangar import /mnt/disk{1...4} photos",
		RunE:    func(cmd *cobra.Command, args []string) error { return m.run(c, cmd, args) },
	}

	cmd.Flags().StringVar(&m.s3, "s3", "", "URL of Hangar's S3 endpoint (default from --data, else http://127.0.0.1:3900)")
	cmd.Flags().BoolVar(&m.back, "back", false, "copy from Hangar to the other store")
	cmd.Flags().StringVar(&m.report, "report", "", "write the result for each object to this CSV file")
	cmd.Flags().BoolVar(&m.overwrite, "overwrite", false, "overwrite objects, settings and users that were changed in the target; also reads all earlier copies, and replaces unreadable ones")
	cmd.Flags().BoolVar(&m.remove, "delete", false, "delete the copies of objects and versions that were deleted in the source; with --overwrite, all that the source lacks")
	cmd.Flags().BoolVar(&m.partial, "partial", false, "skip noncurrent versions, tags, locks and settings that the key may not read; the report lists them")
	cmd.Flags().BoolVar(&m.users, "users", false, "import MinIO's users, groups, policies and service accounts (default: if no bucket is named)")
	cmd.Flags().IntVar(&m.parallel, "parallel", 0, "how many objects are copied at once (default 16)")
	cmd.Flags().BoolVar(&m.acceptMissing, "accept-missing", false, "exit with 0 even if the target cannot have some settings; --partial implies it")
	cmd.Flags().BoolVar(&m.strict, "strict", false, "exit with 6 if the target lacks any setting, such as a replication rule; --garage-admin implies it")
	cmd.MarkFlagsMutuallyExclusive("strict", "accept-missing")
	cmd.Flags().BoolVar(&m.acceptNewer, "accept-newer", false, "exit with 0 even if the target has changes of its own, as it does after the switch")
	cmd.Flags().BoolVar(&m.acceptUsers, "accept-users", false, "exit with 0 even if Hangar has users that MinIO lacks, and that may have come from it; check the listed ones first")
	cmd.Flags().BoolVar(&m.reset, "reset", false, "discard the state of the buckets' objects at the last import, and compare them as in a first run")
	cmd.Flags().BoolVar(&m.acceptPlaintext, "accept-plaintext", false, "copy encrypted objects even if the target does not encrypt them")
	cmd.Flags().BoolVar(&m.follow, "follow", false, "repeat until stopped, and show how far the target is behind")
	cmd.Flags().DurationVar(&m.pause, "pause", defaultPause, "the time between two passes of --follow")
	cmd.MarkFlagsMutuallyExclusive("follow", "overwrite")
	cmd.MarkFlagsMutuallyExclusive("follow", "report")
	cmd.MarkFlagsMutuallyExclusive("follow", "reset")
	cmd.Flags().StringVar(&m.garageAdmin, "garage-admin", "", "URL of Garage's Admin API; the token is read from GARAGE_ADMIN_TOKEN or GARAGE_ADMIN_TOKEN_FILE")
	cmd.Flags().StringVar(&m.garageK2V, "garage-k2v", "", "URL of Garage's K2V API")
	cmd.Flags().StringVar(&m.k2v, "k2v", "", "URL of Hangar's K2V endpoint (default from --data)")
	cmd.Flags().BoolVar(&m.merge, "merge", false, "treat a bucket of the source and a bucket with its name as the same, although it did not come from there")
	return cmd
}

// externalStore returns the address and the credentials of the other S3 store.
func (m *importer) externalStore(at string) (s migrate.Store, err error) {
	s = migrate.Store{
		Endpoint: at, Region: cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
		KeyID: os.Getenv("AWS_ACCESS_KEY_ID"), Secret: os.Getenv("AWS_SECRET_ACCESS_KEY"), Token: os.Getenv("AWS_SESSION_TOKEN"),
	}
	if at == "aws" {
		s.Endpoint = ""
	} else if u, err := url.Parse(at); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return s, fmt.Errorf("%q is not a URL such as http://old:9000", at)
	}
	if m.garageAdmin != "" {
		s.KeyID = "" // the import creates its own key
	} else if s.KeyID == "" || s.Secret == "" {
		return s, errors.New("set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to a key of the other store; for Garage, see --garage-admin")
	}
	s.Transport, err = remote.BundleTransport(os.Getenv)
	return s, err
}

// source parses the arguments, and returns the source store, a string that identifies the source,
// and the buckets to copy. The source is another S3 server, or an in-process store that serves
// MinIO's drives.
func (m *importer) source(args []string) (s migrate.Store, at string, buckets []string, err error) {
	if m.parallel < 0 {
		return s, "", nil, command.UsageError(errors.New("--parallel cannot be less than 1"))
	}
	if m.users && m.back {
		return s, "", nil, command.UsageError(errors.New("--users and --back are mutually exclusive"))
	}
	if m.garageAdmin == "" && m.garageK2V != "" || m.garageAdmin != "" && (m.back || m.users) {
		return s, "", nil, command.UsageError(errors.New("--garage-k2v needs --garage-admin, which excludes --back and --users"))
	}

	if folders, buckets := diskstore.Folders(args); len(folders) > 0 && m.garageAdmin == "" {
		if m.follow {
			return s, "", nil, command.UsageError(errors.New("--follow needs the URL of a running store"))
		}
		s, err = m.openDrives(folders)
		if err != nil {
			return s, "", nil, err
		}
		return s, m.drives.ID, buckets, nil
	}
	s, err = m.externalStore(args[0])
	return s, args[0], args[1:], command.UsageError(err)
}

func (m *importer) run(c *command.CLI, cmd *cobra.Command, args []string) (err error) {
	log.SetOutput(io.Discard) // net/http writes unsolicited responses to the standard logger
	if m.follow && c.JSON() {
		return command.UsageError(errors.New("--follow and --json are mutually exclusive"))
	}
	old, at, buckets, err := m.source(args)
	if err != nil {
		return err
	}
	if m.drives != nil {
		defer func() { err = errors.Join(err, m.drives.Close()) }()
	}

	m.at = at
	hangar, err := m.connect(c, cmd, buckets)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.key.delete(cmd.Context())) }()

	report, err := newCSVReport(m.report)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, report.close()) }()

	pass := func() (passResult, error) { return m.pass(c, cmd, old, hangar, buckets, report) }
	if m.follow {
		return m.followSource(cmd, pass)
	}
	result, err := pass()
	if err = cmp.Or(err, m.verdict(result)); err != nil {
		return err
	}
	if err = m.checkLost(c, cmd); err != nil || c.JSON() {
		return err
	}
	p := c.Page(cmd)
	p.Line(result.proof())
	return p.Flush()
}

// connect creates the temporary key, and returns Hangar's S3 API.
func (m *importer) connect(c *command.CLI, cmd *cobra.Command, buckets []string) (s migrate.Store, err error) {
	if m.api, err = c.API(); err != nil {
		return s, err
	}
	if m.stateDir, err = makeStateDir(); err != nil {
		cmd.PrintErrf("%s (%v).\n", withoutStateDir, err)
	}
	if m.key, err = createTemporaryKey(cmd.Context(), m.api, m.stateDir, m.at, buckets); err != nil {
		return s, err
	}

	kept, _ := datadir.ReadAccess(adminclient.DataDir(c.Dir(), os.Environ())) // absent when run on another machine
	s = migrate.Store{Endpoint: cmp.Or(m.s3, kept.S3Endpoint, "http://127.0.0.1:3900"), Region: kept.Region, KeyID: m.key.id, Secret: m.key.secret}
	m.k2v = cmp.Or(m.k2v, kept.K2VEndpoint)
	s.Transport, _ = m.api.HTTP.Transport.(*http.Transport)
	return s, nil
}

// pass compares and copies everything once, and prints the report.
func (m *importer) pass(c *command.CLI, cmd *cobra.Command, old, hangar migrate.Store, buckets []string, report *csvReport) (passResult, error) {
	m.rest, m.garage, m.stateLost = &ledger.Ledger{}, nil, false
	m.bucketIDs = nil
	done, err := m.copy(c, cmd, old, hangar, buckets, report)
	if m.garage != nil {
		err = errors.Join(err, m.garage.End(cmd.Context()))
		m.rest.Add(m.garage.Ledger.Report()...)
	}
	if len(done) > 0 || err == nil { // print the results even after an interruption
		err = errors.Join(err, c.Print(cmd, done, func(p *terminal.Page) { printImported(p, done, m) }))
	}
	if cmd.Context().Err() != nil {
		return passResult{}, cmp.Or(err, cmd.Context().Err())
	}
	if errors.Is(err, errOtherImport) {
		return passResult{}, err
	}

	err = errors.Join(err, m.importRest(c, cmd, old, len(buckets) == 0))
	var all ledger.Ledger
	all.Add(m.rest.Report()...)
	report.addOthers("", m.rest.Report())
	for _, b := range done {
		all.Add(b.Report...)
	}
	return passResult{done, all.Report()}, err
}

// copy copies the named buckets, or all buckets.
func (m *importer) copy(c *command.CLI, cmd *cobra.Command, old, hangar migrate.Store, names []string, report *csvReport) ([]migrate.Copied, error) {
	if len(names) == 0 && m.back {
		return nil, command.UsageError(errors.New("name the buckets to copy"))
	}

	progress := terminal.NewProgress(cmd.ErrOrStderr())
	buckets, err := m.findBuckets(cmd.Context(), &old, hangar, names, ShowProgress(progress))
	if err != nil {
		return nil, errors.Join(err, progress.Clear())
	}

	o := migrate.Options{Parallel: m.parallel, Overwrite: m.overwrite, Delete: m.remove, Partial: m.partial, AcceptPlaintext: m.acceptPlaintext, OnOutcome: report.add}
	if !m.back {
		o.KeyID, o.KeepIDs = hangar.KeyID, true
	}

	left := func(migrate.Copied) string { return "" }
	o.Progress = func(b migrate.Copied) {
		_ = progress.Show(fmt.Sprintf("%s: checked %s, %s; %s copied, %s failed%s\n", b.Bucket, terminal.Plural(b.Objects, "object"), terminal.Bytes(b.Bytes), terminal.Bytes(b.Sent), terminal.Count(b.Failed), left(b)))
	}
	if !progress.Live() {
		o.Progress = throttle(time.Minute, o.Progress)
	}

	var failed error
	done := []migrate.Copied{}
	for _, b := range buckets {
		if m.drives != nil {
			left = estimate(m.drives.Used(garage.Name(&b)), time.Now())
		}

		one, err := m.copyBucket(c, cmd, old, hangar, &b, o)
		if err != nil && one.Failed == 0 && cmd.Context().Err() == nil { // otherwise the table would show the bucket as complete
			one.Record(migrate.ResultFailed.Outcome(), "*", err.Error())
		}

		report.addOthers(one.Bucket, one.Report)
		done = append(done, one)
		failed = errors.Join(failed, err)
		if cmd.Context().Err() != nil || errors.Is(err, errOtherImport) {
			break
		}
	}
	return done, errors.Join(failed, progress.Clear())
}

func (m *importer) copyBucket(c *command.CLI, cmd *cobra.Command, old, hangar migrate.Store, b *adminv2.BucketInfo, o migrate.Options) (one migrate.Copied, err error) {
	ctx := cmd.Context()
	name := garage.Name(b)
	lookup := adminclient.GetBucketInfo.With("globalAlias", name)
	var paired *migrate.NotedBucket
	var origin string
	if m.garage == nil || b.ID == "" && b.Created.IsZero() { // Garage lists every bucket that the key can use
		o.Notes = m.catalog.Notes(name)
		if origin, err = m.checkSameBucket(o.Notes, b.Created); err != nil {
			return migrate.Copied{Bucket: name}, fmt.Errorf("bucket %s: %w", name, err)
		}
		if err = m.key.claim(ctx, lookup); adminclient.HasStatus(err, http.StatusNotFound) && !m.back {
			err = nil // the import creates the bucket
		}
	} else if paired, err = m.garage.Pair(ctx, b); err == nil {
		o.Notes, o.SourceName, o.TargetName = paired.Notes, string(b.ID), string(paired.ID)
		lookup = adminclient.GetBucketInfo.With("id", string(paired.ID))
	}
	o.OpenState = func(ctx context.Context) (*migrate.State, error) {
		if origin != "" { // the target bucket exists by now
			if err := o.Notes.Set(ctx, createdNote, origin); err != nil {
				return nil, err
			}
		}
		return m.openState(ctx, lookup, o.Notes.Get(sourceNote) == m.sourceView(old))
	}

	switch {
	case err != nil:
		return migrate.Copied{Bucket: name}, fmt.Errorf("bucket %s: %w", name, err)
	case m.back:
		o.Notes, o.SourceName, o.TargetName = nil, o.TargetName, ""
		return migrate.Bucket(ctx, hangar, old, name, o)
	}

	switch one, err = migrate.Bucket(ctx, old, hangar, name, o); {
	case err != nil:
	case paired != nil:
		m.garage.Finish(ctx, b, paired, &one)
	default:
		if one.FromMinIO {
			m.finishBucket(c, cmd, old, o.Notes, &one)
		}
		err = o.Notes.Set(ctx, sourceNote, m.sourceView(old))
	}
	return one, err
}

// ShowProgress returns a function that shows a line: often on a terminal, else once a minute.
func ShowProgress(progress *terminal.Progress) func(line string) {
	pause := time.Minute
	if progress.Live() {
		pause = time.Second / 10
	}
	return throttle(pause, func(line string) { _ = progress.Show(line + "\n") })
}

// throttle returns a function that runs the callback at most once per interval, and not during the
// first interval.
func throttle[T any](pause time.Duration, show func(T)) func(T) {
	limit := &rate.Sometimes{Interval: pause}
	limit.Do(func() {}) // the first call would always pass
	return func(b T) { limit.Do(func() { show(b) }) }
}
