// Package archive reads the optionally compressed tar archives in which MinIO's clients upload many
// small objects. Memory use is bounded regardless of the archive's headers, and CPU time is
// proportional to the bytes received.
package archive

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"strings"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	"hangar.example/hangar.git/services/gateway/internal/fairshare"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Limits of an archive after decompression.
const (
	MaxBytes = 5 << 30
	MaxFiles = 100_000

	// maxHeaderBytes bounds the tar headers of one file, including PAX records and GNU long names.
	maxHeaderBytes = 64 << 10
	// maxFileHeaders bounds the number of entries in File.Headers. S3's maximum of 2 KiB of user
	// metadata needs fewer entries.
	maxFileHeaders = 1024
	// An archive may expand to freeBytes plus maxRatio times the bytes received. gzip cannot exceed
	// maxRatio.
	freeBytes = 32 << 20
	maxRatio  = 1100

	maxWindow = 8 << 20 // the largest window that zstd uses without --long
	maxBlock  = 4 << 20
)

// slots bounds the number of archives that a process reads concurrently.
var slots = fairshare.PerTenant(4)

// Enter takes one of the slots for reading an archive, if a slot is free, and charges it to the
// access key in ctx. The returned function releases the slot.
func Enter(ctx context.Context) (leave func(), ok bool) {
	tenant := fairshare.TenantOf(ctx)
	return func() { slots.Release(tenant, 1) }, slots.Try(tenant, 1)
}

// ErrMalformed means that the archive is corrupt or not a tar archive.
var ErrMalformed = errors.New("malformed archive")

// File is an entry of an archive. The file's content is readable until the next call of
// Reader.Next.
type File struct {
	io.Reader
	// Name has no leading "./" or "/". The name of a directory ends with "/".
	Name string
	Size int64
	// Headers are the per-object HTTP headers that MinIO's clients store in PAX records.
	Headers map[string]string
}

// source is a reader that counts the bytes received. A source remembers the error that stopped
// reading, because the decompressors and the tar reader would report any such error as a malformed
// archive.
type source struct {
	io.Reader
	received int64
	err      error
}

func (s *source) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	s.received += int64(n)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return n, err
}

// malformed returns the source's error if there is one, and otherwise wraps err in ErrMalformed.
func (s *source) malformed(err error) error {
	if s.err != nil {
		return s.err
	}
	return fault.Wrap(fault.Invalid, errors.Join(ErrMalformed, err), "The archive cannot be read: it is not a tar file, or it is truncated.")
}

// expansion is a reader of decompressed bytes. Reading fails when the decompressed size exceeds the
// allowed ratio to the bytes received, or when ctx ends.
type expansion struct {
	io.Reader
	ctx   context.Context
	from  *source
	count int64
	// headerEnd is the byte count at which the current file's tar headers exceed their size limit.
	// headerEnd is 0 while no header is being read.
	headerEnd int64
}

func (e *expansion) Read(p []byte) (int, error) {
	switch {
	case e.ctx.Err() != nil:
		e.from.err = fault.Wrap(fault.Canceled, e.ctx.Err(), "")
	case e.count > freeBytes+maxRatio*e.from.received:
		e.from.err = fault.New(fault.Invalid, "The archive expands to more than %d times its size. Compress it with gzip, and without sparse files.", maxRatio)
	case e.headerEnd > 0 && e.count >= e.headerEnd:
		e.from.err = fault.New(fault.Invalid, "The headers of a file in the archive exceed %d KiB.", maxHeaderBytes>>10)
	default:
		if e.headerEnd > 0 {
			p = p[:min(int64(len(p)), e.headerEnd-e.count)]
		}
		n, err := e.Reader.Read(p)
		e.count += int64(n)
		return n, err
	}
	return 0, e.from.err
}

// Reader reads the files of an archive in order. It is not safe for concurrent use.
type Reader struct {
	from *source
	// The field `stream` counts the bytes of the decompressed tar, and `contents` counts the bytes of
	// the files in it. Sparse files can make the second count the larger one.
	stream, contents *expansion
	tar              *tar.Reader
	close            func()
	files            int
	bytes            int64
}

