package objects

import (
	"context"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/services/gateway/internal/checksum"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// uploader starts multipart uploads, and stores and lists their parts.
type uploader struct {
	*storage
	*uploadCache
	fence     *fence
	sealer    *sealer
	collector *collector
	quotas    *quotas
	streamer  *streamer
	reader    *reader
}

// uploadCache is the state of multipart uploads that all sessions of a process share.
type uploadCache struct {
	begun *lru.Cache[metaapi.RowKey, begun] // uploads, by their rows
}

// CreateUpload implements Store.
func (s *uploader) CreateUpload(ctx context.Context, in CreateUploadInput) (object.VersionID, error) {
	if err := checkNew(in.Key, in.Metadata); err != nil {
		return object.VersionID{}, err
	}
	algorithm, err := in.Checksum.stored()
	if err != nil {
		return object.VersionID{}, err
	}
	if algorithm != record.NoChecksum {
		if combines := checksum.Algorithm(in.Checksum).Combines(); in.FullObject && !combines {
			return object.VersionID{}, invalid("%s is not available as a full-object checksum of a multipart upload", in.Checksum)
		}
		if in.Checksum == CRC64NVME && !in.FullObject {
			return object.VersionID{}, invalid("%s is only available as a full-object checksum", in.Checksum)
		}
	}
	id := s.sealer.newUploadID()
	as, err := s.sealer.planEncryption(in.Location, id, in.Metadata, in.Secret)
	if err != nil {
		return object.VersionID{}, err
	}
	attributes, err := s.sealer.encodeAttributes(in.Bucket, in.Attributes)
	if err != nil {
		return object.VersionID{}, err
	}
	if in.Replica != nil {
		if err := s.checkReplicasAllowed(in.Location); err != nil {
			return object.VersionID{}, err
		}
		attributes = in.Replica.withIdentity(attributes)
	}
	head := record.UploadHead{
		Started: s.now(), Initiator: in.Initiator, Checksum: algorithm, FullObject: in.FullObject,
	}
	leave, err := s.fence.admit(in.Bucket)
	if err != nil {
		return object.VersionID{}, err
	}
	defer leave()
	key := record.UploadKey(in.Bucket, in.Key, id)
	_, err = s.rows.Put(ctx, key, &metaapi.Value{
		Head:  head.Append(nil),
		Body:  record.AppendUploadBody(nil, as.metadata, attributes),
		Count: 1,
	})
	if err != nil {
		return id, err
	}
	s.begun.Add(key, begun{UploadHead: head, lock: as.metadata.Lock, seal: as.metadata.Seal})
	s.awaitNextMillisecond(head.Started)
	return id, nil
}

// awaitNextMillisecond returns once the clock has left the millisecond in which an upload started.
// Stored times have no finer resolution, and the client's next request must get a later time:
// uploads are listed by their start, and a conditional completion conflicts with later writes.
func (s *uploader) awaitNextMillisecond(started time.Time) {
	if s.now().Equal(started) {
		time.Sleep(time.Millisecond)
	}
}

// begun is an unfinished upload.
type begun struct {
	record.UploadHead
	// lock is that of the client's key that its parts are encrypted with, if there is one.
	lock string
	// seal has the key that Hangar made for its parts, if there is one.
	seal string
}

// mostBegun uploads are remembered.
const mostBegun = 1024

// upload reads the row of an unfinished upload.
func (s *uploader) upload(ctx context.Context, at Location, id object.VersionID) (u begun, err error) {
	if err := checkKey(at.Key); err != nil {
		return u, err
	}
	key := record.UploadKey(at.Bucket, at.Key, id)
	row, err := s.rows.Get(ctx, key)
	if err != nil {
		return u, err
	}
	if row.Value == nil {
		s.begun.Remove(key)
		return u, noSuchUpload(id)
	}
	m, _, err := record.DecodeUploadBody(row.Value.Body)
	if err != nil {
		return u, err
	}
	u.lock, u.seal = m.Lock, m.Seal
	if u.UploadHead, err = record.DecodeUploadHead(row.Value.Head); err == nil {
		s.begun.Add(key, u)
	}
	return u, err
}

// Begun implements Store.
func (s *uploader) Begun(ctx context.Context, at Location, id object.VersionID) (out Begun, err error) {
	row, err := s.rows.Get(ctx, record.UploadKey(at.Bucket, at.Key, id))
	if err != nil {
		return out, err
	}
	if row.Value == nil {
		return out, noSuchUpload(id)
	}
	head, err := record.DecodeUploadHead(row.Value.Head)
	if err != nil {
		return out, err
	}
	m, a, err := record.DecodeUploadBody(row.Value.Body)
	if err == nil {
		m, err = s.sealer.unsealMetadata(at, id, m)
	}
	if err != nil {
		return out, err
	}
	attributes, err := s.sealer.attributesOf(at.Bucket, a)
	return Begun{head.Started, Metadata(m), attributes}, err
}

// beginning is upload for who asks again later: what is remembered of an upload never
// changes, but it may have ended elsewhere.
func (s *uploader) beginning(ctx context.Context, at Location, id object.VersionID) (begun, error) {
	if u, ok := s.begun.Get(record.UploadKey(at.Bucket, at.Key, id)); ok {
		return u, nil
	}
	return s.upload(ctx, at, id)
}

// requirer is a Body that can compute a checksum nobody sent.
type requirer interface {
	Require(checksum.Algorithm) error
}

// UploadPart implements Store.
func (s *uploader) UploadPart(ctx context.Context, in PartInput) (PartInfo, error) {
	info, err := s.storePart(ctx, in, in.Body.Size(), func(w *blockstream.Writer, upload begun, as cipher) (record.PartHead, error) {
		body, err := partBody(in.Body, upload)
		if err != nil {
			return record.PartHead{}, err
		}
		part, err := s.streamer.writePart(ctx, w, as, withLookahead(body, as))
		if err != nil {
			return part, err
		}
		return s.withSentChecksum(part, in.Body.Checksum(), as)
	})
	if err != nil {
		return PartInfo{}, err
	}

	info.Checksum = in.Body.Checksum()
	return info, nil
}

// withSentChecksum adds the client's checksum to a part that is stored with another algorithm.
// UploadPart returns that checksum, so the client may repeat it in its completion.
func (s *uploader) withSentChecksum(part record.PartHead, sent Checksum, as cipher) (_ record.PartHead, err error) {
	if sent.Algorithm == "" || sent.Algorithm == algorithms[part.Checksum] || !s.cfg.Cluster.SentChecksums() {
		return part, nil
	}
	part.SentChecksum, err = storedChecksum(sent)
	part.SentDigest = as.maskSent(part, sent.Value)
	return part, err
}

// partWriter makes the blocks and manifest rows of a part durable, and returns the part's row.
type partWriter func(w *blockstream.Writer, upload begun, as cipher) (record.PartHead, error)

// storePart adds a part to an upload, with the content from write instead of in.Body. The part's row
// is written after its blocks and manifest rows. Manifests are immutable, so a part that is uploaded
// again gets a new one.
func (s *uploader) storePart(ctx context.Context, in PartInput, size int64, write partWriter) (_ PartInfo, err error) {
	if in.Number < 1 || in.Number > MaxParts {
		return PartInfo{}, invalid("part numbers are 1 to %d", MaxParts)
	}
	upload, err := s.beginning(ctx, in.Location, in.Upload)
	if err != nil {
		return PartInfo{}, err
	}
	as, err := s.sealer.uploadCipher(in.Location, in.Upload, upload.lock, upload.seal, in.Secret)
	if err != nil {
		return PartInfo{}, err
	}
	key := record.PartKey(in.Bucket, in.Key, in.Upload, in.Number)
	if err := s.quotas.foresee(ctx, key, size); err != nil {
		return PartInfo{}, err
	}
	w := s.streamer.newWriter(ctx, in.Location, in.Upload, in.Number, as)
	defer func() { s.streamer.closeWriter(ctx, w, err == nil) }()
	part, err := write(w, upload, as)
	if err != nil {
		return PartInfo{}, err
	}
	if upload.Checksum != record.NoChecksum && part.Checksum != upload.Checksum {
		return PartInfo{}, invalid("the upload uses %s checksums, but the part does not", algorithms[upload.Checksum])
	}
	written, err := s.putPart(ctx, key, part)
	if err != nil {
		return PartInfo{}, err
	}
	s.collector.replacedPart(in.Location, in.Upload, part.Manifest.ID, written)
	// The upload may have ended meanwhile, without seeing this part's row.
	if _, err := s.upload(ctx, in.Location, in.Upload); err != nil {
		if fault.Is(err, fault.NotFound) {
			_, removeErr := s.rows.Put(ctx, key, nil)
			s.logCleanup(ctx, "cannot remove the row of a late part", removeErr)
		}
		return PartInfo{}, err
	}
	part.Digest = as.unmaskPart(&part.MD5, part.Manifest.ID, part.Digest)
	info := partInfo(in.Number, part)
	info.Sealed, info.KeyName = as.managed, as.keyName
	if upload.Checksum == record.NoChecksum {
		info.Checksum = Checksum{} // see partBody
	}
	return info, nil
}

// partBody is the body of a part with the checksum that the upload needs. One
// without an algorithm gets the CRC64NVME of the whole out of those of its parts,
// which clients are told nothing of; not if it is encrypted, for whoever completes it
// need not have the key.
func partBody(b Body, upload begun) (Body, error) {
	switch a := upload.Checksum; {
	case a == record.NoChecksum && upload.lock != "":
		return b, nil
	case a == record.NoChecksum:
		return newSummed64(b), nil
	}
	if r, ok := b.(requirer); ok {
		return b, r.Require(checksum.Algorithm(algorithms[upload.Checksum]))
	}
	return b, nil
}

// putPart writes the row of a part. It counts like an object: what is uploaded
// takes room.
func (s *uploader) putPart(ctx context.Context, key metaapi.RowKey, part record.PartHead) (metaapi.Written, error) {
	size := part.Manifest.Size
	done, err := s.quotas.reserve(ctx, key, size)
	if err != nil {
		return metaapi.Written{}, err
	}
	defer done()
	return s.rows.Put(ctx, key, &metaapi.Value{Head: part.Append(nil), Count: 1, Bytes: size})
}

// ListParts implements Store.
func (s *uploader) ListParts(ctx context.Context, in ListPartsInput) (PartListing, error) {
	upload, err := s.upload(ctx, in.Location, in.Upload)
	if err != nil {
		return PartListing{}, err
	}
	hidden, as := in.Secret == nil && upload.lock != "", cipher{}
	if !hidden {
		if as, err = s.sealer.uploadCipher(in.Location, in.Upload, upload.lock, upload.seal, in.Secret); err != nil {
			return PartListing{}, err
		}
	}
	out := PartListing{
		Checksum: algorithms[upload.Checksum], FullObject: upload.FullObject, Initiator: upload.Initiator, Started: upload.Started,
	}
	after := max(0, in.After)
	if in.Limit <= 0 || after >= MaxParts {
		return out, nil
	}
	limit := min(in.Limit, MaxListed)
	// One more than asked for tells whether there are more; but a scan has its
	// own limit, and rows of another upload may follow.
	for number, part := range s.uploads.Parts(ctx, in.Bucket, in.Key, in.Upload, after, limit+1, &err) {
		if len(out.Parts) == limit {
			out.More = true
			break
		}
		part.Digest = as.unmaskPart(&part.MD5, part.Manifest.ID, part.Digest)
		info := partInfo(number, part)
		if hidden || out.Checksum == "" {
			info.Checksum = Checksum{} // see partBody
		}
		out.Parts = append(out.Parts, info)
		out.Next = number
	}
	return out, err
}
