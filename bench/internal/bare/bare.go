// Package bare is the baseline of the benchmarks: the least work with which a Go program can answer
// their S3 requests. It computes the hashes of an upload, syncs it and verifies it when it is read.
// It has no authentication, no durable index, no compression and no deduplication, and does not
// survive failures.
package bare

import (
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/valyala/fasthttp"

	"hangar.example/hangar.git/internal/multibuffer"
)

const (
	// pieceBytes is the unit of checksums and of reads. It fits into the CPU's cache.
	pieceBytes = 256 << 10
	// blockBytes is the unit of writes.
	blockBytes = 4 * pieceBytes
	modified   = "Fri, 01 Jan 2027 00:00:00 GMT"
)

var blocks = sync.Pool{New: func() any { return new([blockBytes]byte) }}

// object is an object or a part of a multipart upload.
type object struct {
	size   int
	etag   string
	pieces []piece // all but the last have pieceBytes
}

type piece struct {
	offset int64
	size   int
	sum    uint64
}

type server struct {
	storage Storage
	end     atomic.Int64 // of the data in storage
	batcher multibuffer.Batcher

	mu      sync.RWMutex // guards the fields below
	objects map[string]*object
	sorted  []string                   // the keys of objects, or nil after a change
	parts   map[string]map[int]*object // by key and part number
}

// Serve stores the objects of one bucket. It serves HTTPS unless conf is nil.
func Serve(ln net.Listener, conf *tls.Config, storage Storage) error {
	s := &server{storage: storage, objects: map[string]*object{}, parts: map[string]map[int]*object{}}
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
	case c.IsPost():
		return s.multipart(c, key)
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

// list answers ListObjectsV2 without a delimiter. Keys must need no escapes.
func (s *server) list(c *fasthttp.RequestCtx) error {
	if err := s.storage.Lookup(); err != nil {
		return err
	}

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
