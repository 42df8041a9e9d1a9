package index

import (
	"encoding/binary"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Redo is the content of a redo record: new blocks that precede it in its segment, and their owner.
type Redo struct {
	Owner  blockapi.Owner
	Blocks []segment.Entry
}

// redoName is the hash field of a redo record.
var redoName = object.Hash{'h', 'a', 'n', 'g', 'a', 'r', ' ', 'r', 'e', 'd', 'o'}

const redoHeaderBytes, redoBlockBytes = 1 + 2, hashBytes + blockValueBytes

// IsRedo reports whether a record of a segment is a redo record, and not a block.
func IsRedo(e segment.Entry) bool { return e.Hash == redoName }

// Record returns the record to append.
func (r Redo) Record() blockapi.Block {
	data := binary.BigEndian.AppendUint16([]byte{formatVersion}, uint16(len(r.Blocks)))
	for _, e := range r.Blocks {
		data = append(data, e.Hash[:]...)
		data = append(data, Block{Location: e.Location, Encoding: e.Encoding, PlainBytes: e.PlainBytes}.encode()...)
	}

	id := IDOf(r.Owner)
	data = append(data, id[:]...)
	data = append(data, Owner{Owner: r.Owner}.encode()...)
	return blockapi.Block{Hash: redoName, PlainBytes: int64(len(data)), Data: data}
}

// DecodeRedo decodes the data of a redo record. Errors: Corrupt.
func DecodeRedo(data []byte) (r Redo, err error) {
	if err := checkValue("redo", data, redoHeaderBytes); err != nil {
		return r, err
	}
	count := int(binary.BigEndian.Uint16(data[1:]))
	data = data[redoHeaderBytes:]
	if len(data) < count*redoBlockBytes+ownerBytes {
		return r, fault.New(fault.Corrupt, "index: redo record is too short for %d blocks", count)
	}

	for range count {
		b, err := decodeBlock(data[hashBytes:redoBlockBytes])
		if err != nil {
			return Redo{}, err
		}
		r.Blocks = append(r.Blocks, segment.Entry{Hash: object.Hash(data), Location: b.Location, Encoding: b.Encoding, PlainBytes: b.PlainBytes})
		data = data[redoBlockBytes:]
	}

	owner, err := decodeOwner(OwnerID(data), data[ownerBytes:])
	r.Owner = owner.Owner
	return r, err
}

// MarkApplied moves the start of a segment's replay past a redo record.
func MarkApplied(tx *kv.Tx, redo segment.Location) error {
	u, err := getUsage(tx, redo.Segment)
	if err != nil {
		return err
	}

	u.HasRedo = true
	u.End = max(u.End, redo.End())
	tx.Set(segmentKey(redo.Segment), u.encode())
	return nil
}

// UsageMayBeLost reports whether the usage of a segment may have been lost, and with it the start of
// the segment's replay.
func UsageMayBeLost(id segment.ID, lost func(key []byte) bool) bool { return lost(segmentKey(id)) }
