package relay

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"

	"hangar.example/hangar.git/shared/runtime/natsd/natsinternal"
)

const (
	// window is the size of the compression history. The history is large enough to still hold the
	// digests that were sent ten minutes ago.
	window = 512 << 10
	// maxCompressedBytes is the size of the largest message that is compressed.
	maxCompressedBytes = 128 << 10
	// maxPendingReplies bounds the number of reply subjects in pendingReplies.
	maxPendingReplies = 32
)

// isRoutine reports whether a subject belongs to the periodic traffic of an idle cluster. These
// routine messages and their replies are nearly the same each time, and hold neither secrets nor
// text that a client chooses. Only routine messages may be compressed: for other messages, the
// compressed length would tell an eavesdropper whether a client has guessed part of a secret.
func isRoutine(subject string) bool {
	return slices.ContainsFunc(routineSubjects, func(prefix string) bool { return strings.HasPrefix(subject, prefix) }) ||
		natsinternal.IsServerReport(subject)
}

var routineSubjects = []string{
	"$SRV.", "$JS.API.STREAM.INFO.",
	"hangar.meta.n.digests.", "hangar.blocks.n.digests.",
	"hangar.meta.n.statistics.", "hangar.blocks.n.statistics.", "hangar.meta.n.counters.",
}

// pendingReplies holds the reply subjects of the remote server's latest periodic requests: see
// isRoutine.
type pendingReplies []string

func (a *pendingReplies) add(reply string) {
	*a = append((*a)[max(0, len(*a)-maxPendingReplies+1):], reply)
}

func (a *pendingReplies) has(subject string) bool {
	return subject != "" && slices.Contains(*a, subject)
}

// compressor writes the periodic messages of an idle cluster as one Zstandard stream, and flushes
// the stream after each message. A frame body is the length of the message (uvarint), followed by
// the next bytes of the stream.
type compressor struct {
	out     bytes.Buffer
	encoder *zstd.Encoder
}

// compress returns a frame body, which is valid until the next call.
func (p *compressor) compress(raw []byte) (body []byte, err error) {
	if p.encoder == nil {
		p.encoder, err = zstd.NewWriter(&p.out, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window),
			zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderCRC(false), zstd.WithLowerEncoderMem(true))
		if err != nil {
			return nil, err
		}
	}

	p.out.Reset()
	p.out.Write(binary.AppendUvarint(nil, uint64(len(raw))))
	if _, err := p.encoder.Write(raw); err != nil {
		return nil, err
	}
	err = p.encoder.Flush()
	return p.out.Bytes(), err
}

// decompressor is the inverse of compressor.
type decompressor struct {
	in      bytes.Reader
	decoder *zstd.Decoder
}

func (u *decompressor) decompress(body []byte) (raw []byte, err error) {
	size, n := binary.Uvarint(body)
	if n <= 0 || size > maxCompressedBytes {
		return nil, errFrame
	}

	u.in.Reset(body[n:])
	if u.decoder == nil { // without concurrency a decoder has no goroutines, and needs no Close
		u.decoder, err = zstd.NewReader(&u.in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(window), zstd.WithDecoderLowmem(true))
		if err != nil {
			return nil, err
		}
	}

	raw = make([]byte, size)
	_, err = io.ReadFull(u.decoder, raw)
	return raw, err
}
