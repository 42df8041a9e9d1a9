package miniodisks

import (
	"bytes"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/klauspost/reedsolomon"
	"github.com/minio/highwayhash"
)

// sumSize is the size of the HighwayHash-256 that precedes each block of a shard.
const sumSize = 32

// sumKey is MinIO's key for the block hashes. The key is the HighwayHash-256 of the first hundred
// decimals of π, computed with an all-zero key.
var sumKey = []byte("\x4b\xe7\x34\xfa\x8e\x23\x8a\xcd\x26\x3e\x83\xe6\xbb\x96\x85\x52\x04\x0f\x93\x5d\xa3\x9f\x44\x14\x97\xe0\x9d\x13\x22\xde\x36\xa0")

// shard is the erasure-coded share of a part on one drive.
type shard struct {
	from string // name of the drive
	file wholeFile
	at   int64 // offset of the shard in the file
	err  error // error from reading the latest block
	// bare is set if the individual blocks have no hashes. A whole-file hash, if there is one, has
	// already been verified.
	bare bool
}

// partReader reconstructs a part from its shards. The result may still be compressed or encrypted.
type partReader struct {
	*record
	size int64 // of the part
	next int64 // index of the next block
	all  []*shard
	sum  hash.Hash

	buf    []byte   // holds the hashes and shards of one block, one after the other
	whole  [][]byte // the shards of the current block; nil for a missing shard
	joined []byte
	block  []byte // unread bytes of the current block
}

// openPart opens all shards of a part that are present on the drives.
func (v *Version) openPart(i int) (*partReader, error) {
	part := v.parts[i]
	p := &partReader{record: &v.record, size: part.size, all: make([]*shard, v.data+v.parity), whole: make([][]byte, v.data+v.parity)}
	var missing error
	for _, h := range v.holders {
		if h.plain {
			if one, err := v.plainShard(i); err != nil {
				missing = err
			} else {
				p.all[0] = one
			}
			break
		}

		r, err := decode(h.raw)
		if err != nil || !r.same(&v.record) || h.position >= len(r.distribution) {
			continue
		}

		one, err := h.shard(v.in.folder, &r, part.number)
		if err != nil {
			missing = errors.Join(missing, fmt.Errorf("%s: %w", h.Name, err))
			continue
		}

		// Do not use EcIndex: MinIO overwrites that field with wrong values when it replaces metadata.
		p.all[r.distribution[h.position]-1] = one
	}

	if there := countPresent(p.all); there < v.data {
		return nil, errors.Join(tooFewShards(there, v.data, missing), p.Close())
	}
	var err error
	p.sum, err = highwayhash.New(sumKey)
	p.buf = make([]byte, int64(v.data)*(sumSize+v.shardSize(min(v.block, part.size))))
	return p, err
}

func tooFewShards(have, need int, why error) error {
	return fmt.Errorf("%d of its shards can be read, and %d are needed: %w", have, need, why)
}

// countPresent counts the drives or shards that are not nil.
func countPresent[T any](all []*T) (n int) {
	for _, one := range all {
		if one != nil {
			n++
		}
	}
	return n
}

// shard opens a drive's shard of a part: a separate file, or inline data for a small object.
func (h *holder) shard(folder string, r *record, number int) (*shard, error) {
	if r.kind == kindLegacy {
		return h.legacyShard(folder, r, number)
	}

	f, size, err := openFile(h.FS, folder+"/"+metaFile)
	if err != nil {
		return nil, err
	}

	at, n, err := h.content(f, size, versionID(r.id))
	if err == nil && n >= 0 {
		return &shard{from: h.Name, file: f, at: at}, nil
	}

	f.Close()
	if err != nil {
		return nil, err
	}

	f, _, err = openFile(h.FS, folder+"/"+uuid(r.folder)+"/"+partFile(number))
	if err != nil {
		return nil, err
	}
	return &shard{from: h.Name, file: f}, nil
}

// Read implements io.Reader.
func (p *partReader) Read(b []byte) (int, error) {
	if len(p.block) == 0 {
		if p.next*p.record.block >= p.size {
			return 0, io.EOF
		}
		if err := p.fill(); err != nil {
			return 0, err
		}
	}
	n := copy(b, p.block)
	p.block = p.block[n:]
	return n, nil
}

// skip seeks to an offset in the part.
func (p *partReader) skip(to int64) error {
	p.next = to / p.record.block
	if to == 0 || to >= p.size {
		return nil
	}
	err := p.fill()
	if err == nil {
		p.block = p.block[to%p.record.block:]
	}
	return err
}

// fill reads and reconstructs the next block. It prefers data shards, and reads parity shards only
// as needed.
func (p *partReader) fill() error {
	size := min(p.record.block, p.size-p.next*p.record.block)
	each := p.shardSize(size)
	have, whole := 0, true
	clear(p.whole)
	for i, one := range p.all {
		if one == nil || have == p.data {
			continue
		}
		buf := p.buf[int64(have)*(sumSize+each):][:sumSize+each]
		one.err = p.read(one, buf)
		if one.err != nil {
			continue
		}
		p.whole[i] = buf[sumSize:]
		whole = whole && i < p.data
		have++
	}

	if have < p.data {
		var why error
		for _, one := range p.all {
			if one != nil && one.err != nil {
				why = errors.Join(why, fmt.Errorf("%s: %w", one.from, one.err))
			}
		}
		return tooFewShards(have, p.data, why)
	}

	if !whole {
		code, err := reedsolomon.New(p.data, p.parity)
		if err == nil {
			err = code.ReconstructData(p.whole)
		}
		if err != nil {
			return err
		}
	}

	p.next++
	p.block = p.whole[0]
	if p.data > 1 {
		p.joined = p.joined[:0]
		for _, one := range p.whole[:p.data] {
			p.joined = append(p.joined, one...)
		}
		p.block = p.joined
	}
	p.block = p.block[:size]
	return nil
}

var errBitRot = errors.New("a block is corrupt")

// read reads one shard of the next block, and verifies its hash.
func (p *partReader) read(one *shard, buf []byte) error {
	at := one.at + p.next*(sumSize+p.shardSize(p.record.block))
	if one.bare {
		at = one.at + p.next*p.shardSize(p.record.block)
		buf = buf[sumSize:]
	}
	if n, err := one.file.ReadAt(buf, at); n < len(buf) {
		if errors.Is(err, io.EOF) {
			return errors.New("its file is too short")
		}
		return err
	}

	if one.bare {
		return nil
	}
	p.sum.Reset()
	p.sum.Write(buf[sumSize:])
	if !bytes.Equal(p.sum.Sum(nil), buf[:sumSize]) {
		return errBitRot
	}
	return nil
}

// Close implements io.Closer.
func (p *partReader) Close() error {
	var err error
	for _, one := range p.all {
		if one != nil {
			err = errors.Join(err, one.file.Close())
		}
	}
	return err
}
