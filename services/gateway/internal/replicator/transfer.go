package replicator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

var (
	errClientKey = errors.New("the object is encrypted with a customer-provided key (SSE-C), which Hangar does not have")
	// errReplaced is not a failure: the write that replaced or deleted the version has its own outbox
	// entry.
	errReplaced = errors.New("the version is gone")
)

// send uploads a version to the target. A remote.IncompleteError means that the content has
// arrived, but some attributes have not.
func (j *job) send(ctx context.Context, o *objects.Original, d *remote.Object) error {
	if o.Sealed {
		err := j.target.RequireEncryption(ctx, d.Header, !j.remote.EncryptedOnly)
		if errors.Is(err, remote.ErrPlaintext) {
			err = fmt.Errorf("the object is encrypted, and %w: %s", err, replication.PlaintextAdvice)
		}
		if err != nil {
			return err
		}
	}
	if o.Size > smallBytes {
		select {
		case j.large <- struct{}{}:
			defer func() { <-j.large }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}

	ctx, meter, done := j.uploadContext(ctx)
	defer done()
	src := j.contentOf(o)
	src.Meter = meter
	_, err := j.target.Copy(ctx, d, src)
	if remote.WrongDigest(err) && src.ETag != "" { // a replica keeps the ETag of its original, which need not be an MD5
		src.ETag = ""
		_, err = j.target.Copy(ctx, d, src)
	}
	if err != nil && !incomplete(err) {
		return err
	}

	j.withState(func(state *replication.State) { state.Versions, state.Bytes = state.Versions+1, state.Bytes+o.Size })
	j.r.count(j.remote.Name, Count{Versions: 1})
	j.writes++
	j.recovered()
	return err
}

// uploadContext returns the context of an upload, and the wrapper for its content. When a change of the
// configuration ends the session, no more content is sent, but a request that was sent completely may
// await its response. The target stores that version anyway, and only the response lets it be counted.
func (s *session) uploadContext(work context.Context) (_ context.Context, meter func(io.Reader) io.Reader, done func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(work))
	stop := context.AfterFunc(work, func() {
		if errors.Is(context.Cause(work), errChanged) {
			patience.Doze(ctx, s.timing.lease/2, nil) // the lease is no longer renewed
		}
		cancel()
	})

	meter = func(r io.Reader) io.Reader { return &abortingReader{s.limitBandwidth(work, r), work, cancel} }
	return ctx, meter, func() { stop(); cancel() }
}

// abortingReader calls abort instead of returning content once its context has ended.
type abortingReader struct {
	r     io.Reader
	ctx   context.Context
	abort func()
}

func (a *abortingReader) Read(p []byte) (int, error) {
	n, err := a.r.Read(p)
	if n > 0 && a.ctx.Err() != nil {
		a.abort()
		return 0, a.ctx.Err()
	}
	return n, err
}

func incomplete(err error) bool {
	_, ok := errors.AsType[*remote.IncompleteError](err)
	return ok
}

// contentOf describes the content of a version to package remote, which performs the upload.
func (j *job) contentOf(o *objects.Original) *remote.Source {
	src := &remote.Source{
		Size: o.Size,
		Read: func(ctx context.Context, s remote.Span, use func(io.Reader, int64) error) error {
			if s == (remote.Span{}) {
				s.Length = o.Size
			}
			return j.read(ctx, o, s, func(r io.Reader) error { return use(r, s.Length) })
		},
		// A multipart upload keeps the tags and locks that it was created with, so an upload may be
		// resumed only for the same tags and locks.
		Uploads: uploads{j, fmt.Sprint(markOf(&o.Info), o.Modified.UnixMilli(), o.Changed, o.Tags)},
	}

	if o.PartCount == 0 {
		src.ETag = o.ETag
	}
	for _, p := range o.Parts {
		src.Parts = append(src.Parts, remote.Part{Size: p.Size, MD5: remote.MD5Of(p.ETag), Checksum: p.Checksum.Value})
	}
	return src
}

// uploads implements remote.Uploads by recording multipart uploads in the stored replication state,
// so that they can be resumed after a crash.
type uploads struct {
	*job
	version string
}

