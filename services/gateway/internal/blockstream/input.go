package blockstream

import (
	"context"
	"io"
)

// Input is content whose first block has been read into a buffer, so that the caller can decide
// whether to store it inline. The buffer must be released by exactly one of Discard,
// Writer.WriteAll and Writer.WriteInline.
type Input struct {
	p     *Pipeline
	rest  *sender
	buf   []byte
	n     int  // bytes in buf
	ended bool // the underlying reader has returned io.EOF
}

// ReadFirst waits for a buffer and reads the first block of r into it, leaving room for the
// encryption overhead of the cipher c.
func (p *Pipeline) ReadFirst(ctx context.Context, r io.Reader, c Cipher) (Input, error) {
	rest := &sender{Reader: r}
	buf, n, ended, err := p.receive(ctx, rest, c.PlaintextCapacity(p.buffers.blockBytes))
	if err != nil {
		return Input{}, err
	}
	return Input{p, rest, buf, n, ended}, nil
}

// Whole returns the complete content if it ended within the first block and its size is within the
// given limit.
func (in Input) Whole(limit int64) (content []byte, ok bool) {
	return in.buf[:in.n], in.ended && int64(in.n) <= limit
}

// Discard releases the buffer. ctx must belong to the same tenant as the context of ReadFirst.
func (in Input) Discard(ctx context.Context) { in.p.buffers.recycle(ctx, in.buf) }

// Fill reads until p is full or r returns io.EOF. Any other error of r is returned unchanged.
func Fill(r io.Reader, p []byte) (n int, ended bool, err error) {
	for idle := 0; n < len(p); {
		m, err := r.Read(p[n:])
		n += m
		switch {
		case err == io.EOF: //nolint:errorlint // a wrapped EOF is no end
			return n, true, nil
		case err != nil:
			return n, false, err
		case m > 0:
			idle = 0
		default:
			idle++
			if idle == 100 {
				return n, false, io.ErrNoProgress
			}
		}
	}
	return n, false, nil
}
