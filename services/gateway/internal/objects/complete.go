package objects

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/gateway/internal/checksum"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// completer completes and aborts multipart uploads.
type completer struct {
	*storage
	*uploadCache
	sealer    *sealer
	describer *describer
	collector *collector
	committer *committer
	replicas  *replicaReceiver
}

// takeTime is how much of versions.EndTime may pass until an upload is held.
const takeTime = 10 * time.Second

// hold takes an upload for the caller, who must have ended it within whileHeld:
// see versions.Uploads. Somebody else who is ending it is waited for.
func (s *completer) hold(ctx context.Context, at Location, id object.VersionID) (versions.HeldUpload, error) {
	if err := checkKey(at.Key); err != nil {
		return versions.HeldUpload{}, err
	}
	s.begun.Remove(record.UploadKey(at.Bucket, at.Key, id))
	ctx, enough := context.WithTimeout(ctx, versions.HoldTime)
	defer enough()

	retry := patience.Retry{Delay: 20 * time.Millisecond, MaxDelay: time.Second, If: func(err error) bool { return errors.Is(err, versions.ErrHeld) }}
	held, err := patience.RetryValue(ctx, retry, func() (versions.HeldUpload, error) {
		taking, done := context.WithTimeout(ctx, takeTime)
		defer done()
		return s.uploads.Hold(taking, at.Bucket, at.Key, id)
	})
	if fault.Is(err, fault.NotFound) {
		return held, noSuchUpload(id)
	}
	return held, err
}

// whileHeld bounds the work on a held upload.
func whileHeld(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, versions.EndTime-takeTime)
}

// giveUp lets others end the upload.
func (s *completer) giveUp(ctx context.Context, held versions.HeldUpload) {
	ctx, done := cleanupContext(ctx)
	defer done()
	s.logCleanup(ctx, "cannot release an upload; its hold will expire", s.internal.uploads.GiveUp(ctx, held))
}

// removeUpload removes the rows of a held upload.
func (s *completer) removeUpload(ctx context.Context, held versions.HeldUpload) error {
	ctx, done := cleanupContext(ctx)
	defer done()
	return s.internal.uploads.Remove(ctx, held)
}

// CompleteUpload implements Store.
//
// Write order: the upload is held, the object's row is written, then part rows
// and the upload's row go. After a crash in between the object is there or
// not, and whoever repeats the request finds out and finishes the work.
func (s *completer) CompleteUpload(ctx context.Context, in CompleteInput) (Info, error) {
	held, err := s.hold(ctx, in.Location, in.Upload)
	if errors.Is(err, ErrNoSuchUpload) {
		return s.completedBefore(ctx, in)
	}
	if err != nil {
		return Info{}, err
	}
	ctx, done := whileHeld(ctx)
	defer done()
	if !in.If.IsZero() {
		in.If.Since = held.Head.Started
	}
	if held.InDoubt { // both completions would share one content row
		if err := s.internal.versions.Fence(ctx, in.object()); err != nil {
			s.giveUp(ctx, held)
			return Info{}, err
		}
	}
	info, unused, err := s.complete(ctx, in, held)
	if err != nil {
		held.InDoubt = fault.Is(err, fault.Indeterminate)
		s.giveUp(ctx, held)
		return Info{}, err
	}
	err = s.removeUpload(ctx, held)
	s.logCleanup(ctx, "cannot remove the rows of a completed upload", err)
	for _, manifest := range unused {
		s.collector.hint(hint{Released: blockapi.Released{
			Bucket: in.Bucket, Key: in.Key, Version: in.Upload, Manifest: manifest, Settled: err == nil,
		}, manifests: true})
	}
	return info, nil
}

// completedBefore answers a repeated completion of an upload that is gone.
func (s *completer) completedBefore(ctx context.Context, in CompleteInput) (Info, error) {
	f, err := s.madeOf(ctx, in.Location, in.Upload)
	if err == nil {
		err = s.sealer.unseal(in.Location, &f)
	}
	if err == nil && !completedAs(f, in) {
		err = noSuchUpload(in.Upload)
	}
	if err != nil {
		return Info{}, err
	}
	return s.repeated(in, f)
}

