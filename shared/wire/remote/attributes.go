package remote

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// IncompleteError means that the content of a version was copied, but its tags or its Object Lock
// state were not.
type IncompleteError struct {
	// Lock is true if the copy lacks its retention or legal hold, and false if the copy lacks its
	// tags.
	Lock   bool
	Reason string
}

func (e *IncompleteError) Error() string {
	if e.Lock {
		return "the content is copied, but not locked: " + e.Reason
	}
	return "the content is copied, but not its tags: " + e.Reason
}

// incomplete turns a failure that concerns one version into an IncompleteError.
func incomplete(err error, lock bool) error {
	if err == nil || General(err) {
		return err
	}
	return &IncompleteError{Lock: lock, Reason: err.Error()}
}

type tag struct{ Key, Value string }

type tagging struct {
	Tags []tag `xml:"TagSet>Tag"`
}

// Tags reads the tags of a version. The result is empty if the store does not support tagging.
func (b *Bucket) Tags(ctx context.Context, key, versionID string) (map[string]string, error) {
	var got tagging
	_, err := b.read(ctx, &request{method: http.MethodGet, key: key, versionID: versionID, query: subresource("tagging")}, "Tagging", &got)
	if Unsupported(err) && Status(err) != http.StatusMethodNotAllowed { // 405 means that the version is a delete marker
		b.learn(Tags, false)
		return nil, nil
	}
	tags := map[string]string{}
	for _, t := range got.Tags {
		tags[t.Key] = t.Value
	}
	return tags, err
}

// SetTags replaces the tags of a version, and reads them back. Call Tags first, because a store
// that ignores the ?tagging subresource would treat the request as PutObject and overwrite the
// object. SetTags does nothing if the store is known to lack tagging. A failure that concerns only
// this version may be an *IncompleteError.
func (b *Bucket) SetTags(ctx context.Context, key, versionID string, tags map[string]string) (err error) {
	if b.Lacks(Tags) {
		return nil
	}

	r := &request{method: http.MethodPut, key: key, versionID: versionID, query: subresource("tagging")}
	if len(tags) == 0 {
		r.method = http.MethodDelete
		_, err = b.call(ctx, r)
		return err
	}

	var set tagging
	for _, name := range slices.Sorted(maps.Keys(tags)) {
		set.Tags = append(set.Tags, tag{name, tags[name]})
	}

	var have map[string]string
	if _, err = b.write(ctx, r, "Tagging", set, nil); err == nil {
		have, err = b.Tags(ctx, key, versionID)
	}

	switch {
	case Unsupported(err), err == nil && len(have) == 0:
		b.learn(Tags, false)
		return nil
	case err == nil && !maps.Equal(have, tags):
		err = errors.New("the target reports other tags than it was sent")
	}
	return incomplete(err, false)
}

type retention struct{ Mode, RetainUntilDate string }

type legalHold struct{ Status string }

// Retention reads the retention mode and date of a version. If the version has no retention, the
// error satisfies NotSet.
func (b *Bucket) Retention(ctx context.Context, key, versionID string) (mode string, until time.Time, err error) {
	var got retention
	_, err = b.read(ctx, &request{method: http.MethodGet, key: key, versionID: versionID, query: subresource("retention")}, "Retention", &got)
	if err == nil && got.Mode != "" {
		until, err = time.Parse(time.RFC3339, got.RetainUntilDate)
	}
	return got.Mode, until, err
}

// LegalHold reads the legal hold of a version. If the version has no legal hold, the error
// satisfies NotSet.
func (b *Bucket) LegalHold(ctx context.Context, key, versionID string) (string, error) {
	var got legalHold
	_, err := b.read(ctx, &request{method: http.MethodGet, key: key, versionID: versionID, query: subresource("legal-hold")}, "LegalHold", &got)
	return got.Status, err
}

// ObjectLock is the Object Lock configuration of a bucket.
type ObjectLock struct {
	Enabled bool
	// Default says that the bucket has a default retention.
	Default bool
}

// ObjectLock reads the bucket's Object Lock configuration.
func (b *Bucket) ObjectLock(ctx context.Context) (ObjectLock, error) {
	var got struct {
		Enabled string `xml:"ObjectLockEnabled"`
		Mode    string `xml:"Rule>DefaultRetention>Mode"`
	}
	_, err := b.read(ctx, &request{method: http.MethodGet, query: subresource("object-lock")}, "ObjectLockConfiguration", &got)
	if NotSet(err) {
		err = nil
	}
	return ObjectLock{Enabled: got.Enabled != "", Default: got.Mode != ""}, err
}

// SetLock sets the retention and the legal hold that l specifies, and reads them back. A failure
// that concerns only this version is an *IncompleteError.
func (b *Bucket) SetLock(ctx context.Context, key, versionID string, l Lock) error {
	// A store that ignores the ?retention and ?legal-hold subresources would overwrite the object.
	if config, err := b.ObjectLock(ctx); err != nil && !denied(err) {
		return incomplete(err, true)
	} else if err == nil && !config.Enabled {
		b.learn(Locks, false)
		return &IncompleteError{Lock: true, Reason: "the target bucket has no Object Lock"}
	}

	var err error
	if l.Mode != "" {
		r := &request{method: http.MethodPut, key: key, versionID: versionID, query: subresource("retention")}
		_, err = b.write(ctx, r, "Retention", retention{l.Mode, l.Until.UTC().Format(lockTimeFormat)}, nil)
	}
	if l.Hold != "" && err == nil {
		r := &request{method: http.MethodPut, key: key, versionID: versionID, query: subresource("legal-hold")}
		_, err = b.write(ctx, r, "LegalHold", legalHold{l.Hold}, nil)
	}
	if err != nil {
		return incomplete(err, true)
	}
	return b.checkLock(ctx, key, versionID, l)
}

// checkLock returns an IncompleteError unless the store reports at least the given retention and
// legal hold for a version.
func (b *Bucket) checkLock(ctx context.Context, key, versionID string, want Lock) error {
	there, err := b.Head(ctx, key, versionID)
	if err != nil {
		return incomplete(err, true)
	}
	if there == nil || !there.Lock.covers(want) {
		return &IncompleteError{Lock: true, Reason: "the target accepts the lock and does not report it: it has no Object Lock, " +
			"or the key lacks s3:GetObjectRetention or s3:GetObjectLegalHold"}
	}
	b.learn(Locks, true)
	return nil
}

// AlterReplica sends the tags and the Object Lock state of o to an existing replica. The store
// keeps its own values if they are newer. If the store drops the retention, the error is an
// *IncompleteError.
func (b *Bucket) AlterReplica(ctx context.Context, o *Object) error {
	h := o.header()
	h.Set("X-Amz-Copy-Source", b.at.Name+"/"+strings.ReplaceAll(url.QueryEscape(o.Key), "+", "%20")+"?versionId="+url.QueryEscape(b.formatVersionID(o.Replica.ID)))
	h.Set("X-Amz-Tagging-Directive", "REPLACE")
	_, err := b.call(ctx, &request{method: http.MethodPut, key: o.Key, versionID: o.Replica.ID, header: h})
	if err != nil || b.IsHangar() || o.Lock.Mode == "" {
		return err
	}
	return b.checkLock(ctx, o.Key, o.Replica.ID, Lock{Mode: o.Lock.Mode, Until: o.Lock.Until})
}
