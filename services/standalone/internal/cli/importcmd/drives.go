package importcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/eta"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/importer/diskstore"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/threeway"
)

// openDrives opens the drives of a stopped MinIO as an S3 store.
func (m *importer) openDrives(folders []string) (s migrate.Store, err error) {
	if m.back {
		return s, command.UsageError(errors.New("drives are read-only: --back needs the URL of a running store"))
	}
	if m.drives, err = diskstore.Open(folders, os.Getenv("MINIO_KMS_SECRET_KEY")); err != nil {
		return s, err
	}
	if lost := m.drives.Lost; len(lost) > 0 && !m.partial {
		return s, errors.Join(errors.New("some objects cannot even be listed:\n  "+strings.Join(lost, "\n  ")+
			"\nList more drives, or copy the readable objects with --partial"), m.drives.Close())
	}
	m.drives.Partial = m.partial
	return m.drives.Source(), nil
}

// finishBucket copies the quota of a MinIO bucket. For drives, it also reports lost objects and files
// that belong to no object.
func (m *importer) finishBucket(c *command.CLI, cmd *cobra.Command, from migrate.Store, notes *migrate.Notes, b *migrate.Copied) {
	if m.drives != nil {
		for _, lost := range m.drives.Lost {
			b.Record(migrate.SettingUnread, "objects", lost)
		}
		for _, path := range m.drives.Unknown(b.Bucket) {
			b.Record(migrate.SettingUnread, path, diskstore.UnknownFile)
		}
	}

	size, err := m.readQuota(cmd.Context(), from, b.Bucket)
	if err == nil && (size > 0 || notes.Get(quotaNote) != "") {
		err = m.setQuota(c, cmd, b.Bucket, notes, size)
	}

	switch {
	case errors.Is(err, errQuotaHidden):
		b.Record(migrate.SettingDiffers, "quota", err.Error())
	case errors.Is(err, migrate.ErrTargetChanged):
		b.Record(migrate.SettingChanged, "quota", err.Error())
	case errors.Is(err, migrate.ErrTargetDiffers):
		b.Record(migrate.SettingMissing, "quota", err.Error())
	case err != nil:
		b.Record(migrate.SettingUnread, "quota", err.Error())
	}
}

var errQuotaHidden = errors.New("if there is one, it is not copied: reading it needs admin:GetBucketQuota")

// readQuota returns the size quota of a MinIO bucket, or 0.
func (m *importer) readQuota(ctx context.Context, from migrate.Store, bucket string) (int64, error) {
	if m.drives != nil {
		b, err := m.drives.Bucket(bucket)
		return b.Quota, err
	}

	store, err := from.Open("")
	if err != nil {
		return 0, err
	}
	defer store.Close()

	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	resp, err := store.Raw(ctx, http.MethodGet, "minio/admin/v3/get-bucket-quota", url.Values{"bucket": {bucket}}, nil)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()

	var q struct{ Quota, Size int64 }
	switch status := resp.StatusCode; {
	case status == http.StatusOK:
		err = json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&q)
	case status >= http.StatusInternalServerError && status != http.StatusNotImplemented:
		err = fmt.Errorf("MinIO answers %s", resp.Status)
	case status != http.StatusNotFound:
		err = errQuotaHidden
	}
	return max(q.Quota, q.Size), err
}

// quotaNote holds the size quota that the last import has copied.
const quotaNote = "quota"

// setQuota makes the size quota of a bucket follow MinIO's, which is 0 for none.
func (m *importer) setQuota(c *command.CLI, cmd *cobra.Command, name string, notes *migrate.Notes, size int64) error {
	b, err := c.FindBucket(cmd, name)
	if err != nil {
		return err
	}
	var want, have string
	if b.Quotas.MaxSize != nil {
		have = strconv.FormatInt(*b.Quotas.MaxSize, 10)
	}
	b.Quotas.MaxSize = nil
	if size > 0 {
		want, b.Quotas.MaxSize = strconv.FormatInt(size, 10), &size
	}

	switch verdict := threeway.Compare(threeway.Agreed(notes.Get(quotaNote)), want, have); {
	case verdict == threeway.Equal:
	case verdict.FollowsSource() || m.overwrite:
		_, err = c.Call(cmd, adminclient.UpdateBucket(adminv2.BucketUpdate{Quotas: new(adminv2.QuotaUpdate(b.Quotas))}).With("id", string(b.ID)).Request)
	case verdict.OnlyDestination():
		err = migrate.ErrTargetChanged
	default:
		err = migrate.ErrTargetDiffers
	}
	if err != nil {
		return err
	}
	return notes.Set(cmd.Context(), quotaNote, want)
}

// estimate returns a function that formats the progress and the remaining time of a copy, given the
// total size in bytes. The text is empty if the total size is unknown (0).
func estimate(total int64, began time.Time) func(migrate.Copied) string {
	var rate eta.Estimator
	rate.Record(began, 0)
	return func(b migrate.Copied) string {
		done := b.SameBytes + b.Sent
		rate.Record(time.Now(), b.Sent)
		rest, known := rate.Left(total - done)
		if !known || done >= total {
			return ""
		}
		const percent = 100
		return fmt.Sprintf("; %d %% of %s, about %s left", done*percent/total, terminal.Bytes(total), roundEstimate(rest))
	}
}

// roundEstimate formats an estimated duration, rounded to minutes or, below a minute, to seconds.
func roundEstimate(d time.Duration) string {
	if d < time.Minute {
		return d.Round(time.Second).String()
	}
	return strings.TrimSuffix(d.Round(time.Minute).String(), "0s")
}
