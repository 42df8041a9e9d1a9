// Package diskstore serves the drives of a stopped MinIO as a read-only S3 store within this
// process. Objects on drives can then be copied, compared and reported like the objects of any
// other store. The package implements only the requests that package migrate sends.
package diskstore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/services/standalone/internal/importer/miniodisks"
)

// endpoint is the URL of the store. Only the HTTP transport returned by Store.Source can reach the
// URL.
const endpoint = "http://drives.invalid"

// Store serves S3 requests from MinIO's drives.
type Store struct {
	*miniodisks.Disks
	// Partial serves the objects of a bucket with unreadable settings: see setting. It must be set
	// before the first request.
	Partial  bool
	buckets  []string
	server   http.Server
	listener pipeListener
	broken   sync.Map // the errors that ended downloads early, by request URI
	digests  sync.Map // the *digest of each large object, by path and version

	mu       sync.Mutex
	listings []*listing // guarded by mu; suspended listings, least recently used first
}

// New starts a store. The caller must call Close.
func New(d *miniodisks.Disks) (*Store, error) {
	buckets, err := d.Buckets()
	if err != nil {
		return nil, err
	}
	s := &Store{Disks: d, buckets: buckets, listener: pipeListener{conns: make(chan net.Conn), ended: make(chan struct{})}}
	s.server.Handler, s.server.ReadHeaderTimeout = s, time.Minute
	go s.server.Serve(&s.listener) //nolint:errcheck // it ends by Close
	return s, nil
}

// Close stops the store and aborts its transfers.
func (s *Store) Close() error {
	err := s.server.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.listings {
		l.stop()
	}
	s.listings = nil
	return err
}

// Source returns the address at which package migrate reaches the store.
func (s *Store) Source() migrate.Store {
	const placeholder = "drives" // the client requires a key
	return migrate.Store{Endpoint: endpoint, KeyID: placeholder, Secret: placeholder, Transport: &http.Transport{DialContext: s.listener.dial}}
}

// pipeListener is a net.Listener for in-memory connections.
type pipeListener struct {
	conns chan net.Conn
	once  sync.Once
	ended chan struct{}
}

func (l *pipeListener) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case l.conns <- there:
		return here, nil
	case <-l.ended:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Accept implements net.Listener.
func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.ended:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.ended) })
	return nil
}

// Addr implements net.Listener.
func (*pipeListener) Addr() net.Addr { return &net.UnixAddr{Name: "drives", Net: "pipe"} }

// ServeHTTP implements http.Handler.
func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	bucket, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	w.Header().Set("Server", "MinIO") // so that the settings are read with MinIO's meaning
	var err error
	switch {
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		err = &s3Error{http.StatusMethodNotAllowed, "MethodNotAllowed", "the drives are read-only"}
	case bucket == "":
		err = s.listBuckets(w)
	case !slices.Contains(s.buckets, bucket):
		err = &s3Error{http.StatusNotFound, "NoSuchBucket", "there is no such bucket"}
	case key == "":
		err = s.bucket(w, r, bucket)
	default:
		err = s.object(w, r, bucket, key)
	}

	if err != nil {
		writeError(w, err)
	}
}

// s3Error is an S3 error response.
type s3Error struct {
	status  int
	Code    string
	Message string
}

func (r *s3Error) Error() string { return r.Message }

// writeError sends an error response. Any error other than an s3Error comes from a drive and would
// recur, so the response has the status migrate.StatusLost.
func writeError(w http.ResponseWriter, err error) {
	r, ok := errors.AsType[*s3Error](err)
	if !ok {
		r = &s3Error{migrate.StatusLost, "Unreadable", err.Error()}
	}
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(r.status)
	_ = writeXML(w, "Error", r) // without the body, the client uses the status
}

// UnknownFile is the reason that is reported for not copying a file listed by Store.Unknown.
const UnknownFile = "it belongs to no object in a known format"

// Unknown lists the paths of the files in a bucket that belong to no object. After the first 100
// paths, a final entry gives the number of remaining files.
func (s *Store) Unknown(bucket string) (paths []string) {
	const named = 100
	count := 0
	_ = s.Files(bucket, func(f miniodisks.File) error { // fails only if the callback fails
		if f.Known {
			return nil
		}
		count++
		if count <= named {
			paths = append(paths, filepath.Join(f.Drive, f.Path))
		}
		return nil
	})

	if count > named {
		paths = append(paths, fmt.Sprintf("%d more files", count-named))
	}
	return paths
}
