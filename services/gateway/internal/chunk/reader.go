// Package chunk reads and writes the aws-chunked framing of S3 request bodies:
//
//	size[;chunk-signature=sig]\r\n data \r\n
//	…
//	0[;chunk-signature=sig]\r\n
//	[name:value\r\n … [x-amz-trailer-signature:sig\r\n]]
//	\r\n
//
// (https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-streaming.html)
package chunk

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Why a framed body was refused, wrapped in a *fault.Error of kind Invalid. A
// wrong signature is sigv4.ErrSignatureDoesNotMatch, of kind Denied.
var (
	// ErrIncomplete: the body ended before its last chunk and trailers did, or
	// holds less than it announced (IncompleteBody).
	ErrIncomplete = errors.New("incomplete body")
	// ErrMalformed: not the framing, or more data than announced
	// (InvalidRequest).
	ErrMalformed = errors.New("malformed chunk")
	// ErrTrailer: the trailers cannot be read or lack their signature
	// (MalformedTrailerError).
	ErrTrailer = errors.New("malformed trailer")
)

// Limits of the framing.
const (
	maxHeaderBytes = 16 + len(signatureField) + sigv4.SignatureLen
	maxLineBytes   = 1 << 10
	maxTrailers    = 8
	bufferBytes    = 4 << 10
)

const (
	signatureField   = ";chunk-signature="
	trailerSignature = "x-amz-trailer-signature"
)

// Trailer is a header that follows the body. Name is in lower case.
type Trailer struct{ Name, Value string }

// Reader yields the data of a framed body. A chunk's last bytes are released
// only when its signature held, the rest while it streams by, whatever its
// size; so what was read may be kept only after io.EOF, which comes when the
// last chunk, the announced length, the trailers and the end of the source
// were all right. Errors are final. It belongs to one goroutine.
type Reader struct {
	src   *bufio.Reader
	chain *sigv4.Chain
	// signatures holds the chunks that were read but not verified yet; nil without chain.
	signatures *signatures
	// announced is how much data chunk headers may still promise.
	announced int64
	// left of the chunk under way.
	left     int64
	mayTrail bool
	trailers []Trailer
	err      error
}

// NewReader reads src, whose data is length bytes long. With a chain every
// chunk must be signed, and the trailers too; without, none. Trailers may come
// only if mayTrail.
func NewReader(src io.Reader, length int64, chain *sigv4.Chain, mayTrail bool) *Reader {
	r := &Reader{src: bufio.NewReaderSize(src, bufferBytes), chain: chain, announced: length, mayTrail: mayTrail}
	if chain != nil {
		r.signatures = &signatures{chain: chain}
	}
	return r
}

// Trailers that came, without their signature; complete after io.EOF.
func (r *Reader) Trailers() []Trailer { return r.trailers }

// Read implements io.Reader. It waits for further chunks while p has room, so that their
// signatures can be verified together.
func (r *Reader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	if len(p) == 0 {
		return 0, nil
	}
	n, err := r.read(p)
	if err != nil {
		r.err = err
		return 0, err
	}
	return n, nil
}

func (r *Reader) read(p []byte) (n int, err error) {
	last := false
	for n < len(p) && !last && err == nil && !r.signatures.full() {
		var m int
		m, last, err = r.readChunk(p[n:])
		n += m
		if r.announced == 0 && n > 0 {
			break // the next call reads the end
		}
	}
	// A wrong signature comes first, because it explains any garbage that follows.
	if err := cmp.Or(r.signatures.verify(), err); err != nil {
		return 0, err
	}
	if last {
		return 0, r.finish()
	}
	return n, nil
}

// readChunk reads until p is full or the chunk ends. The last chunk is the one without data.
func (r *Reader) readChunk(p []byte) (n int, last bool, err error) {
	if r.left == 0 {
		if err := r.startChunk(); err != nil {
			return 0, false, err
		}
		last = r.left == 0
	}

	// A read larger than the buffer goes straight from the source into p.
	p = p[:min(int64(len(p)), r.left)]
	if _, err := io.ReadFull(r.src, p); err != nil {
		return 0, false, ended(err)
	}
	r.left -= int64(len(p))
	if r.left == 0 && !last {
		if err := r.blank(); err != nil {
			return 0, false, err
		}
	}
	r.signatures.add(p, r.left == 0)
	return len(p), last, nil
}

// startChunk reads a chunk's header.
func (r *Reader) startChunk() error {
	line, err := r.line(maxHeaderBytes)
	if err != nil {
		return err
	}
	digits := line
	if r.chain != nil {
		at := bytes.Index(line, []byte(signatureField))
		if at < 0 || len(line) != at+len(signatureField)+sigv4.SignatureLen {
			return malformed("a chunk's header must be \"size;chunk-signature=signature\"")
		}
		digits = line[:at]
		r.signatures.begin(line[at+len(signatureField):])
	}
	size, err := strconv.ParseUint(string(digits), 16, 63)
	if err != nil {
		return malformed("a chunk's size must be a hexadecimal number")
	}
	if int64(size) > r.announced {
		return malformed("the chunks hold more than x-amz-decoded-content-length says")
	}
	r.left = int64(size)
	r.announced -= r.left
	return nil
}

