package blockrpc

import (
	"encoding/binary"

	"github.com/zeebo/xxh3"
	"google.golang.org/protobuf/proto"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// The service and its operations, as they stand in subjects.
const (
	service     = "blocks"
	opPut       = "put"
	opGet       = "get"
	opReference = "ref"
	opRelease   = "release"
	opList      = "list"
	opDigests   = "digests"
	opConfirm   = "confirm"
)

// MaxReferences is the most hashes in one request to a node.
const MaxReferences = 4096

const hashBytes = len(object.Hash{})

func marshal(m proto.Message) ([]byte, error) {
	head, err := proto.Marshal(m)
	return head, fault.Wrap(fault.Internal, err, "encode %T", m)
}

// toMessage encodes m as a message without a payload.
func toMessage(m proto.Message) (rpc.Message, error) {
	head, err := marshal(m)
	return rpc.Message{Head: head}, err
}

func unmarshal(head []byte, m proto.Message) error {
	return fault.Wrap(fault.Invalid, proto.Unmarshal(head, m), "decode %T", m)
}

// fixed copies src into dst, which must be as long.
func fixed(dst, src []byte, what string) error {
	if len(src) != len(dst) {
		return fault.New(fault.Invalid, "%s of %d bytes: want %d", what, len(src), len(dst))
	}
	copy(dst, src)
	return nil
}

func ownerToWire(o blockapi.Owner) *blockpb.Owner {
	return &blockpb.Owner{
		Bucket: o.Bucket[:], Key: []byte(o.Key), Version: o.Version[:], Manifest: o.Manifest[:], Part: o.Part,
	}
}

func checkOwnerKey(key string) error {
	if !object.ValidKey(key) {
		return fault.New(fault.Invalid, "owner without a valid key")
	}
	return nil
}

func ownerFromWire(w *blockpb.Owner) (o blockapi.Owner, err error) {
	o.Key, o.Part = string(w.GetKey()), w.GetPart()
	if err := checkOwnerKey(o.Key); err != nil {
		return o, err
	}
	if err := fixed(o.Bucket[:], w.GetBucket(), "bucket id"); err != nil {
		return o, err
	}
	if err := fixed(o.Version[:], w.GetVersion(), "version id"); err != nil {
		return o, err
	}
	err = fixed(o.Manifest[:], w.GetManifest(), "manifest id")
	return o, err
}

// bindSum binds the checksum of a payload to a block's hash, and to the fields that describe the payload.
func bindSum(payloadSum uint64, h object.Hash, fields ...int64) uint64 {
	b := append(make([]byte, 0, 2*hashBytes), h[:]...)
	for _, field := range fields {
		b = binary.BigEndian.AppendUint64(b, uint64(field))
	}
	return xxh3.HashSeed(b, payloadSum)
}

func blockFromWire(hash []byte, plainBytes int64, encoding uint32, data []byte) (b blockapi.Block, err error) {
	if encoding > 0xFF {
		return b, fault.New(fault.Invalid, "unknown block encoding %d", encoding)
	}
	b = blockapi.Block{PlainBytes: plainBytes, Encoding: blockapi.Encoding(encoding), Data: data}
	return b, fixed(b.Hash[:], hash, "hash")
}

func hashesToWire(hashes []object.Hash) []byte {
	out := make([]byte, 0, len(hashes)*hashBytes)
	for i := range hashes {
		out = append(out, hashes[i][:]...)
	}
	return out
}

func hashesFromWire(w []byte) ([]object.Hash, error) {
	if len(w)%hashBytes != 0 || len(w) > MaxReferences*hashBytes {
		return nil, fault.New(fault.Invalid, "list of hashes of %d bytes", len(w))
	}
	if len(w) == 0 {
		return nil, nil
	}
	hashes := make([]object.Hash, len(w)/hashBytes)
	for i := range hashes {
		copy(hashes[i][:], w[i*hashBytes:])
	}
	return hashes, nil
}

// missingFromWire decodes the outcome of a ReferenceRequest.
func missingFromWire(m rpc.Message, err error) ([]object.Hash, error) {
	var w blockpb.ReferenceAnswer
	if err == nil {
		err = unmarshal(m.Head, &w)
	}
	if err != nil {
		return nil, err
	}
	return hashesFromWire(w.GetMissing())
}

// maxReading bounds the versions in one message.
const maxReading = 4096

// maxReleased bounds the hints in one message, each with a key of up to 1 KiB.
const maxReleased = 256

func readingToWire(versions []object.VersionID) *blockpb.Release {
	w := &blockpb.Release{Reading: make([][]byte, len(versions))}
	for i := range versions {
		w.Reading[i] = versions[i][:]
	}
	return w
}

func readingFromWire(w *blockpb.Release) ([]object.VersionID, error) {
	versions := make([]object.VersionID, len(w.GetReading()))
	for i, v := range w.GetReading() {
		if err := fixed(versions[i][:], v, "version id"); err != nil {
			return nil, err
		}
	}
	return versions, nil
}

func releaseToWire(r blockapi.Released) *blockpb.Release {
	w := &blockpb.Release{Bucket: r.Bucket[:], Key: []byte(r.Key), Version: r.Version[:], Settled: r.Settled}
	if !r.Manifest.IsZero() {
		w.Manifest = r.Manifest[:]
	}
	return w
}

func releaseFromWire(w *blockpb.Release) (r blockapi.Released, err error) {
	r.Key, r.Settled = string(w.GetKey()), w.GetSettled()
	if err := fixed(r.Bucket[:], w.GetBucket(), "bucket id"); err != nil {
		return r, err
	}
	if err := fixed(r.Version[:], w.GetVersion(), "version id"); err != nil {
		return r, err
	}
	if len(w.GetManifest()) > 0 {
		err = fixed(r.Manifest[:], w.GetManifest(), "manifest id")
	}
	return r, err
}
