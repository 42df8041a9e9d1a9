package objects

import (
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/services/gateway/internal/clientkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// Put implements Store. Write order: blocks and manifest rows, and once those are
// durable the object's row; so after a crash the object is the old one or the new one,
// and what was written for nothing is collected.
func (s *Service) Put(ctx context.Context, in PutInput) (Info, error) {
	if in.Replica != nil {
		return s.putReplica(ctx, in)
	}
	return s.put(ctx, in)
}

func (s *Service) put(ctx context.Context, in PutInput) (Info, error) {
	if err := checkNew(in.Key, in.Metadata); err != nil {
		return Info{}, err
	}
	version := object.NewVersionID()
	as, err := s.planEncryption(in.Location, version, in.Metadata, in.Secret)
	if err != nil {
		return Info{}, err
	}
	in.Metadata.Lock = as.metadata.Lock
	in.Body = withLookahead(withChecksum(in.Body), as.cipher)
	if size := in.Body.Size(); size >= 0 && size <= s.inlineBytes() {
		return s.putSized(ctx, in, as, version, int(size))
	}
	if err := s.foresee(ctx, record.ObjectKey(in.Bucket, in.Key), in.Body.Size()); err != nil {
		return Info{}, err
	}
	first, err := s.streams.ReadFirst(ctx, in.Body, as.forBlocks())
	if err != nil {
		return Info{}, err
	}
	if data, ok := first.Whole(s.inlineBytes()); ok {
		defer first.Discard(ctx)
		row, room := record.NewInline(as.metadata, as.CiphertextSize(len(data)))
		copy(room, data)
		return s.putInline(ctx, in, as, version, row, room, len(data))
	}
	return s.putBlocks(ctx, in, as, version, first)
}

// putSized stores a small object whose size is known: it is read right into
// the row that will be written.
func (s *Service) putSized(ctx context.Context, in PutInput, as encryptionPlan, version object.VersionID, size int) (Info, error) {
	row, room := record.NewInline(as.metadata, as.CiphertextSize(size))
	n, ended, err := blockstream.Fill(in.Body, room[:size])
	if err == nil && !ended {
		// The body has yet to say that it is whole.
		var extra [1]byte
		var more int
		more, _, err = blockstream.Fill(in.Body, extra[:])
		n += more
	}
	if err != nil {
		return Info{}, err
	}
	return s.putInline(ctx, in, as, version, row, room, n)
}

// checkSize holds a body to the size it announced.
func checkSize(b Body, size int64) error {
	if want := b.Size(); want >= 0 && want != size {
		return invalid("the content does not have the declared size of %d bytes", want)
	}
	return nil
}

// putInline writes a row that ends with room for the content, which begins there.
func (s *Service) putInline(ctx context.Context, in PutInput, as encryptionPlan, version object.VersionID, row, room []byte, size int) (Info, error) {
	if err := checkSize(in.Body, int64(size)); err != nil {
		return Info{}, err
	}
	done, err := metaapi.Turn(ctx, s.rows, record.ObjectKey(in.Bucket, in.Key), len(row))
	if err != nil {
		return Info{}, err
	}
	defer done()
	head, sum, err := s.newHead(in, as.cipher, version, int64(size))
	if err == nil {
		err = s.maskHead(&head, &as.metadata)
	}
	if err != nil {
		return Info{}, err
	}
	if _, err := as.Seal(room, size, clientkey.Place{Of: version, Last: true}); err != nil {
		return Info{}, err
	}
	row = record.FinishInline(row, head.Checksum, as.Mask(sum.Value, head.MD5))
	if err := s.writeObject(ctx, in.Location, &head, row, head.Size, in.If); err != nil {
		return Info{}, err
	}
	return s.putInfo(in, head, sum), nil
}

func (s *Service) putBlocks(ctx context.Context, in PutInput, as encryptionPlan, version object.VersionID, first blockstream.Input) (_ Info, err error) {
	w := s.newWriter(ctx, in.Location, version, 0, as.cipher)
	defer func() { s.closeWriter(ctx, w, err == nil) }()
	if err := writeAll(w, first, MaxObjectBytes); err != nil {
		return Info{}, err
	}
	if err := checkSize(in.Body, w.Size()); err != nil {
		return Info{}, err
	}
	manifest, hashes, err := w.Finish(false)
	if err != nil {
		return Info{}, err
	}
	head, sum, err := s.newHead(in, as.cipher, version, w.Size())
	if err != nil {
		return Info{}, err
	}
	head.Blocks = true
	body := record.ObjectBody{Metadata: as.metadata, Checksum: sum.Value, Manifest: manifest}
	if hashes != nil {
		body.Kind, body.Hashes = record.Listed, hashes
	} else {
		body.Kind, head.Manifests = record.Paged, true
	}
	head, row, err := s.encodeRow(in.Location, as.cipher, head, body)
	if err != nil {
		return Info{}, err
	}
	if err := s.writeObject(ctx, in.Location, &head, row, head.Size, in.If); err != nil {
		return Info{}, err
	}
	return s.putInfo(in, head, sum), nil
}

// newHead makes the head of an object whose body was read to its end.
func (s *Service) newHead(in PutInput, c cipher, v object.VersionID, size int64) (record.ObjectHead, Checksum, error) {
	sum := in.Body.Checksum()
	algorithm, err := storedChecksum(sum)
	if err != nil {
		return record.ObjectHead{}, sum, err
	}
	attributes, err := s.encodeAttributes(in.Bucket, in.Attributes)
	head := record.ObjectHead{
		Attributes:   attributes,
		Version:      v,
		Size:         size,
		Modified:     s.written(in.Modified),
		MD5:          newETag(in.Body, c),
		Checksum:     algorithm,
		StorageClass: in.Metadata.StorageClass,
	}
	if r := in.Replica; r != nil {
		head.Attributes = r.withIdentity(attributes)
		r.setOrigin(&head)
	}
	return head, sum, err
}

// written is when a new object counts as written: now, unless it is a copy from another
// store.
func (s *Service) written(original time.Time) time.Time {
	if original.IsZero() {
		return s.now()
	}
	return original.Truncate(time.Millisecond).UTC()
}

func (s *Service) putInfo(in PutInput, h record.ObjectHead, sum Checksum) Info {
	info := s.headInfo(s.made(in.Location, &h), h)
	info.Metadata = in.Metadata
	info.Checksum.Value = sum.Value
	return info
}

// made is where a version is that was just made. Clients are told of its id, unless it is
// the null version.
func (s *Service) made(at Location, h *record.ObjectHead) Location {
	if at.VersionID = ""; h.Named {
		at.VersionID = h.Name().String()
	}
	return at
}

// writeObject makes an object visible, if cond holds and the bucket's quota has
// room for one more object and that many more bytes, less what it replaces. It adds to
// head what that says of a version.
func (s *Service) writeObject(ctx context.Context, at Location, head *record.ObjectHead, body []byte, adds int64, cond WriteConditions) error {
	done, err := s.reserve(ctx, record.ObjectKey(at.Bucket, at.Key), adds)
	if err != nil {
		return err
	}
	defer done()
	leave, err := s.admit(at.Bucket)
	if err != nil {
		return err
	}
	defer leave()
	if cond.replica != nil {
		return s.insert(ctx, at, head, body, cond)
	}
	if s.versioning(at.Bucket) == Unversioned {
		err = s.replace(ctx, at, objectValue(*head, body), head.Version, cond)
		if !errors.Is(err, errGuarded) {
			return err
		}
	}
	return s.putVersion(ctx, at, head, body, cond, s.versioning(at.Bucket))
}

func objectValue(head record.ObjectHead, body []byte) *metaapi.Value {
	o := record.Object{ObjectHead: head, Content: body}
	return o.Value()
}

// replace writes the row of an object of an unversioned bucket, nil to delete it. What
// was there dies, unless it is the version that is written. Errors: errGuarded, with
// nothing written.
func (s *Service) replace(ctx context.Context, at Location, value *metaapi.Value, version object.VersionID, cond WriteConditions) error {
	var written metaapi.Written
	teller := s.newChangeRecorder(ctx, at)
	err := teller.Replaces(value)
	if err != nil {
		return err
	}
	ctx = teller.Context(ctx)
	if cond.IsZero() {
		written, err = s.putBlind(ctx, at, value)
	}
	if !cond.IsZero() || errors.Is(err, errNeedsCheck) {
		written, err = s.rows.Update(ctx, record.ObjectKey(at.Bucket, at.Key), func(current metaapi.Row) (*metaapi.Value, error) {
			if s.versioning(at.Bucket) != Unversioned {
				return nil, errGuarded
			}
			if err := s.authorizeRow(ctx, at, current); err != nil {
				return nil, err
			}
			return value, s.check(cond, at.Key, current)
		})
	}
	if err != nil {
		return err
	}
	s.replaced(at, version, written)
	return teller.committed(ctx, written.Tag, func(late *events.Teller) error { return late.Replaces(value) })
}

// check decides whether a write may go ahead over the committed row. A delete marker is
// no object.
func (s *Service) check(c WriteConditions, key string, current metaapi.Row) error {
	if c.IsZero() {
		return nil
	}
	deleted := time.Time{}
	var head *record.ObjectHead
	if current.Value != nil {
		h, err := record.DecodeObjectHead(current.Value.Head)
		if err != nil {
			return err
		}
		if head = &h; h.Marker {
			head, deleted = nil, h.Modified
		}
	} else if current.Blind {
		// Only a deletion without conditions is noticed. Others look like the work of
		// whoever collects the blocks of old versions, which rewrites such a row: both are
		// decided at a ballot. For those the condition holds, and that is enough.
		deleted = time.UnixMicro(current.Tag.Time).Truncate(time.Millisecond) // as Since is kept
	}
	return s.checkHead(c, key, head, deleted)
}

// checkHead is check for an object's head: nil if there is none, since it was deleted.
func (s *Service) checkHead(c WriteConditions, key string, head *record.ObjectHead, deleted time.Time) error {
	switch {
	case c.source != nil && !c.isSource(head):
		return errSourceChanged
	case head == nil && c.IfMatch != "":
		return noSuchKey(key)
	case head == nil:
		if !c.Since.IsZero() && deleted.After(c.Since) {
			return conflict(key, IfNoneMatch)
		}
		return nil
	case c.IfNoneMatchAny:
		return unfulfilled(IfNoneMatch)
	case c.Size != nil && *c.Size != head.Size:
		return unfulfilled(IfSize)
	case !c.Modified.IsZero() && !c.Modified.Equal(head.Modified) && !c.Modified.Equal(head.Modified.Truncate(time.Second)):
		return unfulfilled(IfModifiedAt)
	case c.IfMatch == "":
		return nil
	}
	if want := bareETag(c.IfMatch); want != "*" {
		if have, err := s.etag(head); err != nil {
			return err
		} else if want != have {
			return unfulfilled(IfMatch)
		}
	}
	if !c.Since.IsZero() && head.Modified.After(c.Since) {
		return conflict(key, IfMatch)
	}
	return nil
}

func conflict(key string, condition Condition) error {
	return fault.Wrap(fault.Conflict, &Refusal{Err: ErrConflict, Condition: condition, Key: key}, "%q", key)
}

// Delete implements Store.
func (s *Service) Delete(ctx context.Context, at Location, cond WriteConditions) (Deleted, error) {
	if err := checkKey(at.Key); err != nil {
		return Deleted{}, err
	}
	defer s.writes.Enter().Leave() // before the look at the bucket
	mode := s.versioning(at.Bucket)
	if at.VersionID != "" && (mode != Unversioned || at.VersionID != record.NullVersion) {
		return s.deleteVersion(ctx, at, cond)
	}
	if mode == Unversioned {
		err := s.replace(ctx, at, nil, object.VersionID{}, cond)
		if !errors.Is(err, errGuarded) {
			return Deleted{}, err
		}
		mode = s.versioning(at.Bucket)
	}
	return s.deleteLatest(ctx, at, cond, mode)
}

// witnessedInlineBytes is the size of the largest inline object while the layout has a witness
// node. A witness is a small machine that stores every metadata row, and the overhead of a row is
// also about 1 KiB.
const witnessedInlineBytes = 1 << 10

// inlineBytes returns the size of the largest object that is currently stored inline in its row.
func (s *Service) inlineBytes() int64 {
	if s.cfg.Witnessed != nil && s.cfg.Witnessed() {
		return min(s.cfg.InlineBytes, witnessedInlineBytes)
	}
	return s.cfg.InlineBytes
}
