package objects

import (
	"bytes"
	"cmp"
	"context"
	"errors"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// A plaintext object version is encrypted in place. Clients see the same id, time, ETag, checksums,
// parts and locks, and no event notification is sent. The write order is:
//
//  1. The content is written again, encrypted, and read back. Claim rows protect the new blocks
//     from garbage collection. All replicas must confirm these blocks and their manifests.
//  2. For a version with an id, the separate row that describes its content (the content row) is
//     replaced by compare-and-set. All replicas must confirm that row.
//  3. The object's row is changed by compare-and-set, if that row still lists the version.
//
// The old blocks live until all replicas have the new rows (see versions.Verifier), so each replica
// can serve the version alone after every step. After a crash between steps 2 and 3, the object's row
// describes a plaintext version, but the content is encrypted. Readers handle the mismatch (see
// unseal), and the next re-encryption pass performs step 3.
//
// The null version skips step 2 and gets a new content id instead. A write that replaces the null
// version overwrites its content row unconditionally, so re-encryption changes that row only if a
// version with an id shares the row.

// Pace holds the callbacks with which a caller throttles SealOld and follows its progress.
type Pace struct {
	// Rest is called between units of work, and may sleep. If it returns an error, SealOld stops.
	Rest func(context.Context) error
	// Sealed is called for each version that was encrypted, with the number of bytes written.
	Sealed func(bytes int64)
}

// versionsAtOnce is the page size for listing the versions of an object.
const versionsAtOnce = 500

// CheckSealed returns an error if the multipart upload in the row (at.Key, sub) has plaintext
// parts, metadata or tags.
func (s *reencrypter) CheckSealed(ctx context.Context, at Location, sub string) error {
	id, err := record.ParseUploadSub(sub)
	if err != nil {
		return err
	}
	row, err := s.rows.Get(ctx, record.UploadKey(at.Bucket, at.Key, id))
	if err != nil || row.Value == nil {
		return err
	}
	m, attributes, err := record.DecodeUploadBody(row.Value.Body)
	if err == nil && (m.Seal+m.Lock == "" || hasPlainTags(&attributes)) {
		err = errors.New("a multipart upload began before encryption was enabled: complete or abort the upload")
	}
	return err
}

// SealOld encrypts all plaintext versions of an object. The parameter `head` is the head of the
// object's row, as a scan returned it. If one version fails, SealOld continues with the other
// versions and returns the last error. It stops at ErrReplicaBehind.
func (s *reencrypter) SealOld(ctx context.Context, at Location, head []byte, p Pace) (failed error) {
	if !metaapi.HasPast(head) {
		h, err := record.DecodeObjectHead(head)
		if err != nil {
			return err
		}
		return s.sealVersion(ctx, at, h, p)
	}

	var after *record.VersionName
	for {
		heads, more, err := s.versions.List(ctx, at.object(), after, versionsAtOnce)
		if err != nil {
			return err
		}

		for _, h := range heads {
			err := s.sealVersion(ctx, at, h, p)
			if errors.Is(err, ErrReplicaBehind) {
				return err
			}
			failed = cmp.Or(err, failed)
			if err := p.Rest(ctx); err != nil {
				return err
			}
		}

		if !more {
			return failed
		}
		after = new(heads[len(heads)-1].Place())
	}
}

func (s *reencrypter) sealVersion(ctx context.Context, at Location, h record.ObjectHead, p Pace) (err error) {
	plain := h.Seal == record.SealID{}
	if h.Marker || !plain && !hasPlainTags(&h.Attributes) {
		return nil
	}

	job := &reencryption{s: s, at: at, throttle: p.Rest}
	defer job.cleanUp(ctx)

	if plain {
		err = job.prepare(ctx, h.Name())
	}
	if err == nil && job.row == nil && !hasPlainTags(&h.Attributes) {
		return nil // the version uses SSE-C
	}
	if err == nil {
		err = job.commit(ctx, h.Name())
	}
	if errors.Is(err, errVersionChanged) || errors.Is(err, errContentGone) || errors.Is(err, versions.ErrNoSuchVersion) {
		return s.unlessSealed(ctx, at, h.Name(), err)
	}

	if err == nil {
		p.Sealed(job.written)
	}
	return err
}

// unlessSealed wraps the given error as a Conflict, or returns nil if the version has been
// encrypted or deleted in the meantime.
func (s *reencrypter) unlessSealed(ctx context.Context, at Location, name record.VersionName, why error) error {
	v, err := s.versions.Version(ctx, at.object(), name)
	if errors.Is(err, versions.ErrNoSuchVersion) {
		return nil
	}
	if err == nil && !v.Marker && v.Seal == (record.SealID{}) {
		return fault.Wrap(fault.Conflict, why, "version %s", name)
	}
	return err
}

// prepare reads the version, writes its encrypted content, and replaces the row that describes the
// content (steps 1 and 2 at the top of this file).
func (j *reencryption) prepare(ctx context.Context, name record.VersionName) error {
	v, err := j.s.versions.WithContentRow(ctx, j.at.object(), name)
	if err != nil {
		return err
	}
	if v.Marker || v.Seal != (record.SealID{}) {
		return errVersionChanged
	}

	j.old, j.oldRow = v.ObjectHead, v.Content
	body, err := v.Body()
	if err != nil || body.Metadata.Lock != "" {
		return err
	}
	if body.Metadata.Seal == "" {
		j.replaced = ownersOf(j.at, v.Version, body)
		if !v.Named {
			return j.rewrite(ctx, body, record.NextContentID(v.Version))
		}
	}

	key := record.ContentOf(j.at.Bucket, j.at.Key, v.Version)
	before, err := j.s.rows.Get(ctx, key)
	if err != nil {
		return err
	}
	if before.Value == nil {
		return errVersionChanged
	}

	head, body, err := record.DecodeContent(before.Value)
	if err != nil {
		return err
	}
	if body.Metadata.Seal != "" { // encrypted by an earlier pass, or for a version that shares the content
		j.head, j.row = head, before.Value.Body
		return replicaBehind(j.s.rows.ReplicateFully(ctx, key))
	}
	if err := j.rewrite(ctx, body, v.Version); err != nil {
		return err
	}

	leave, err := j.s.fence.admit(j.at.Bucket)
	if err != nil {
		return err
	}
	defer leave()

	_, err = j.s.rows.Update(ctx, key, func(now metaapi.Row) (*metaapi.Value, error) {
		if now.Value == nil || !bytes.Equal(now.Value.Body, before.Value.Body) {
			return nil, errVersionChanged
		}
		return record.NewContent(j.s.wallClock(), &j.head, j.row), j.renewClaims(ctx)
	})
	if err != nil {
		return err
	}
	return replicaBehind(j.s.rows.ReplicateFully(ctx, key))
}

// commit changes the object's row to the encrypted version (step 3 at the top of this file). commit
// keeps the version's current tags and locks, and encrypts the tags.
func (j *reencryption) commit(ctx context.Context, name record.VersionName) error {
	leave, err := j.s.fence.admit(j.at.Bucket)
	if err != nil {
		return err
	}
	defer leave()

	out, err := j.s.versions.Update(ctx, j.at.object(), func(c *versions.Change) error {
		if j.row != nil {
			if err := j.swap(c, name); err != nil {
				return err
			}
		}
		if err := j.renewClaims(ctx); err != nil {
			return err
		}

		return c.Alter(name, func(a *record.Attributes) error {
			tags, err := j.s.sealer.openTags(j.at.Bucket, a.Tags)
			if err == nil {
				a.Tags, err = j.s.sealer.packTags(j.at.Bucket, tags)
			}
			return err
		})
	})
	if err != nil {
		return err
	}

	j.done = true
	clean, done := cleanupContext(ctx)
	defer done()
	j.s.logCleanup(ctx, "cannot remove the plaintext rows of an encrypted version; the versions repair will remove them", j.s.internal.versions.Tidy(clean, out))
	return nil
}

// swap replaces the version with its encrypted form, unless the version has changed since the
// method prepare read it.
func (j *reencryption) swap(c *versions.Change, name record.VersionName) error {
	found, err := c.Find(name)
	if err != nil {
		return err
	}
	now := *found
	now.Attributes = j.old.Attributes
	if now != j.old || !found.Named && found == c.Latest() && !bytes.Equal(c.Content(), j.oldRow) {
		return errVersionChanged
	}
	return c.Recast(name, j.head, j.row)
}
