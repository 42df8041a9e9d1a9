package objects

import (
	"context"
	"errors"

	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/services/internal/clientkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// putter stores objects that arrive in a single request.
type putter struct {
	*storage
	sealer    *sealer
	describer *describer
	quotas    *quotas
	streamer  *streamer
	committer *committer
	replicas  *replicaReceiver
}

// Put implements Store. Write order: blocks and manifest rows, and once those are
// durable the object's row; so after a crash the object is the old one or the new one,
// and what was written for nothing is collected.
func (s *putter) Put(ctx context.Context, in PutInput) (Info, error) {
	if in.Replica != nil {
		return s.putReplica(ctx, in)
	}
	return s.put(ctx, in)
}

func (s *putter) put(ctx context.Context, in PutInput) (Info, error) {
	if err := checkNew(in.Key, in.Metadata); err != nil {
		return Info{}, err
	}
	version := object.NewVersionID()
	as, err := s.sealer.planEncryption(in.Location, version, in.Metadata, in.Secret)
	if err != nil {
		return Info{}, err
	}
	in.Metadata.Lock = as.metadata.Lock
	in.Body = withLookahead(withChecksum(in.Body), as.cipher)
	if size := in.Body.Size(); size >= 0 && size <= s.inlineBytes() {
		return s.putSized(ctx, in, as, version, int(size))
	}
	if err := s.quotas.foresee(ctx, record.ObjectKey(in.Bucket, in.Key), in.Body.Size()); err != nil {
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
func (s *putter) putSized(ctx context.Context, in PutInput, as encryptionPlan, version object.VersionID, size int) (Info, error) {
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

// putInline writes a row that ends with room for the content, which begins there.
func (s *putter) putInline(ctx context.Context, in PutInput, as encryptionPlan, version object.VersionID, row, room []byte, size int) (Info, error) {
	if err := checkSize(in.Body, int64(size)); err != nil {
		return Info{}, err
	}
	done, err := metaapi.Turn(ctx, &s.rows, record.ObjectKey(in.Bucket, in.Key), len(row))
	if err != nil {
		return Info{}, err
	}
	defer done()
	head, sum, err := s.newHead(in, as.cipher, version, int64(size))
	if err == nil {
		err = s.sealer.maskHead(&head, &as.metadata)
	}
	if err != nil {
		return Info{}, err
	}
	if _, err := as.Seal(room, size, clientkey.Place{Of: version, Last: true}); err != nil {
		return Info{}, err
	}
	row = record.FinishInline(row, head.Checksum, as.Mask(sum.Value, head.MD5))
	if err := s.committer.writeObject(ctx, in.Location, &head, row, head.Size, in.If); err != nil {
		return Info{}, err
	}
	return s.putInfo(in, head, sum), nil
}

func (s *putter) putBlocks(ctx context.Context, in PutInput, as encryptionPlan, version object.VersionID, first blockstream.Input) (_ Info, err error) {
	w := s.streamer.newWriter(ctx, in.Location, version, 0, as.cipher)
	defer func() { s.streamer.closeWriter(ctx, w, err == nil) }()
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
	head, row, err := s.sealer.encodeRow(in.Location, as.cipher, head, body)
	if err != nil {
		return Info{}, err
	}
	if err := s.committer.writeObject(ctx, in.Location, &head, row, head.Size, in.If); err != nil {
		return Info{}, err
	}
	return s.putInfo(in, head, sum), nil
}

// newHead makes the head of an object whose body was read to its end.
func (s *putter) newHead(in PutInput, c cipher, v object.VersionID, size int64) (record.ObjectHead, Checksum, error) {
	sum := in.Body.Checksum()
	algorithm, err := storedChecksum(sum)
	if err != nil {
		return record.ObjectHead{}, sum, err
	}
	attributes, err := s.sealer.encodeAttributes(in.Bucket, in.Attributes)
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

func (s *putter) putInfo(in PutInput, h record.ObjectHead, sum Checksum) Info {
	info := s.describer.headInfo(s.describer.made(in.Location, &h), h)
	info.Metadata = in.Metadata
	info.Checksum.Value = sum.Value
	return info
}

// putReplica stores a replica. A version that is sent again needs no space, so it is accepted even
// if the bucket's quota is exhausted.
func (s *putter) putReplica(ctx context.Context, in PutInput) (Info, error) {
	if err := s.checkReplicasAllowed(in.Location); err != nil {
		return Info{}, err
	}
	if in.Secret != nil {
		return Info{}, invalid("A replica cannot be encrypted with a customer-provided key.")
	}
	in.If.replica = in.Replica
	info, refusal := s.put(ctx, in)
	copied := errors.Is(refusal, errDuplicateReplica)
	if !copied && !fault.Is(refusal, fault.QuotaExceeded) {
		return info, refusal
	}
	attributes, err := s.sealer.encodeAttributes(in.Bucket, in.Attributes)
	if err != nil {
		return Info{}, err
	}
	head := record.ObjectHead{Size: in.Body.Size(), Attributes: in.Replica.withIdentity(attributes)}
	if copied {
		head.MD5 = in.Body.MD5()
	}
	if info, err = s.replicas.mergeDuplicate(ctx, in.Location, head, in.Replica); err != nil && !copied {
		return Info{}, refusal
	}
	return info, err
}
