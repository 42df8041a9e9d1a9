package objects

import (
	"cmp"
	"context"
	"errors"
	"io"

	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/record"
)

// UploadPartCopy implements Store. If the source's content disappears during the copy, the source was
// probably replaced or deleted, so it is looked up again.
func (s *uploader) UploadPartCopy(ctx context.Context, in PartCopyInput) (PartInfo, error) {
	if _, err := s.beginning(ctx, in.Location, in.Upload); err != nil {
		return PartInfo{}, err
	}

	target := PartInput{Location: in.Location, Upload: in.Upload, Number: in.Number, Secret: in.Secret}
	for attempt := 1; ; attempt++ {
		f, source, err := s.findCopySource(ctx, in)
		if err == nil {
			err = in.Early.beginTransfer(source.VersionID, nil)
		}
		if err != nil {
			return PartInfo{}, err
		}

		part, err := s.storePart(ctx, target, source.Length, func(w *blockstream.Writer, upload begun, as cipher) (record.PartHead, error) {
			head, err := s.copyRange(ctx, w, upload, as, &f, &source)
			return head, contentGone(err)
		})
		if !errors.Is(err, errContentGone) {
			part.SourceVersionID = source.VersionID
			return part, err
		}
		if attempt == copyAttempts {
			return PartInfo{}, fault.Wrap(fault.Corrupt, err, "content of %q is missing", in.Source.Key)
		}
	}
}

// findCopySource reads the source's row and checks the preconditions. The Info has the range to copy.
func (s *uploader) findCopySource(ctx context.Context, in PartCopyInput) (found, Info, error) {
	f, err := s.reader.find(ctx, in.Source)
	if err == nil {
		err = s.sealer.unlock(in.Source, &f, in.SourceSecret)
	}
	if err != nil {
		return f, Info{}, err
	}

	info := s.reader.describer.info(in.Source, f)
	if err := in.SourceIf.checkSource(info, s.now()); err != nil {
		return f, info, err
	}
	if r := in.Range; r != nil && (r.First < 0 || r.Last < 0 || r.Last >= info.Size) {
		return f, info, fault.Wrap(fault.Invalid, &Refusal{Err: ErrCopyRange, Range: *r}, "Range specified is not valid for source object of size: %d", info.Size)
	}
	if err := locate(&info, f.body, in.Range, 0); err != nil {
		return f, info, err
	}
	if info.Length > MaxPartBytes {
		return f, info, tooLarge(info.Length, MaxPartBytes)
	}
	return f, info, nil
}

// copyRange makes a range of the source the content of a part. It shares as many blocks as possible,
// and reads the range once if it must write the other blocks or compute a digest.
func (s *uploader) copyRange(ctx context.Context, w *blockstream.Writer, upload begun, as cipher, f *found, source *Info) (record.PartHead, error) {
	defer s.streams.BeginRead(f.head.Version)()
	err := w.Share(sourceOf(source.Location, f), source.Offset, source.Length)
	if err != nil {
		return record.PartHead{}, err
	}

	shared := w.Size()
	part := storedDigests(f, source.Offset, source.Length)
	if shared > 0 && shared == source.Length && part.Checksum == cmp.Or(upload.Checksum, record.CRC64NVME) {
		part.Blocks = true
		part.Modified = s.now()
		part.Manifest, _, err = w.Finish(true)
		return part, err
	}

	r, err := s.streamer.open(ctx, source.Location, f, source.Offset, source.Length)
	if err != nil {
		return record.PartHead{}, err
	}
	defer r.Close()

	body, err := partBody(newHashed(r, source.Length, algorithms[upload.Checksum]), upload)
	if err != nil {
		return record.PartHead{}, err
	}
	if _, err := io.CopyN(io.Discard, body, shared); err != nil { // only the digests need these bytes
		return record.PartHead{}, err
	}
	return s.streamer.writePart(ctx, w, as, withLookahead(body, as))
}

// storedDigests returns the MD5 and the checksum of a range that is one part of the source, if the row
// has both. Otherwise the result has NoChecksum.
//
// Only the ETag of a part is certain to be an MD5. An object's ETag may come from another store, by
// import or replication, and CopyObject passes it on without recording that origin.
func storedDigests(f *found, offset, length int64) record.PartHead {
	var wholeSum []byte
	if length == f.head.Size && !f.head.Composite {
		wholeSum = f.body.Checksum
	}

	for _, p := range f.body.Parts {
		sum := p.Checksum
		if sum == nil {
			sum = wholeSum
		}
		if offset == 0 && length == p.Manifest.Size && sum != nil {
			return record.PartHead{MD5: p.MD5, Checksum: f.head.Checksum, Digest: sum}
		}
		offset -= p.Manifest.Size
	}
	return record.PartHead{}
}
