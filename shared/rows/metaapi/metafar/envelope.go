package metafar

import (
	"encoding/binary"
	"hash/crc32"
	"sync"

	"github.com/klauspost/compress/zstd"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// The head of an envelope has this wire format:
//
//	1 byte    0; no plain request begins with 0
//	1 byte    encoding of the payload: 0 plain, 1 Zstandard
//	4 bytes   CRC-32C of the payload, big-endian
//	16 bytes  id of the recipient
//	          for each node to forward to: 16 bytes id, 1 byte subject length, subject
//
// The decoded payload is the length of the request's head (uvarint), that head, and the request's
// payload.
const (
	plain, compressed = 0, 1
	fixedBytes        = 1 + 1 + 4 + idBytes
	idBytes           = len(object.NodeID{})
	// maxForwardTargets bounds the number of nodes to which a request is forwarded. The bound allows
	// for two replica sets.
	maxForwardTargets = 32
)

var (
	castagnoli         = crc32.MakeTable(crc32.Castagnoli)
	errCorruptEnvelope = fault.New(fault.Indeterminate, "a request was corrupted in transit")

	encoder = sync.OnceValues(func() (*zstd.Encoder, error) {
		return zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(2), zstd.WithWindowSize(1<<20),
			zstd.WithAllLitEntropyCompression(true), zstd.WithEncoderCRC(false), zstd.WithLowerEncoderMem(true))
	})
	decoder = sync.OnceValues(func() (*zstd.Decoder, error) {
		return zstd.NewReader(nil, zstd.WithDecoderConcurrency(2), zstd.WithDecoderMaxMemory(rpc.MaxMessageBytes+binary.MaxVarintLen32))
	})
)

// envelope is a request in the checksummed, usually compressed form in which it is relayed.
type envelope struct {
	encoding byte
	sum      uint32
	payload  []byte
}

// address is a node and the subject on which it accepts a request.
type address struct {
	node    object.NodeID
	subject string
}

// wrap packs a request into an envelope for relaying. The envelope shares no memory with the
// request.
func wrap(m rpc.Message) (p envelope, err error) {
	if m, err = m.Encoded(); err != nil {
		return p, err
	}

	p.payload = binary.AppendUvarint(make([]byte, 0, binary.MaxVarintLen32+len(m.Head)+len(m.Payload)), uint64(len(m.Head)))
	p.payload = append(append(p.payload, m.Head...), m.Payload...)
	e, err := encoder()
	if err != nil {
		return p, fault.Wrap(fault.Internal, err, "compressing a request")
	}
	if less := e.EncodeAll(p.payload, nil); len(less) < len(p.payload) {
		p.encoding, p.payload = compressed, less
	}
	p.sum = crc32.Checksum(p.payload, castagnoli)
	return p, nil
}

// message addresses the envelope to a node, and lists the further nodes to which that node must
// forward the envelope.
func (p envelope) message(to object.NodeID, onward []address) rpc.Message {
	head := append(binary.BigEndian.AppendUint32([]byte{0, p.encoding}, p.sum), to[:]...)
	for _, a := range onward {
		head = append(append(append(head, a.node[:]...), byte(len(a.subject))), a.subject...)
	}
	return rpc.Message{Head: head, Payload: p.payload}
}

func isEnvelope(m rpc.Message) bool { return len(m.Head) > 0 && m.Head[0] == 0 }

// readEnvelope is the inverse of envelope.message. The returned envelope shares memory with m.
func readEnvelope(m rpc.Message) (p envelope, to object.NodeID, onward []address, err error) {
	if len(m.Head) < fixedBytes {
		return p, to, nil, errCorruptEnvelope
	}
	p = envelope{encoding: m.Head[1], sum: binary.BigEndian.Uint32(m.Head[2:]), payload: m.Payload}
	for rest := m.Head[fixedBytes:]; len(rest) > 0; {
		if len(onward) == maxForwardTargets || len(rest) <= idBytes || len(rest) <= idBytes+int(rest[idBytes]) {
			return p, to, nil, errCorruptEnvelope
		}
		end := idBytes + 1 + int(rest[idBytes])
		onward = append(onward, address{object.NodeID(rest), string(rest[idBytes+1 : end])})
		rest = rest[end:]
	}
	return p, object.NodeID(m.Head[fixedBytes-idBytes:]), onward, nil
}

// unwrap is the inverse of wrap. The returned request may share memory with the envelope.
func (p envelope) unwrap() (m rpc.Message, err error) {
	if crc32.Checksum(p.payload, castagnoli) != p.sum {
		return m, errCorruptEnvelope
	}

	b := p.payload
	switch p.encoding {
	case plain:
	case compressed:
		d, err := decoder()
		if err == nil {
			b, err = d.DecodeAll(b, nil)
		}
		if err != nil {
			return m, fault.Wrap(fault.Invalid, err, "a compressed request")
		}
	default:
		return m, fault.New(fault.Invalid, "a request of encoding %d", p.encoding)
	}

	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return m, errCorruptEnvelope
	}
	end := n + int(size)
	return rpc.Message{Head: b[n:end:end], Payload: b[end:]}, nil
}
