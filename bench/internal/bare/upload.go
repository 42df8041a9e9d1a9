package bare

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"slices"

	"github.com/valyala/fasthttp"
	"github.com/zeebo/xxh3"

	"hangar.example/hangar.git/internal/multibuffer"
)

// put stores an object or a part.
func (s *server) put(c *fasthttp.RequestCtx, key string) error {
	body, size := c.RequestBodyStream(), c.Request.Header.ContentLength()
	if decoded := c.Request.Header.Peek("X-Amz-Decoded-Content-Length"); decoded != nil {
		var err error
		if size, err = fasthttp.ParseUint(decoded); err != nil {
			return err
		}
		body = &signedChunks{src: bufio.NewReader(body)}
	}

	hashes := s.batcher.NewStream()
	defer hashes.End()
	hashes.MD5 = multibuffer.MD5.New()
	signed := string(c.Request.Header.Peek("X-Amz-Content-Sha256"))
	if len(signed) == hex.EncodedLen(sha256.Size) {
		hashes.SHA256 = multibuffer.SHA256.New()
	}
	if c.Request.Header.Peek("X-Amz-Checksum-Crc32") != nil {
		body = io.TeeReader(body, crc32.NewIEEE())
	}

	o, err := s.store(body, size, &hashes)
	if err != nil {
		return err
	}
	if hashes.SHA256 != nil && hex.EncodeToString(hashes.SHA256.Sum(nil)) != signed {
		return errors.New("wrong SHA-256")
	}

	o.etag = fmt.Sprintf(`"%x"`, hashes.MD5.Sum(nil))
	c.Response.Header.Set("ETag", o.etag)
	if number := c.QueryArgs().GetUintOrZero("partNumber"); number > 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.parts[key][number] = o
	} else {
		s.set(key, o)
	}
	return nil
}

// store hashes, writes and syncs the content of an upload.
func (s *server) store(body io.Reader, size int, hashes *multibuffer.Stream) (*object, error) {
	w, err := s.storage.NewWriter()
	if err != nil {
		return nil, err
	}
	block := blocks.Get().(*[blockBytes]byte)
	defer blocks.Put(block)

	o := &object{size: size}
	for left := size; left > 0; left -= blockBytes {
		data := block[:min(left, blockBytes)]
		if _, err := io.ReadFull(body, data); err != nil {
			return nil, err
		}
		hashes.Write(data)

		start := s.end.Add(int64(len(data))) - int64(len(data))
		for at := 0; at < len(data); at += pieceBytes {
			p := data[at:min(at+pieceBytes, len(data))]
			o.pieces = append(o.pieces, piece{start + int64(at), len(p), xxh3.Hash(p)})
		}
		if err := w.Write(data, start); err != nil {
			return nil, err
		}
	}
	hashes.End() // other uploads must not wait for this one during the sync
	return o, w.Commit()
}

// multipart creates or completes the only multipart upload of a key. The object consists of all
// uploaded parts, and all but the last must be a multiple of pieceBytes long.
func (s *server) multipart(c *fasthttp.RequestCtx, key string) error {
	if _, err := io.Copy(io.Discard, c.RequestBodyStream()); err != nil {
		return err
	}
	if _, err := s.store(nil, 0, new(multibuffer.Stream)); err != nil { // stands for the write of the metadata
		return err
	}

	s.mu.Lock()
	parts := s.parts[key]
	s.parts[key] = map[int]*object{}
	s.mu.Unlock()
	if c.QueryArgs().Has("uploads") {
		_, err := c.WriteString("<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
		return err
	}

	o := &object{etag: fmt.Sprintf(`"%032x-%d"`, 0, len(parts))}
	for _, number := range slices.Sorted(maps.Keys(parts)) {
		o.size += parts[number].size
		o.pieces = append(o.pieces, parts[number].pieces...)
	}
	s.set(key, o)
	_, err := fmt.Fprintf(c, "<CompleteMultipartUploadResult><ETag>%s</ETag></CompleteMultipartUploadResult>", o.etag)
	return err
}
