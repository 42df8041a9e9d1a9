package migrate

import (
	"bytes"
	"cmp"
	"context"
	"encoding/xml"
	"net/http"
	"strings"

	"hangar.example/hangar.git/shared/domain/policy"
)

// This file has the settings that mean something else in MinIO, or that only MinIO has.

func (m *migration) putDocument(ctx context.Context, subresource string, text []byte) error {
	_, err := m.to.Document(ctx, http.MethodPut, subresource, text)
	return err
}

// checkExclusions reports MinIO's exceptions from versioning.
func (m *migration) checkExclusions(ctx context.Context) error {
	if !m.from.IsMinIO() || !m.versioned {
		return nil
	}

	var doc struct {
		Prefixes       []string `xml:"ExcludedPrefixes>Prefix"`
		ExcludeFolders bool
	}
	text, err := m.sourceDocument(ctx, "versioning")
	err = cmp.Or(err, xml.Unmarshal(text, &doc))
	if doc.ExcludeFolders {
		doc.Prefixes = append(doc.Prefixes, "folders")
	}
	if err != nil || len(doc.Prefixes) == 0 {
		return err
	}
	return unsupportedError("versioning now also covers " + strings.Join(doc.Prefixes, ", ") + ": a lifecycle rule can expire their noncurrent versions")
}

// copyEncryption copies MinIO's default encryption, once. Other stores report a default for every
// bucket, or name keys of their own: Copied.Decrypted covers these.
func (m *migration) copyEncryption(ctx context.Context) error {
	const name = "encryption"
	if !m.from.IsMinIO() || m.o.Notes.Get(name) != "" && !m.o.Overwrite {
		return nil
	}
	text, err := m.sourceDocument(ctx, name)
	if err != nil || len(text) == 0 {
		return err
	}
	if err := m.putDocument(ctx, name, text); err != nil {
		return err
	}
	return m.o.Notes.Set(ctx, name, "copied")
}

// copyNotifications copies event notifications in a takeover, where the server has MinIO's targets.
func (m *migration) copyNotifications(ctx context.Context) error {
	if !m.o.Takeover {
		return notifications.copy(m, ctx)
	}
	text, err := m.sourceDocument(ctx, "notification")
	if err != nil || len(text) == 0 {
		return err
	}
	return m.putDocument(ctx, "notification", text)
}

// copyPolicy copies the bucket policy, so that it grants no more than in the source.
func (m *migration) copyPolicy(ctx context.Context) error {
	const name = "policy"
	text, err := m.sourceDocument(ctx, name)
	switch {
	case err != nil:
	case !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")): // some stores answer with a listing
		text = nil
	case m.from.IsMinIO():
		text = m.convertPolicy(text)
	default:
		text, err = m.unlessBlocked(ctx, text)
	}
	if err != nil {
		return err
	}

	return m.applySetting(ctx, name, canonicalPolicy(text), func() (any, error) {
		have, err := m.to.Document(ctx, http.MethodGet, name, nil)
		return canonicalPolicy(have), err
	}, func() error { return m.putDocument(ctx, name, text) })
}

// canonicalPolicy returns a form of a policy in which order does not count, or nil for no policy.
func canonicalPolicy(text []byte) *string {
	if len(text) == 0 {
		return nil
	}
	return new(policy.Canonical(text))
}

// convertPolicy converts a MinIO bucket policy, and reports how it differs.
func (m *migration) convertPolicy(text []byte) []byte {
	d, dropped, err := policy.FromMinIOBucket(text, m.done.Bucket)
	if err != nil {
		dropped = []string{"anonymous clients have no access: " + err.Error()}
	}
	if len(dropped) > 0 {
		m.recordSetting(SettingMissing, "policy", strings.Join(dropped, "; "))
	}
	if d == nil {
		return nil
	}

	if how := d.StricterThanMinIO(); how != "" {
		m.recordSetting(SettingDiffers, "policy", how)
	}
	for _, action := range []string{"DeleteBucket", "PutBucketPolicy", "PutBucketTagging", "PutBucketNotification", "PutLifecycleConfiguration", "PutEncryptionConfiguration"} {
		if d.Judge(&policy.Request{Action: "s3:" + action, Facts: policy.AllJudged("")}) == policy.Allowed {
			m.recordSetting(SettingDiffers, "anonymous access", "unlike in MinIO, anonymous clients cannot configure or delete the bucket")
		}
	}
	return []byte(d.String())
}