// repeated answers a completion with the object that there is.
func (s *completer) repeated(in CompleteInput, f found) (Info, error) {
	if in.Secret != nil {
		if err := s.sealer.unlock(in.Location, &f, in.Secret); err != nil {
			return Info{}, err
		}
	} else if f.body.Metadata.Lock != "" {
		f.body.Checksum = nil
	}
	info := s.describer.fullInfo(s.describer.made(in.Location, &f.head), f.head, f.body)
	info.Sealed = f.managed
	return info, nil
}

// madeOf finds the version that was made of an upload; the zero found if there is none.
func (s *completer) madeOf(ctx context.Context, at Location, upload object.VersionID) (f found, err error) {
	if err := checkKey(at.Key); err != nil {
		return f, err
	}
	v, err := s.versions.ByID(ctx, at.object(), upload)
	if err != nil || v == nil {
		return f, err
	}
	f = found{row: v.Row, head: v.ObjectHead, latest: v.Latest}
	f.body, err = v.Body()
	return f, err
}

// madeOf reports whether it was made of an upload. What was not found was made of none.
func (f found) madeOf(upload object.VersionID) bool {
	return !upload.IsZero() && f.head.Version == upload
}

// completedAs reports whether the object is what in asks for.
func completedAs(f found, in CompleteInput) bool {
	return f.madeOf(in.Upload) && slices.EqualFunc(f.body.Parts, in.Parts,
		func(have record.PartRef, want CompletePart) bool {
			return have.Number == want.Number && etag(have.MD5, 0) == bareETag(want.ETag)
		})
}

// complete writes the object's row. It returns the manifests of parts that the
// client did not name.
func (s *completer) complete(ctx context.Context, in CompleteInput, held versions.HeldUpload) (Info, []object.ManifestID, error) {
	f, err := s.madeOf(ctx, in.Location, in.Upload)
	if err == nil {
		err = s.sealer.unseal(in.Location, &f)
	}
	if err != nil {
		return Info{}, nil, err
	}
	if completedAs(f, in) {
		info, err := s.repeated(in, f)
		return info, nil, err
	}
	if f.madeOf(in.Upload) { // of other parts, whose content row a second version would replace
		return Info{}, nil, noSuchUpload(in.Upload)
	}
	var as cipher
	// Without checksums there is nothing that needs a client's key.
	checksums := held.Head.Checksum != record.NoChecksum ||
		slices.ContainsFunc(in.Parts, func(p CompletePart) bool { return p.Checksum.Algorithm != "" })
	if held.Metadata.Lock == "" || in.Secret != nil || checksums {
		if as, err = s.sealer.uploadCipher(in.Location, in.Upload, held.Metadata.Lock, held.Metadata.Seal, in.Secret); err != nil {
			return Info{}, nil, err
		}
	}
	parts, unused, err := s.pickParts(ctx, in, as, held)
	if err != nil {
		return Info{}, nil, err
	}
	head, body, err := s.assemble(in, held, parts)
	if err != nil {
		return Info{}, nil, err
	}
	sent := head
	if err := s.replicas.completeReplica(&in, &head); err != nil {
		return Info{}, nil, err
	}
	head, row, err := s.sealer.encodeRow(in.Location, as, head, body)
	if err != nil {
		return Info{}, nil, err
	}
	// The parts have been counted, and go.
	err = s.committer.writeObject(ctx, in.Location, &head, row, 0, in.If)
	if errors.Is(err, errDuplicateReplica) {
		for _, p := range parts {
			unused = append(unused, p.Manifest.ID)
		}
		info, err := s.replicas.mergeDuplicate(ctx, in.Location, sent, in.Replica)
		return info, unused, err
	}
	if err != nil {
		return Info{}, nil, err
	}
	return s.describer.fullInfo(s.describer.made(in.Location, &head), head, body), unused, nil
}

// pickedPart is a part that goes into the object.
type pickedPart struct {
	number int
	record.PartHead
}

