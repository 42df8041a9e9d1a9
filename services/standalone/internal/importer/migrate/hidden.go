package migrate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/wire/remote"
)

// Amazon S3 and MinIO silently omit the headers for object tags, retention and legal holds if the
// access key may not read that data. A missing header therefore proves nothing. The data is
// requested from the source with the dedicated S3 operation, which fails if the permission is
// missing.

// The kinds of data that a source may withhold, as named in reports.
const (
	hiddenVersions = "old versions"
	hiddenTags     = "tags of objects"
	hiddenLocks    = "retentions and legal holds"
	hiddenMetadata = "metadata that no header can hold"
)

// errHidden means that the source withholds data of an object. Without Options.Partial the object
// is then not copied, because later runs would mistake the incomplete copy for a complete copy.
var errHidden = errors.New("the source does not report it")

// readError is a failure to read a setting or an attribute from the source. The failure may be
// transient.
type readError struct {
	what string
	error
}

func (u *readError) Error() string {
	return "the source does not report " + u.what + ": " + remote.Text(u.error)
}
func (u *readError) Unwrap() error { return u.error }

// errorText formats an error for a report.
func errorText(err error) string {
	if u, ok := errors.AsType[*readError](err); ok {
		return u.Error()
	}
	if remote.Code(err) == "InvalidObjectState" {
		return remote.Text(err) + " (restore the archived version in the source, and repeat the command)"
	}
	return remote.Text(err)
}

// visibility records the top-level folders in which the source is known to send the headers for
// tags or locks, so that the extra requests can be skipped. Permissions usually differ only between
// top-level folders.
type visibility struct {
	mu    sync.Mutex
	where map[string]map[string]bool // guarded by mu; sets of folders, by kind of data
	// probes has, by kind of data and folder, a channel that is closed when the first request has ended.
	probes map[[2]string]chan struct{} // guarded by mu
}

// maxFolders limits the size of each set of folders in visibility. An access key that may read so
// many folders is assumed to have access to all folders.
const maxFolders = 1000

func folderOf(key string) string {
	folder, _, nested := strings.Cut(key, "/")
	if !nested {
		return ""
	}
	return folder + "/"
}

func (t *visibility) confirmed(what, key string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.where[what][folderOf(key)] || len(t.where[what]) >= maxFolders
}

// await is like confirmed, but first waits for the request that may confirm the folder. Otherwise every
// worker that reaches a new folder would send one. The caller must call done after its own request.
func (t *visibility) await(what, key string) (confirmed bool, done func()) {
	done = func() {}
	if t.confirmed(what, key) {
		return true, done
	}

	t.mu.Lock()
	probed := [2]string{what, folderOf(key)}
	ended, begun := t.probes[probed]
	if !begun && len(t.probes) < 2*maxFolders {
		if t.probes == nil {
			t.probes = map[[2]string]chan struct{}{}
		}
		ended = make(chan struct{})
		t.probes[probed] = ended
		done = func() { close(ended) }
	}
	t.mu.Unlock()

	if begun {
		<-ended
	}
	return t.confirmed(what, key), done
}

func (t *visibility) confirm(what, key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.where == nil {
		t.where = map[string]map[string]bool{}
	}
	if t.where[what] == nil {
		t.where[what] = map[string]bool{}
	}
	t.where[what][folderOf(key)] = true
}

// handleDenied handles a failure to read some kind of data from the source. If the source denies or
// does not support the request, and Options.Partial is set, handleDenied reports the data as
// skipped and returns nil. The parameter `right` names the missing permission.
func (m *migration) handleDenied(what, right string, err error) error {
	if remote.Status(err) != http.StatusForbidden && !remote.Unsupported(err) {
		return &readError{what, err}
	}
	if !m.o.Partial {
		return fmt.Errorf("%w: %s (%s); allow the key %s, or skip them with --partial", errHidden, what, remote.Text(err), right)
	}
	m.recordSetting(SettingMissing, what, "the key may not read them")
	return nil
}

