package remote

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/minio/crc64nvme"
)

// maxPutBytes is the largest body that all S3 providers accept in one request. Cloudflare R2's
// limit is 5 MiB less than 5 GiB.
const maxPutBytes = 5<<30 - 5<<20

// piece is the content of one request: a whole object or a part. The embedded Part holds the size
// and the checksums, if known.
type piece struct {
	Span
	Part
	// etag is the ETag that the store returned for the object or part. The flag `summed` is set if
	// the store also has the additional checksum.
	etag   string
	summed bool
}

// uploadWhole sends the content in one request.
func (c *copying) uploadWhole(ctx context.Context) error {
	o := &c.sent
	p := &piece{Part: Part{Size: c.src.Size, MD5: MD5Of(c.src.ETag)}}
	algorithm := ""
	if !o.Sum.Composite {
		algorithm, p.Checksum = o.Sum.Algorithm, o.Sum.Value
	}

	c.verified = p.MD5 != nil
	r := &request{method: http.MethodPut, key: o.Key, versionID: o.Replica.id(), header: o.header()}
	maps.Copy(r.header, o.commitHeader())
	out, err := c.put(ctx, r, p, algorithm)
	if out != nil {
		c.stored = *out
		c.verified = c.verified || out.Checksum().Algorithm != "" && algorithm != ""
	}
	if !errors.Is(err, ErrCorrupted) || out == nil {
		return err
	}

	if id := out.Header.Get(headerVersionID); id != "" && id != "null" {
		return errors.Join(err, c.b.Delete(ctx, o.Key, id))
	}
	if e := c.b.DeleteIf(ctx, o.Key, out.ETag); Status(e) != http.StatusPreconditionFailed {
		return errors.Join(err, e)
	}
	return err // another write has already replaced the corrupt copy
}

// put uploads an object or a part with a checksum that the store verifies, and fills in the unknown
// fields of p. The checksum is Content-MD5, which all stores support. If the MD5 is unknown, the
// content is read twice, except that a Hangar server gets a trailing checksum instead. The
// parameter `algorithm` names an additional checksum, or is empty.
func (c *copying) put(ctx context.Context, r *request, p *piece, algorithm string) (out *Head, err error) {
	if p.MD5 == nil && !c.b.IsHangar() || algorithm != "" && p.Checksum == nil {
		if err := c.digest(ctx, p, algorithm); err != nil {
			return nil, err
		}
	}

	Checksum{Algorithm: algorithm, Value: p.Checksum}.set(r.header)
	err = c.src.Read(ctx, p.Span, func(content io.Reader, size int64) error {
		if size < 0 || p.Size > 0 && size != p.Size {
			return fmt.Errorf("the source sends %d bytes instead of %d", size, p.Size)
		}
		if c.src.Meter != nil {
			content = c.src.Meter(content)
		}

		var computed *lockedHash
		r.size, p.Size = size, size
		if p.MD5 != nil {
			r.header.Set("Content-Md5", base64.StdEncoding.EncodeToString(p.MD5))
		} else {
			computed = &lockedHash{hash: md5.New()}
			content = io.TeeReader(content, computed)
			if algorithm == "" {
				content = r.withTrailer(content)
			}
		}

		body, ctx, stop := watch(ctx, content)
		defer stop()

		r.content = body
		resp, err := c.b.call(ctx, r)
		if err != nil {
			return err
		}

		out = headOf(r.key, "", resp.header)
		if computed != nil {
			p.MD5 = computed.sum()
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	p.etag = out.ETag
	return out, c.checkETag(ctx, out, p.MD5)
}

// digest reads an object or a part to compute its MD5. The additional checksum is computed too, if
// it is unknown.
func (c *copying) digest(ctx context.Context, p *piece, algorithm string) error {
	return c.src.Read(ctx, p.Span, func(content io.Reader, _ int64) error {
		sum := md5.New()
		additional := hash.Hash(nil)
		to := io.Writer(sum)
		if algorithm != "" && p.Checksum == nil {
			additional = hashes[algorithm]()
			to = io.MultiWriter(sum, additional)
		}
		if _, err := io.Copy(to, content); err != nil {
			return transportError(err)
		}

		if p.MD5 == nil { // else the store checks the content against the original's MD5
			p.MD5 = sum.Sum(nil)
		}
		if additional != nil {
			p.Checksum = additional.Sum(nil)
		}
		return nil
	})
}

// checkETag detects corruption at a store that ignores Content-MD5. At a store that verifies
// Content-MD5, an ETag that differs from the MD5 is merely opaque.
func (c *copying) checkETag(ctx context.Context, out *Head, sum []byte) error {
	theirs := MD5Of(out.ETag)
	if theirs == nil || bytes.Equal(theirs, sum) || out.Encrypted() || out.FromHangar() || c.sent.Replica != nil {
		return nil
	}
	if _, known := c.b.Traits()[Digests]; !known {
		if _, err := c.b.probeWrite(ctx, false); General(err) {
			return err
		}
	}
	if c.b.Traits()[Digests] {
		return nil
	}
	return ErrCorrupted
}

// withTrailer encodes the content as a single aws-chunked chunk with a CRC64NVME trailer, and
// adjusts the request to that encoding.
func (r *request) withTrailer(content io.Reader) io.Reader {
	const name, end = "x-amz-checksum-crc64nvme", "\r\n\r\n"
	before := fmt.Sprintf("%x\r\n", r.size)
	after := "\r\n0\r\n" + name + ":"
	if r.size == 0 {
		before, after = "", after[len("\r\n"):]
	}
	r.header.Set(headerPayload, "STREAMING-UNSIGNED-PAYLOAD-TRAILER")
	r.header.Set("X-Amz-Trailer", name)
	r.header.Set("X-Amz-Decoded-Content-Length", strconv.FormatInt(r.size, 10))
	r.size += int64(len(before) + len(after) + base64.StdEncoding.EncodedLen(crc64nvme.Size) + len(end))
	crc := crc64nvme.New()
	return io.MultiReader(strings.NewReader(before), io.TeeReader(content, crc), strings.NewReader(after), &sumReader{hash: crc}, strings.NewReader(end))
}

// sumReader yields a hash in Base64. The hash is finalized at the first Read.
type sumReader struct {
	hash hash.Hash
	text io.Reader
}

func (s *sumReader) Read(p []byte) (int, error) {
	if s.text == nil {
		s.text = strings.NewReader(base64.StdEncoding.EncodeToString(s.hash.Sum(nil)))
	}
	return s.text.Read(p)
}

// lockedHash is a hash with a mutex, because the HTTP transport may still read the request body,
// and so write to the hash, after the response has arrived.
type lockedHash struct {
	mu   sync.Mutex
	hash hash.Hash // guarded by mu
}

func (l *lockedHash) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.hash.Write(p)
}

func (l *lockedHash) sum() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.hash.Sum(nil)
}