// maxUploads is the maximum number of unfinished multipart uploads in the stored replication state.
const maxUploads = 64

func (u uploads) Find(_ context.Context, plan string) (id string, _ error) {
	u.withState(func(state *replication.State) {
		for _, begun := range state.Uploads {
			if begun.Key == u.key && begun.Version == u.version+plan {
				id = begun.ID
			}
		}
	})
	return id, nil
}

func (u uploads) Begun(ctx context.Context, plan, id string) error {
	var surplus []replication.Upload
	u.withState(func(state *replication.State) {
		if len(state.Uploads) >= maxUploads {
			surplus = slices.Clone(state.Uploads[:1])
		}
		state.Uploads = append(state.Uploads, replication.Upload{Key: u.key, Version: u.version + plan, ID: id})
	})
	if err := u.abort(ctx, surplus); err != nil {
		return err
	}
	return u.save(ctx)
}

func (u uploads) Ended(id string) { u.forgetUpload(u.key, id) }

func (s *session) forgetUpload(key, id string) {
	s.withState(func(state *replication.State) {
		state.Uploads = slices.DeleteFunc(state.Uploads, func(u replication.Upload) bool { return u.Key == key && u.ID == id })
	})
}

// abortUnusedUploads aborts the multipart uploads that remain when the outbox is empty, except for
// uploads that a retry will resume.
func (s *session) abortUnusedUploads(ctx context.Context) error {
	var left []replication.Upload
	s.withState(func(state *replication.State) { left = slices.Clone(state.Uploads) })
	for _, u := range left {
		refused, err := s.route.Refused().Next(ctx, u.Key)
		if err == nil && (len(refused.Entries) == 0 || refused.Entries[0].Key != u.Key) {
			err = s.abort(ctx, []replication.Upload{u})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *session) abort(ctx context.Context, uploads []replication.Upload) error {
	for _, u := range uploads {
		if err := s.target.Abort(ctx, u.Key, u.ID); remote.General(err) {
			return err
		} else if err != nil {
			s.log.WarnContext(ctx, "cannot abort a multipart upload at the target", "upload", u.ID, "error", err)
		}
		s.forgetUpload(u.Key, u.ID)
	}
	return nil
}

// read passes a byte range of a version's content to the given callback. A local read error takes
// precedence over the callback's error, which would wrongly blame the target.
func (j *job) read(ctx context.Context, o *objects.Original, s remote.Span, use func(io.Reader) error) error {
	if s.Length == 0 {
		return use(strings.NewReader(""))
	}

	info, body, err := j.source.Get(ctx, objects.GetInput{Location: o.Location, OwnMemory: true, Range: &objects.Range{First: s.Offset, Last: s.Offset + s.Length - 1}})
	// Background encryption changes the content id of a null version, so the results of markOf are
	// compared instead of content ids.
	info.VersionID = o.VersionID
	if errors.Is(err, objects.ErrNoSuchKey) || errors.Is(err, objects.ErrNoSuchVersion) || info.ETag != "" && markOf(&info) != markOf(&o.Info) {
		err = errReplaced
	}
	if body == nil {
		return err
	}

	r := &guardedReader{body: body}
	if err == nil {
		err = use(r)
	}
	if failed := r.close(); failed != nil {
		return fmt.Errorf("the object cannot be read here: %w", failed)
	}
	if err != nil && j.limiter.isZero() {
		return errZeroLimit
	}
	return err
}

// guardedReader synchronizes reading a request body with closing it, because the HTTP transport may
// still read the body after the response has arrived.
type guardedReader struct {
	mu     sync.Mutex
	body   io.ReadCloser // guarded by mu; nil once closed
	failed error         // guarded by mu
}

func (g *guardedReader) Read(p []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.body == nil {
		return 0, io.ErrClosedPipe
	}
	n, err := g.body.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		g.failed = err
	}
	return n, err
}

// close closes the body, and returns any error that occurred while reading it.
func (g *guardedReader) close() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	_ = g.body.Close() // Close only frees memory
	g.body = nil
	return g.failed
}