// skipDenied is like handleDenied, for one object. Data that is skipped is not requested again for
// other objects in the same top-level folder.
func (c *versionCopy) skipDenied(what, right string, err error) error {
	if err := c.handleDenied(what, right, err); err != nil {
		return err
	}
	c.visibility.confirm(what, c.key)
	return nil
}

// tags reads the tags of the source version.
func (c *versionCopy) tags(ctx context.Context) (map[string]string, error) {
	counted := c.head.Count("X-Amz-Tagging-Count") > 0
	confirmed, done := c.visibility.await(hiddenTags, c.key)
	defer done()
	if !counted && confirmed {
		return nil, nil
	}
	tags, err := c.from.Tags(ctx, c.key, c.ID)
	if err != nil && !remote.NotSet(err) {
		return nil, c.skipDenied(hiddenTags, "s3:GetObjectTagging and s3:GetObjectVersionTagging", err)
	}
	if len(tags) == 0 || counted { // otherwise the source does not send the tag count header
		c.visibility.confirm(hiddenTags, c.key)
	}
	return tags, nil
}

// lock returns the unexpired retention and the legal hold of the source version. Both are requested
// separately if the response headers may have omitted them.
func (c *versionCopy) lock(ctx context.Context) (l remote.Lock, err error) {
	l = c.head.Lock
	ask := c.locked
	if ask {
		confirmed, done := c.visibility.await(hiddenLocks, c.key)
		defer done()
		ask = !confirmed
	}
	if ask && l.Mode == "" {
		if l.Mode, l.Until, err = c.from.Retention(ctx, c.key, c.ID); err != nil && !remote.NotSet(err) {
			return l, c.skipDenied(hiddenLocks, "s3:GetObjectRetention", err)
		}
	}
	if !time.Now().Before(l.Until) {
		l.Mode, l.Until = "", time.Time{}
	}
	if ask && l.Hold == "" {
		if l.Hold, err = c.from.LegalHold(ctx, c.key, c.ID); err != nil && !remote.NotSet(err) {
			return l, c.skipDenied(hiddenLocks, "s3:GetObjectLegalHold", err)
		}
	}

	if ask {
		c.visibility.confirm(hiddenLocks, c.key)
	}
	return l, nil
}

// metadata fails if the source reports metadata entries that it cannot send as headers, unless
// Options.Partial is set.
func (c *versionCopy) metadata() error {
	switch n := c.head.Count("X-Amz-Missing-Meta"); {
	case n == 0:
		return nil
	case c.o.Partial:
		c.recordSetting(SettingMissing, hiddenMetadata, "the source does not send them")
		return nil
	default:
		return fmt.Errorf("%w: %d entries of its metadata, which no header can hold; --partial skips them", errHidden, n)
	}
}

// gone reports whether the source confirms with an S3 error code that an object does not exist. The
// status 404 alone is not enough, since a proxy may send it.
func (m *migration) gone(ctx context.Context, key, versionID string) (bool, error) {
	content, err := m.from.Get(ctx, remote.Selection{Key: key, VersionID: versionID, Span: remote.Span{Length: 1}})
	switch status, code := remote.Status(err), remote.Code(err); {
	case err == nil:
		content.Close()
		return false, nil
	case status == http.StatusNotFound && (code == "NoSuchKey" || code == "NoSuchVersion"):
		return true, nil
	case status == http.StatusRequestedRangeNotSatisfiable, status == http.StatusMethodNotAllowed: // an empty object, or a delete marker
		return false, nil
	}
	return false, err
}

// notFoundError returns the error for a 404 response about the source version. The error is errGone
// if the source confirms that the version does not exist.
func (c *versionCopy) notFoundError(ctx context.Context) error {
	is, err := c.gone(ctx, c.key, c.ID)
	if err != nil {
		return err
	}
	if !is {
		return errors.New("the source reports the object both as missing and as present")
	}
	return errGone
}
