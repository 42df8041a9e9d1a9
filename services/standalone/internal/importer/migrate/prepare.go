package migrate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/shared/wire/remote"
)

// versioning returns the versioning state of a bucket. The result is empty if versioning was never
// enabled, or if the store does not support versioning.
func versioning(ctx context.Context, c *s3.Client) (types.BucketVersioningStatus, error) {
	return retry(ctx, func() (types.BucketVersioningStatus, error) {
		out, err := c.GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: anyBucket})
		if remote.NotSet(err) {
			return "", nil
		}
		if err != nil {
			return "", err
		}
		return out.Status, nil
	})
}

func (m *migration) setVersioning(ctx context.Context, s types.BucketVersioningStatus) error {
	_, err := m.to.Settings().PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: anyBucket, VersioningConfiguration: &types.VersioningConfiguration{Status: s}})
	return err
}

// prepare checks both stores, creates the target bucket, and copies the settings that precede the
// objects.
func (m *migration) prepare(ctx context.Context) error {
	here, err := m.from.Clock(ctx)
	if remote.Status(err) == http.StatusNotFound {
		return errors.New("the source has no such bucket")
	}
	if err != nil {
		return errors.New("the source bucket cannot be accessed: " + remote.Text(err))
	}
	if err := m.examineSource(ctx); err != nil {
		return err
	}

	there, err := m.to.Clock(ctx)
	if remote.Status(err) == http.StatusNotFound {
		if _, err := m.to.Settings().CreateBucket(ctx, &s3.CreateBucketInput{Bucket: anyBucket, ObjectLockEnabledForBucket: &m.locked}); err != nil {
			return fmt.Errorf("it cannot be created: %s", remote.Text(err))
		}
		there, err = m.to.Clock(ctx)
	}
	if err != nil {
		return errors.New("the target bucket cannot be accessed: " + remote.Text(err))
	}

	const exact = 5 * time.Second // ignore a skew that clock resolution and latency can explain
	m.skew = there - here
	if m.skew.Abs() < exact {
		m.skew = 0
	}
	if m.locked {
		config, err := m.to.ObjectLock(ctx)
		if err != nil && !isRefusal(err) {
			return errors.New("cannot read the target's Object Lock configuration: " + remote.Text(err))
		}
		m.targetLocked = config.Enabled
	}
	if m.versioned {
		if err := m.prepareVersioning(ctx); err != nil {
			return err
		}
	}
	if m.versioned && m.o.KeepIDs {
		if m.keepsIDs, err = m.takesIDs(ctx); err != nil {
			return errors.New("cannot determine whether the target preserves version ids: " + remote.Text(err))
		}
	}
	return nil
}

// examineSource finds out whether the source bucket has versioning and Object Lock.
func (m *migration) examineSource(ctx context.Context) (err error) {
	if m.sourceVersioning, err = versioning(ctx, m.from.Settings()); err == nil && m.sourceVersioning != "" {
		_, err = retry(ctx, func() ([]remote.Version, error) {
			return m.from.Pages(remote.Query{Versions: true, FirstPage: 1}).Next(ctx)
		})
	}
	if err != nil {
		m.sourceVersioning = ""
		err = m.handleDenied(hiddenVersions, "s3:GetBucketVersioning and s3:ListBucketVersions", err)
	}

	config, refused := retry(ctx, func() (remote.ObjectLock, error) { return m.from.ObjectLock(ctx) })
	m.locked = config.Enabled
	if refused != nil {
		refused = m.handleDenied(hiddenLocks, "s3:GetBucketObjectLockConfiguration", refused)
	}
	m.versioned = m.sourceVersioning != ""
	return errors.Join(err, refused)
}

// prepareVersioning enables versioning in the target for the copy. If the target does not support
// versioning, only current objects are copied.
func (m *migration) prepareVersioning(ctx context.Context) (err error) {
	if m.targetVersioning, err = versioning(ctx, m.to.Settings()); err == nil && m.targetVersioning != "" {
		_, err = m.to.Pages(remote.Query{Versions: true, FirstPage: 1}).Next(ctx)
	}
	if remote.Status(err) == http.StatusForbidden && isRefusal(err) || remote.Unsupported(err) {
		m.versioned = false
		m.recordSetting(SettingMissing, hiddenVersions, "the target does not show its versions ("+remote.Text(err)+"), so only current objects are copied")
		return nil
	}
	if err != nil {
		return errors.New("cannot read the target's versioning state: " + remote.Text(err))
	}

	if m.targetRules, err = m.readTargetRules(ctx); err != nil && !isRefusal(err) { // without the rules, expired versions are copied again
		return errors.New("cannot read the target's lifecycle rules: " + remote.Text(err))
	}
	if err := m.planVersioning(ctx); err != nil || m.targetVersioning == types.BucketVersioningStatusEnabled {
		return err
	}

	err = m.setVersioning(ctx, types.BucketVersioningStatusEnabled)
	if err != nil && !isRefusal(err) {
		return errors.New("cannot enable versioning in the target: " + remote.Text(err))
	}
	if err != nil {
		m.versioned = false
		m.recordSetting(SettingMissing, hiddenVersions, "the target has no versioning ("+remote.Text(err)+"), so only current objects are copied")
	}
	return nil
}

// suspendNote says that a run has enabled versioning for the copy, and has yet to suspend it.
const suspendNote = "suspend versioning"

// planVersioning decides whether versioning is suspended after the copy, and saves the decision
// before versioning is enabled. A bucket that has a state of its own keeps it.
func (m *migration) planVersioning(ctx context.Context) error {
	const suspended = types.BucketVersioningStatusSuspended
	final := m.targetVersioning
	switch {
	case final == "" || m.o.Overwrite:
		final = m.sourceVersioning
	case m.o.Notes.Get(suspendNote) != "":
		final = suspended
	}
	if final != m.sourceVersioning {
		m.recordSetting(SettingMissing, "versioning", ErrTargetDiffers.Error())
	}
	m.suspend = final == suspended
	return m.o.Notes.Set(ctx, suspendNote, map[bool]string{true: "yes"}[m.suspend])
}

// restoreVersioning carries out the decision of planVersioning, also after an interruption.
func (m *migration) restoreVersioning(ctx context.Context) {
	if !m.suspend || !m.versioned {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	err := m.setVersioning(ctx, types.BucketVersioningStatusSuspended)
	if err == nil {
		err = m.o.Notes.Set(ctx, suspendNote, "")
	}
	if err != nil {
		m.recordSetting(SettingUnread, "versioning", errorText(err))
	}
}