// pickParts reads the parts that the client named and checks them one by one.
func (s *completer) pickParts(ctx context.Context, in CompleteInput, as cipher, held versions.HeldUpload) (picked []pickedPart, unused []object.ManifestID, err error) {
	if len(in.Parts) == 0 || len(in.Parts) > MaxParts {
		return nil, nil, invalid("an object is made of 1 to %d parts", MaxParts)
	}
	for i, p := range in.Parts {
		if i > 0 && p.Number <= in.Parts[i-1].Number {
			return nil, nil, fault.Wrap(fault.Invalid, &Refusal{Err: ErrInvalidPartOrder, Upload: in.Upload.String()},
				"part %d is listed after part %d", p.Number, in.Parts[i-1].Number)
		}
	}
	picked = make([]pickedPart, 0, len(in.Parts))
	for number, part := range s.uploads.Parts(ctx, held.Bucket, held.Key, held.ID, 0, MaxListed, &err) {
		want := len(picked)
		if want == len(in.Parts) || in.Parts[want].Number > number {
			unused = append(unused, part.Manifest.ID)
			continue
		}
		if in.Parts[want].Number < number {
			break // it is missing
		}
		part.SentDigest = as.maskSent(part, part.SentDigest)
		part.Digest = as.unmaskPart(&part.MD5, part.Manifest.ID, slices.Clone(part.Digest))
		if err := matchPart(in.Parts[want], part, held); err != nil {
			return nil, nil, err
		}
		picked = append(picked, pickedPart{number, part})
	}
	if err != nil {
		return nil, nil, err
	}
	if n := len(picked); n < len(in.Parts) {
		return nil, nil, invalidPart(in.Parts[n], held, "was not uploaded")
	}
	for _, p := range picked[:len(picked)-1] {
		if p.Manifest.Size < s.cfg.MinPartBytes {
			return nil, nil, fault.Wrap(fault.Invalid, &Refusal{Err: ErrEntityTooSmall, Size: p.Manifest.Size, Limit: s.cfg.MinPartBytes, Part: p.number, ETag: etag(p.MD5, 0)},
				"part %d has %d bytes, but the minimum is %d", p.number, p.Manifest.Size, s.cfg.MinPartBytes)
		}
	}
	return picked, unused, nil
}

// matchPart compares a part of a completion with the uploaded part. If the upload has no algorithm,
// S3 refuses any checksum here, but clients of other stores repeat the checksums from UploadPart.
func matchPart(want CompletePart, have record.PartHead, held versions.HeldUpload) error {
	stated, algorithm := want.Checksum, algorithms[held.Head.Checksum]
	switch {
	case bareETag(want.ETag) != etag(have.MD5, 0):
		return invalidPart(want, held, "has another ETag")
	case stated.Algorithm == "" && algorithm != "" && !held.Head.FullObject:
		return invalid("The upload was created using a %s checksum. The complete request must include the checksum for each part. "+
			"It was missing for part %d in the request.", strings.ToLower(string(algorithm)), want.Number)
	case stated.Algorithm == "":
		return nil
	case algorithm != "" && stated.Algorithm != algorithm:
		return fault.Wrap(fault.Invalid, ErrBadDigest, "The %s you specified for part %d did not match what we received.",
			strings.ToLower(string(stated.Algorithm)), want.Number)
	case stated.Algorithm == algorithms[have.Checksum] && bytes.Equal(stated.Value, have.Digest),
		stated.Algorithm == algorithms[have.SentChecksum] && bytes.Equal(stated.Value, have.SentDigest):
		return nil
	}
	return invalidPart(want, held, "has another checksum")
}

func invalidPart(p CompletePart, held versions.HeldUpload, why string) error {
	return fault.Wrap(fault.Invalid, &Refusal{Err: ErrInvalidPart, Upload: held.ID.String(), Part: p.Number, ETag: bareETag(p.ETag)}, "part %d %s", p.Number, why)
}

// assemble makes the object out of its parts.
func (s *completer) assemble(in CompleteInput, held versions.HeldUpload, parts []pickedPart) (record.ObjectHead, record.ObjectBody, error) {
	head := record.ObjectHead{
		Version: in.Upload, Modified: s.written(in.Modified), Parts: len(parts),
		StorageClass: held.Metadata.StorageClass, Manifests: true, Attributes: held.Attributes,
	}
	body := record.ObjectBody{Metadata: held.Metadata, Kind: record.InParts}
	body.Parts = make([]record.PartRef, len(parts))
	md5s := md5.New()
	composite := held.Head.Checksum != record.NoChecksum && !held.Head.FullObject
	for i, p := range parts {
		head.Size += p.Manifest.Size
		head.Blocks = head.Blocks || p.Blocks
		md5s.Write(p.MD5[:])
		body.Parts[i] = record.PartRef{Number: p.number, MD5: p.MD5, Manifest: p.Manifest}
		if composite { // else nobody is told of them
			body.Parts[i].Checksum = p.Digest
		}
	}
	md5s.Sum(head.MD5[:0])
	if head.Size > MaxObjectBytes {
		return head, body, tooLarge(head.Size, MaxObjectBytes)
	}
	if in.Size >= 0 && in.Size != head.Size {
		return head, body, fault.Wrap(fault.Invalid, &Refusal{Err: ErrWrongSize, Size: head.Size, Limit: in.Size}, "%d bytes, not %d", head.Size, in.Size)
	}
	if err := checkMode(held.Head, in.FullObject); err != nil {
		return head, body, err
	}
	var err error
	head.Checksum, body.Checksum, err = wholeChecksum(held, in.Checksum, parts)
	head.Composite = composite
	return head, body, err
}

