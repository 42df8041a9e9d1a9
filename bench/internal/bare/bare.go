// Package bare is the baseline of the benchmarks: the least work with which a Go program can answer
// their S3 requests. It computes the hashes of an upload, syncs it and verifies it when it is read.
// It has no authentication, no durable index, no deduplication and no replication.
package bare

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/valyala/fasthttp"
	"github.com/zeebo/xxh3"

	"hangar.example/hangar.git/internal/multibuffer"
	"hangar.example/hangar.git/internal/osfile"
)

const (
	// pieceBytes is the unit of checksums and of reads. It fits into the CPU's cache.
	pieceBytes = 256 << 10
	// blockBytes is the unit of writes.
	blockBytes = 4 * pieceBytes
	modified   = "Fri, 01 Jan 2027 00:00:00 GMT"
)

var blocks = sync.Pool{New: func() any { return new([blockBytes]byte) }}

type object struct {
	size   int
	etag   string
	pieces []piece
}

type piece struct {
	offset int64
	size   int
	sum    uint64
}

type server struct {
	file    *os.File
	end     atomic.Int64 // of the file
	batcher multibuffer.Batcher

	mu      sync.RWMutex // guards the fields below
	objects map[string]*object
	sorted  []string // the keys of objects, or nil after a change
}

// Serve stores the objects of one bucket in a file. It serves HTTPS unless conf is nil.
func Serve(ln net.Listener, conf *tls.Config, file *os.File) error {
	s := &server{file: file, objects: map[string]*object{}}
	if conf != nil {
		ln = tls.NewListener(batchingListener{ln}, conf)
	}
	return (&fasthttp.Server{
		StreamRequestBody: true, MaxRequestBodySize: 1, WriteBufferSize: 16 << 10,
		Handler: func(c *fasthttp.RequestCtx) {
			if err := s.serve(c); err != nil {
				c.Error(err.Error(), http.StatusInternalServerError)
			}
		},
	}).Serve(ln)
}

func (s *server) serve(c *fasthttp.RequestCtx) error {
	_, key, _ := strings.Cut(string(c.Path()[1:]), "/")
	switch {
	case key == "" && c.IsGet():
		return s.list(c)
	case key == "":
		return nil // the bucket exists
	case c.IsPut():
		return s.put(c, key)
	case c.IsDelete():
		s.set(key, nil)
		c.SetStatusCode(http.StatusNoContent)
		return nil
	default:
		return s.get(c, key)
	}
}

// set stores an object, or deletes it if o is nil.
func (s *server) set(key string, o *object) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sorted = nil
	if o == nil {
		delete(s.objects, key)
	} else {
		s.objects[key] = o
	}
}

func (s *server) put(c *fasthttp.RequestCtx, key string) error {
	body, size := c.RequestBodyStream(), c.Request.Header.ContentLength()
	if decoded := c.Request.Header.Peek("X-Amz-Decoded-Content-Length"); decoded != nil {
		var err error
		if size, err = fasthttp.ParseUint(decoded); err != nil {
			return err
		}
		body = &signedChunks{src: bufio.NewReader(body)}
	}

	block := blocks.Get().(*[blockBytes]byte)
	defer blocks.Put(block)
	hashes := s.batcher.NewStream()
	hashes.MD5 = multibuffer.MD5.New()
	o := &object{size: size}
	for left := size; left > 0; left -= blockBytes {
		data := block[:min(left, blockBytes)]
		if _, err := io.ReadFull(body, data); err != nil {
			return err
		}
		hashes.Write(data)
		if err := s.append(o, data); err != nil {
			return err
		}
	}
	hashes.End()
	if err := osfile.SyncData(s.file); err != nil {
		return err
	}

	if size > blockBytes { // reusing the pages is cheaper than touching new ones
		for written := range slices.Chunk(o.pieces, blockBytes/pieceBytes) {
			osfile.DropCache(s.file, written[0].offset, blockBytes)
		}
	}
	o.etag = fmt.Sprintf(`"%x"`, hashes.MD5.Sum(nil))
	s.set(key, o)
	c.Response.Header.Set("ETag", o.etag)
	return nil
}

