package bare

import (
	"bufio"
	"bytes"
	"io"
	"strconv"

	"hangar.example/hangar.git/internal/multibuffer"
)

// signedChunks decodes an aws-chunked body, and computes the digest of each chunk. It leaves out the
// signatures, which cost little beside that. A read must end where a chunk ends.
type signedChunks struct {
	src *bufio.Reader
}

// Read implements io.Reader.
func (c *signedChunks) Read(p []byte) (n int, err error) {
	var group []multibuffer.Write
	for n < len(p) && len(group) < multibuffer.Lanes {
		header, err := c.src.ReadSlice('\n')
		if err != nil {
			return 0, err
		}
		digits, _, _ := bytes.Cut(header, []byte(";"))
		size, err := strconv.ParseUint(string(digits), 16, 31)
		if err != nil {
			return 0, err
		}
		if size == 0 || int(size) > len(p)-n {
			return 0, io.ErrShortBuffer
		}

		chunk := p[n:][:size]
		if _, err := io.ReadFull(c.src, chunk); err != nil {
			return 0, err
		}
		if _, err := c.src.Discard(len("\r\n")); err != nil {
			return 0, err
		}
		group = append(group, multibuffer.Write{Hash: multibuffer.SHA256.New(), Data: chunk})
		n += len(chunk)
	}
	multibuffer.SHA256.WriteAll(group)
	return n, nil
}