// Open starts reading an archive. It detects the compression from the first bytes.
func Open(ctx context.Context, from io.Reader) (*Reader, error) {
	src := &source{Reader: from}
	in := bufio.NewReader(src)
	const longest = 10
	begins, err := in.Peek(longest)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}

	r := &Reader{from: src, close: func() {}}
	is := func(magic string) bool { return bytes.HasPrefix(begins, []byte(magic)) }
	var plain io.Reader = in
	switch {
	case is("\x1f\x8b"):
		plain, err = gzip.NewReader(in)
	case is("BZh"):
		plain = bzip2.NewReader(in)
	case is("\x28\xb5\x2f\xfd"):
		var z *zstd.Decoder
		z, err = zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindow))
		if err == nil {
			plain, r.close = z, z.Close
		}
	case is("\xff\x06\x00\x00S2sTwO"), is("\xff\x06\x00\x00sNaPpY"):
		plain = s2.NewReader(in, s2.ReaderMaxBlockSize(maxBlock))
	case is("\x04\x22\x4d\x18"):
		return nil, fault.New(fault.Invalid, "An archive may be compressed by gzip, bzip2, zstd or S2, not by LZ4.")
	default:
		err = nil
	}

	if err != nil {
		return nil, src.malformed(err)
	}
	r.stream = &expansion{Reader: plain, ctx: ctx, from: src}
	r.tar = tar.NewReader(r.stream)
	r.contents = &expansion{Reader: r.tar, ctx: ctx, from: src}
	return r, nil
}

// content is a reader of the archive's current file.
type content struct{ *Reader }

func (c content) Read(p []byte) (int, error) {
	n, err := c.contents.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = c.from.malformed(err)
	}
	return n, err
}

// Close releases the decompressor's memory.
func (r *Reader) Close() { r.close() }

// header skips the rest of the current file, and reads the headers of the next.
func (r *Reader) header() (*tar.Header, error) {
	if _, err := io.Copy(io.Discard, r.contents); err != nil {
		return nil, err
	}
	r.stream.headerEnd = r.stream.count + maxHeaderBytes
	defer func() { r.stream.headerEnd = 0 }()
	return r.tar.Next()
}

// Next returns the next file or directory, or io.EOF after the last entry. Errors of the underlying
// reader are returned unchanged, and errors in the archive have the kind Invalid.
func (r *Reader) Next() (*File, error) {
	for {
		h, err := r.header()
		if errors.Is(err, io.EOF) {
			return nil, io.EOF
		}
		if err != nil {
			return nil, r.from.malformed(err)
		}

		r.files, r.bytes = r.files+1, r.bytes+min(max(h.Size, 0), MaxBytes+1)
		if r.files > MaxFiles || r.bytes > MaxBytes {
			return nil, fault.New(fault.Invalid, "An archive may hold %d files and %d GiB: send several.", MaxFiles, MaxBytes>>30)
		}

		name := strings.TrimLeft(strings.TrimPrefix(h.Name, "./"), "/")
		switch h.Typeflag {
		case tar.TypeReg, tar.TypeGNUSparse:
		case tar.TypeDir:
			if name = strings.TrimRight(name, "/"); name == "" || name == "." {
				continue
			}
			name += "/"
		default:
			return nil, fault.New(fault.Invalid, "%.200q in the archive is a link or a device, which cannot be stored as an object.", h.Name)
		}
		if name == "" || strings.Contains("/"+name+"/", "/../") {
			return nil, fault.New(fault.Invalid, "%.200q in the archive is not a valid object key.", h.Name)
		}

		f := &File{Reader: content{r}, Name: strings.Clone(name), Size: h.Size} // without a copy, the name would keep all PAX records in memory
		for key, value := range h.PAXRecords {
			if header, ok := strings.CutPrefix(key, "minio.metadata."); ok {
				if f.Headers == nil {
					f.Headers = map[string]string{}
				}
				f.Headers[header] = value
				if len(f.Headers) > maxFileHeaders {
					return nil, fault.New(fault.Invalid, "%.200q in the archive has more than %d headers.", h.Name, maxFileHeaders)
				}
			}
		}
		return f, nil
	}
}