// finish reads what follows the header of the last chunk. It returns io.EOF
// when all of it is right.
func (r *Reader) finish() error {
	if r.announced != 0 {
		return fault.Wrap(fault.Invalid, ErrIncomplete,
			"the chunks hold %d bytes less than x-amz-decoded-content-length says", r.announced)
	}
	var err error
	if r.mayTrail {
		err = r.readTrailers()
	} else {
		err = r.blank()
	}
	if err != nil {
		return err
	}
	_, err = r.src.ReadByte()
	if err == nil {
		return malformed("unexpected data after the last chunk")
	}
	return err // io.EOF when all is well
}

// readTrailers reads up to and including the empty line at the end.
func (r *Reader) readTrailers() error {
	signed := false
	for {
		line, err := r.trailerLine()
		if err != nil {
			return err
		}
		switch {
		case line == "" && (r.chain == nil || signed):
			return nil
		case line == "":
			return badTrailer("the trailers must end with " + trailerSignature)
		case signed:
			return badTrailer("nothing may follow " + trailerSignature)
		}
		name, value, ok := strings.Cut(line, ":")
		name, value = strings.ToLower(name), strings.Trim(value, " ")
		switch {
		case !ok || name == "" || strings.ContainsAny(name, " \t"):
			return badTrailer("a trailer must be \"name:value\"")
		case name == trailerSignature && r.chain != nil:
			want := r.chain.Trailer(hashTrailers(r.trailers))
			if !want.Equal([]byte(value)) {
				return badSignature("the trailers")
			}
			signed = true
			continue
		case name == trailerSignature, len(r.trailers) == maxTrailers, r.has(name):
			return badTrailer("unexpected or repeated trailer")
		}
		r.trailers = append(r.trailers, Trailer{name, value})
	}
}

// trailerLine reads a line of the trailers. One that ends with LF alone is
// followed by a CR LF that belongs to it if any does: that is how AWS's own
// description, and minio-go after it, separate the trailers from what follows.
func (r *Reader) trailerLine() (string, error) {
	raw, err := r.rawLine(maxLineBytes, ErrTrailer)
	if err != nil {
		return "", err
	}
	if line, ok := bytes.CutSuffix(raw, []byte{'\r'}); ok {
		return string(line), nil
	}
	line := string(raw) // Peek moves the buffer that raw is part of
	switch next, err := r.src.Peek(2); {
	case err != nil:
		return "", ended(err)
	case string(next) == "\r\n":
		_, err = r.src.Discard(2)
		return line, err
	}
	return line, nil
}

func (r *Reader) has(name string) bool {
	return slices.ContainsFunc(r.trailers, func(t Trailer) bool { return t.Name == name })
}

// blank reads the line end that closes a chunk or the body.
func (r *Reader) blank() error {
	line, err := r.line(0)
	if err == nil && len(line) != 0 {
		err = malformed("a chunk must end with a line end")
	}
	return err
}

// line reads a line of the framing of at most limit bytes, without its end.
func (r *Reader) line(limit int) ([]byte, error) {
	raw, err := r.rawLine(limit+1, ErrMalformed)
	if err != nil {
		return nil, err
	}
	line, ok := bytes.CutSuffix(raw, []byte{'\r'})
	if !ok {
		return nil, malformed("lines of the chunk framing must end with CR LF")
	}
	return line, nil
}

// rawLine reads up to LF, which it takes off, as a slice of the buffer. A line
// of more than limit bytes is an error of the given kind.
func (r *Reader) rawLine(limit int, kind error) ([]byte, error) {
	line, err := r.src.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) || err == nil && len(line)-1 > limit {
		return nil, fault.Wrap(fault.Invalid, kind, "a line of the chunk framing is too long")
	}
	if err != nil {
		return nil, ended(err)
	}
	return line[:len(line)-1], nil
}

// ended makes the end of the source, which may only come after the last
// chunk, the error that it is.
func ended(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fault.Wrap(fault.Invalid, ErrIncomplete, "the body ended before its last chunk")
	}
	return err
}

func malformed(msg string) error {
	return fault.Wrap(fault.Invalid, ErrMalformed, "%s", msg)
}

func badTrailer(msg string) error {
	return fault.Wrap(fault.Invalid, ErrTrailer, "%s", msg)
}

func badSignature(of string) error {
	return fault.Wrap(fault.Denied, sigv4.ErrSignatureDoesNotMatch,
		"The signature of %s does not match what we calculated.", of)
}
