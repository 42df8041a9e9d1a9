// Package multibuffer computes MD5 and SHA-256 of several independent streams at once, one in each
// lane of the CPU's vector registers. Neither hash can be vectorized within one stream.
//
// A Hash is a hash of the standard library, which also does all padding and every write for which
// lanes would be slower. The kernels only advance its serialized state by whole blocks.
package multibuffer

import (
	"crypto/md5"
	"crypto/sha256"
	"encoding"
	"encoding/binary"
	"hash"
)

const (
	// Lanes is the number of streams that a kernel hashes at once.
	Lanes = 8
	// minLanes is the number of streams from which no kernel is slower than the standard library.
	minLanes = 2
	// blockBytes is the block size of both hashes.
	blockBytes = 64
	// minBytes is the least data per lane that repays the exchange of the states.
	minBytes = 4 << 10
	// stepBytes bounds the data per lane in one call of a kernel, which cannot be preempted.
	stepBytes = 32 << 10
)

// vectors holds the chaining values of all lanes, by word and then by lane.
type vectors [8][Lanes]uint32

// kernel is the vector code of a hash function. It is zero if the standard library is faster on this
// CPU.
type kernel struct {
	// run hashes n bytes of each lane, a positive multiple of blockBytes.
	run       func(state *vectors, data *[Lanes]*byte, n int, constants *[64]uint32)
	constants *[64]uint32
}

// Algorithm is a hash function.
type Algorithm struct {
	newScalar func() hash.Hash
	kernel    kernel
}

// The supported algorithms.
var (
	MD5    = &Algorithm{md5.New, md5Kernel()}
	SHA256 = &Algorithm{sha256.New, sha256Kernel()}
)

// scalar is a hash of the standard library.
type scalar interface {
	hash.Hash
	encoding.BinaryAppender
	encoding.BinaryUnmarshaler
}

// Hash is a hash.Hash that WriteAll can advance together with others.
type Hash struct {
	scalar
	// serialized is the buffer for the state of scalar: four bytes that name the algorithm, the
	// chaining value, one block of buffered input, and the length. All numbers are big-endian.
	serialized []byte
}

// New returns an empty hash.
func (a *Algorithm) New() *Hash { return &Hash{scalar: a.newScalar().(scalar)} }

// Write is data for a hash.
type Write struct {
	Hash *Hash
	Data []byte
}

// WriteAll performs up to Lanes writes, each to a different hash of this algorithm.
func (a *Algorithm) WriteAll(writes []Write) {
	var buf [Lanes]Write
	long := append(buf[:0], writes...)
	for {
		long = finishShort(long)
		if a.kernel.run == nil || len(long) < minLanes {
			break
		}
		a.advance(long)
	}
	for _, w := range long {
		w.Hash.Write(w.Data)
	}
}

// finishShort performs the writes that are too short for a lane, and returns the others.
func finishShort(writes []Write) []Write {
	long := writes[:0]
	for _, w := range writes {
		if len(w.Data) < minBytes {
			w.Hash.Write(w.Data)
		} else {
			long = append(long, w)
		}
	}
	return long
}

// advance consumes the data of all writes until the shortest has less than a block left.
func (a *Algorithm) advance(writes []Write) {
	var state vectors
	common := len(writes[0].Data)
	for lane := range writes {
		w := &writes[lane]
		w.Data = w.Hash.completeBlock(w.Data)
		w.Hash.load(&state, lane)
		common = min(common, len(w.Data))
	}
	common -= common % blockBytes

	var data [Lanes]*byte
	for at := 0; at < common; at += stepBytes {
		for lane := range data {
			data[lane] = &writes[lane%len(writes)].Data[at] // spare lanes repeat the data of others
		}
		a.kernel.run(&state, &data, min(stepBytes, common-at), a.kernel.constants)
	}

	for lane := range writes {
		w := &writes[lane]
		w.Hash.store(&state, lane, common)
		w.Data = w.Data[common:]
	}
}

// completeBlock writes the start of data, so that no input remains buffered, and returns the rest.
func (h *Hash) completeBlock(data []byte) []byte {
	h.serialize()
	missing := -binary.BigEndian.Uint64(h.length()) % blockBytes
	h.Write(data[:missing])
	return data[missing:]
}

func (h *Hash) load(state *vectors, lane int) {
	h.serialize()
	for word := range h.Size() / 4 {
		state[word][lane] = binary.BigEndian.Uint32(h.word(word))
	}
}

// store takes the state of a lane that has hashed n bytes since load.
func (h *Hash) store(state *vectors, lane, n int) {
	for word := range h.Size() / 4 {
		binary.BigEndian.PutUint32(h.word(word), state[word][lane])
	}
	binary.BigEndian.PutUint64(h.length(), binary.BigEndian.Uint64(h.length())+uint64(n))
	mustSucceed(h.UnmarshalBinary(h.serialized))
}

func (h *Hash) serialize() {
	var err error
	h.serialized, err = h.AppendBinary(h.serialized[:0])
	mustSucceed(err)
}

func (h *Hash) word(i int) []byte { return h.serialized[4+4*i:] }

func (h *Hash) length() []byte { return h.serialized[4+h.Size()+blockBytes:] }

func mustSucceed(err error) {
	if err != nil {
		panic("multibuffer: the standard library's hash state has an unknown format: " + err.Error())
	}
}