func (s *server) append(o *object, data []byte) error {
	start := s.end.Add(int64(len(data))) - int64(len(data))
	for at := 0; at < len(data); at += pieceBytes {
		p := data[at:min(at+pieceBytes, len(data))]
		o.pieces = append(o.pieces, piece{start + int64(at), len(p), xxh3.Hash(p)})
	}
	_, err := s.file.WriteAt(data, start)
	return err
}

func (s *server) get(c *fasthttp.RequestCtx, key string) error {
	s.mu.RLock()
	o := s.objects[key]
	s.mu.RUnlock()
	if o == nil {
		c.SetStatusCode(http.StatusNotFound)
		return nil
	}

	c.Response.Header.Set("ETag", o.etag)
	c.Response.Header.Set("Last-Modified", modified)
	if c.IsHead() {
		c.Response.Header.SetContentLength(o.size)
		return nil
	}

	first, last := 0, o.size-1
	if wanted := c.Request.Header.Peek("Range"); wanted != nil {
		var err error
		if first, last, err = fasthttp.ParseByteRange(wanted, o.size); err != nil {
			return err
		}
		c.SetStatusCode(http.StatusPartialContent)
		c.Response.Header.SetContentRange(first, last, o.size)
	}
	c.SetBodyStream(&download{s.file, c.Conn(), o, first, last + 1}, last+1-first)
	return nil
}

// download sends a range of an object.
type download struct {
	file     *os.File
	conn     net.Conn
	object   *object
	from, to int
}

// Read implements io.Reader, which fasthttp requires beside WriteTo.
func (*download) Read([]byte) (int, error) { return 0, errors.ErrUnsupported }

// WriteTo implements io.WriterTo.
func (d *download) WriteTo(w io.Writer) (sent int64, err error) {
	block := blocks.Get().(*[blockBytes]byte)
	defer blocks.Put(block)
	for at := d.from; at < d.to; at = d.from + int(sent) {
		p := d.object.pieces[at/pieceBytes]
		data := block[:p.size]
		if _, err := d.file.ReadAt(data, p.offset); err != nil {
			return sent, err
		}
		if xxh3.Hash(data) != p.sum {
			return sent, errors.New("wrong checksum")
		}

		data = data[at%pieceBytes:]
		data = data[:min(len(data), d.to-at)]
		if err := writeBatched(d.conn, w, data); err != nil {
			return sent, err
		}
		sent += int64(len(data))
	}
	return sent, nil
}

// list answers ListObjectsV2 without a delimiter. Keys must need no escapes.
func (s *server) list(c *fasthttp.RequestCtx) error {
	args := c.QueryArgs()
	prefix := string(args.Peek("prefix"))
	limit := args.GetUintOrZero("max-keys")
	if limit == 0 {
		limit = 1000
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sorted == nil {
		s.sorted = slices.Sorted(maps.Keys(s.objects))
	}
	at, _ := slices.BinarySearch(s.sorted, max(prefix, string(args.Peek("continuation-token"))))

	page := blocks.Get().(*[blockBytes]byte)
	defer blocks.Put(page)
	b := append(page[:0], "<ListBucketResult>"...)
	for i, key := range s.sorted[at:] {
		if !strings.HasPrefix(key, prefix) {
			break
		}
		if i == limit {
			b = fmt.Appendf(b, "<IsTruncated>true</IsTruncated><NextContinuationToken>%s</NextContinuationToken>", key)
			break
		}
		o := s.objects[key]
		b = append(append(b, "<Contents><Key>"...), key...)
		b = append(append(b, "</Key><LastModified>2027-01-01T00:00:00.000Z</LastModified><ETag>"...), o.etag...)
		b = strconv.AppendInt(append(b, "</ETag><Size>"...), int64(o.size), 10)
		b = append(b, "</Size><StorageClass>STANDARD</StorageClass></Contents>"...)
	}
	_, err := c.Write(append(b, "</ListBucketResult>"...))
	return err
}