// checkMode holds the type of checksum that the client states, if it does, against
// that of the upload.
func checkMode(upload record.UploadHead, full *bool) error {
	mode := "COMPOSITE"
	switch {
	case full == nil:
		return nil
	case upload.Checksum == record.NoChecksum:
		mode = "null"
	case *full == upload.FullObject:
		return nil
	case upload.FullObject:
		mode = "FULL_OBJECT"
	}
	return invalid("The upload was created using the %s checksum mode. The complete request must use the same checksum mode.", mode)
}

// wholeChecksum computes the checksum that the upload was created with or, if
// without one, the CRC64NVME of the content. There is none if an older gateway
// stored some of the parts. It is an error if the client states another value. Of an
// upload without an algorithm S3 takes no notice of checksums by others.
func wholeChecksum(held versions.HeldUpload, stated Checksum, parts []pickedPart) (record.Algorithm, []byte, error) {
	upload := held.Head
	a, full := upload.Checksum, upload.FullObject
	if a == record.NoChecksum && held.Metadata.Lock != "" {
		if stated.Algorithm != "" {
			return a, nil, invalid("An encrypted multipart object has a checksum only if its upload was created with one.")
		}
		return a, nil, nil
	}
	if a == record.NoChecksum {
		a, full = record.CRC64NVME, true
		if stated.Algorithm != algorithms[a] {
			stated = Checksum{}
		}
	}
	algorithm := algorithms[a]
	if stated.Algorithm != "" && stated.Algorithm != algorithm {
		return a, nil, invalid("The upload has %s checksums, not %s.", algorithm, stated.Algorithm)
	}
	of := make([]checksum.Part, len(parts))
	for i, p := range parts {
		if p.Checksum != a && upload.Checksum == record.NoChecksum && stated.Algorithm == "" {
			return record.NoChecksum, nil, nil
		}
		if p.Checksum != a {
			return a, nil, invalid("part %d has no %s checksum", p.number, algorithm)
		}
		of[i] = checksum.Part{Size: p.Manifest.Size, Value: p.Digest}
	}
	compute := checksum.Composite
	if full {
		compute = checksum.Combine
	}
	sum, err := compute(checksum.Algorithm(algorithm), of)
	if err != nil {
		return a, nil, fault.Wrap(fault.Invalid, err, "checksum of the whole")
	}
	if stated.Algorithm != "" && !bytes.Equal(stated.Value, sum) {
		return a, nil, fault.Wrap(fault.Invalid, ErrBadDigest, "The %s you specified did not match the calculated checksum.", algorithm)
	}
	return a, sum, nil
}

// AbortUpload implements Store. The upload's row goes last, so that an abort
// that was cut short can be repeated.
func (s *completer) AbortUpload(ctx context.Context, at Location, upload object.VersionID) error {
	held, err := s.hold(ctx, at, upload)
	if errors.Is(err, ErrNoSuchUpload) {
		return s.endedBefore(ctx, at, upload)
	}
	if err != nil {
		return err
	}
	if err := s.removeUpload(ctx, held); err != nil {
		s.giveUp(ctx, held)
		return err
	}
	s.collector.hint(hint{
		Released:  blockapi.Released{Bucket: at.Bucket, Key: at.Key, Version: upload, Settled: true},
		manifests: true,
	})
	return nil
}

// endedBefore says whether an upload that is not there any more ever was: an
// object was made of it, or the marker of its deleted row is still there.
func (s *completer) endedBefore(ctx context.Context, at Location, upload object.VersionID) error {
	row, err := s.rows.Get(ctx, record.UploadKey(at.Bucket, at.Key, upload))
	if err != nil || !row.Tag.IsZero() {
		return err
	}
	f, err := s.madeOf(ctx, at, upload)
	if err == nil && !f.madeOf(upload) {
		err = noSuchUpload(upload)
	}
	return err
}
