package migrate

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/wire/remote"
)

const (
	// Objects up to smallBytes do not count against the limit on concurrent transfers. Small objects
	// are copied with smallFactor times the parallelism, because latency dominates their cost.
	smallBytes  = 256 << 10
	smallFactor = 4
	// Objects above largeBytes get a HEAD request before they are read, since they may need a
	// multipart upload.
	largeBytes = 1 << 30
)

var (
	errGone    = errors.New("the source object no longer exists")
	errWritten = errors.New("the target object was written concurrently")
	errChanged = errors.New("the original was changed while it was copied")
)

// versionCopy is the state of copying one version.
type versionCopy struct {
	*migration
	key string
	version
	// over is the object's newest version in the target, or nil.
	over *version
	// head describes the source version. The field `open` is the version's content, if the content
	// was requested and is still unread.
	head *remote.Head
	open *remote.Download
	// upload is the id of the multipart upload at the target; empty if there is none.
	upload string
	// sum, if set, replaces the source's ETag as the check of the copy.
	sum remote.Checksum
	// stored and guards describe the copy, once it is written.
	stored remote.Copied
	guards guards
}

// copy makes one attempt to copy the version. The result bySize is true if the copy could be
// verified only by its size.
func (c *versionCopy) copy(ctx context.Context) (bySize bool, err error) {
	const many = 10 // from then on, a first attempt with the ETag is probably wasted
	if c.inventedETags.Load() < many || c.Marker {
		bySize, err = c.transfer(ctx)
		if mismatch := errors.Is(err, remote.ErrCorrupted) || remote.WrongDigest(err); !mismatch || !c.from.IsMinIO() {
			return bySize, err
		}
	}

	// MinIO invents ETags with --no-compat, and a replica keeps the ETag of its original. MinIO checks
	// its own data for bit rot, so the copy is right if a separate download has the same checksum.
	crc := crc32.NewIEEE()
	err = c.read(ctx, remote.Span{}, func(content io.Reader, _ int64) error {
		_, err := io.Copy(crc, content)
		return err
	})
	if err != nil {
		return false, err
	}

	c.sum = remote.Checksum{Algorithm: "CRC32", Value: crc.Sum(nil)}
	if bySize, err = c.transfer(ctx); err == nil && c.inventedETags.Add(1) == 1 {
		err = c.o.Notes.Set(ctx, inventedNote, "yes") // no other goroutine uses the notes during the copy of objects
	}
	return bySize, err
}

// inventedNote tells later runs that the ETags of originals and copies may differ.
const inventedNote = "invented ETags"

// transfer reads the version from the source, and writes it to the target.
func (c *versionCopy) transfer(ctx context.Context) (bySize bool, err error) {
	// Hangar and MinIO deliberately order a version with an older time below newer versions.
	onTop := c.versioned && c.order == 0 && (c.over == nil || c.Modified.After(c.over.Modified))
	if c.Marker {
		return false, c.copyMarker(ctx, onTop)
	}

	src := &remote.Source{Read: c.read, Meter: c.meter, Uploads: c, Parallel: c.o.Parallel}
	if c.Size > largeBytes || strings.Contains(c.ETag, "-") {
		err = c.examineParts(ctx, src)
	} else {
		if c.Size > smallBytes {
			defer c.acquireSlot()()
		}
		src.Read, err = c.readOpen, c.openWhole(ctx)
		defer c.closeOpen()
	}

	if err != nil {
		return false, err
	}
	o, err := c.describe(ctx)
	if err != nil {
		return false, err
	}

	o.OnTop, src.Size = onTop, c.Size
	if c.sum.Value != nil {
		o.Sum = c.sum
	} else if !c.head.OpaqueETag() {
		src.ETag = c.ETag
	}
	copied, err := c.to.Copy(ctx, o, src)
	return c.conclude(ctx, o, copied, err)
}

func (c *versionCopy) copyMarker(ctx context.Context, onTop bool) error {
	switch {
	case c.order != 0:
		return c.to.Mark(ctx, c.key, c.replica())
	case onTop:
		return c.to.DeleteOnTop(ctx, c.key, c.Modified)
	}
	return c.to.DeleteAt(ctx, c.key, c.Modified)
}

// describe collects the metadata, tags, lock and write conditions for the copy.
func (c *versionCopy) describe(ctx context.Context) (o *remote.Object, err error) {
	o = &remote.Object{Key: c.key, Header: c.head.Described(), Modified: c.Modified, Replica: c.replica()}
	if c.open != nil && c.head.OpaqueETag() { // the target then checks the content against this checksum
		o.Sum = c.head.Checksum()
	}
	if !c.versioned { // do not overwrite a concurrent write to the target
		o.IfAbsent = c.over == nil
		if !o.IfAbsent {
			o.IfETag = c.over.ETag
		}
	}

	if c.head.Encrypted() && !c.o.Takeover { // a takeover encrypts with MinIO's key
		err := c.to.RequireEncryption(ctx, o.Header, c.o.AcceptPlaintext)
		if errors.Is(err, remote.ErrPlaintext) {
			err = fmt.Errorf("it is encrypted in the source, and %w: enable encryption there (for Hangar, see hangar seal --help), or pass --accept-plaintext", err)
		}
		if err != nil {
			return nil, err
		}
	}
	if o.Tags, err = c.tags(ctx); err != nil {
		return nil, err
	}
	if o.Lock, err = c.lock(ctx); err != nil {
		return nil, err
	}
	return o, c.metadata()
}

// conclude reports the object tags, locks and encryption that the target has not kept, and aborts
// the multipart upload after a failure.
func (c *versionCopy) conclude(ctx context.Context, o *remote.Object, copied remote.Copied, err error) (bySize bool, _ error) {
	c.stored, c.guards = copied, lockDigests(o.Lock)
	c.guards.Tags = tagDigest(o.Tags)
	if missing, ok := errors.AsType[*remote.IncompleteError](err); ok {
		c.recordIncomplete(missing)
		c.guards = guards{}
		err = nil
	}

	status := remote.Status(err)
	if c.upload != "" && (errors.Is(err, errChanged) || errors.Is(err, errGone) || status == http.StatusPreconditionFailed) {
		err = errors.Join(err, c.abort(ctx, c.upload))
	}
	if status == http.StatusPreconditionFailed {
		return c.resolve(ctx)
	}
	if err != nil {
		return false, err
	}

	if len(o.Tags) > 0 && c.to.Lacks(remote.Tags) {
		c.recordIncomplete(errKeepsNoTags)
		c.guards.Tags = 0
	}
	if c.head.Encrypted() && !copied.Encrypted {
		c.update(func(c *Copied) { c.Decrypted++ })
	}
	return !copied.Verified, nil
}

// resolve finds out why a conditional request failed: the copy succeeded but its response was lost,
// a client wrote the object in the target, or the source has changed.
func (c *versionCopy) resolve(ctx context.Context) (bySize bool, err error) {
	there, err := c.to.Head(ctx, c.key, "")
	switch {
	case err != nil:
		return false, err
	case there == nil:
		return false, errChanged
	case c.copiedAs(version{Version: there.Version}):
		c.stored.ETag = there.ETag
		return there.ETag != c.ETag, nil
	case c.over != nil && there.ETag == c.over.ETag:
		return false, errChanged
	}
	return false, errWritten
}

// get requests content of the source version.
func (c *versionCopy) get(ctx context.Context, s remote.Selection) (*remote.Download, error) {
	s.Key, s.VersionID = c.key, c.ID
	content, err := c.from.Get(ctx, s)
	switch remote.Status(err) {
	case http.StatusNotFound:
		return nil, c.notFoundError(ctx)
	case http.StatusPreconditionFailed:
		return nil, errChanged
	}
	return content, markRefusal(err)
}

// setHead records the headers of the source version, which may have been overwritten since it was
// listed.
func (c *versionCopy) setHead(h *remote.Head) {
	c.head = h
	if h.ETag != c.ETag {
		c.ETag, c.Modified = h.ETag, h.Modified
	}
	if h.Size >= 0 {
		c.Size = h.Size
	}
}

// openWhole requests an object that is not a multipart upload. If the object's ETag is not an MD5,
// openWhole also asks the source for a checksum.
func (c *versionCopy) openWhole(ctx context.Context) (err error) {
	opaque := !remote.IsMD5(c.ETag)
	if c.open, err = c.get(ctx, remote.Selection{Checksum: opaque}); err == nil && !opaque && c.open.OpaqueETag() {
		c.closeOpen()
		opaque = true
		c.open, err = c.get(ctx, remote.Selection{Checksum: true})
	}
	if opaque && remote.Unsupported(err) {
		c.open, err = c.get(ctx, remote.Selection{})
	}
	if err == nil {
		c.setHead(c.open.Head)
	}
	return err
}

func (c *versionCopy) closeOpen() {
	if c.open != nil {
		c.open.Close()
		c.open = nil
	}
}

// readOpen implements remote.Source.Read for an object that openWhole has requested.
func (c *versionCopy) readOpen(ctx context.Context, s remote.Span, use func(io.Reader, int64) error) (err error) {
	if c.open == nil {
		if c.open, err = c.get(ctx, remote.Selection{Span: s, ETag: c.ETag}); err != nil {
			return err
		}
	}
	defer c.closeOpen()
	if c.open.Size < 0 { // a proxy has removed the length
		return use(c.open, c.Size)
	}
	return use(c.open, c.open.Size)
}

// read implements remote.Source.Read for an object that examineParts has inspected.
func (c *versionCopy) read(ctx context.Context, s remote.Span, use func(io.Reader, int64) error) error {
	defer c.acquireSlot()()
	content, err := c.get(ctx, remote.Selection{Span: s, ETag: c.ETag})
	if err != nil {
		return err
	}
	defer content.Close()
	return use(content, content.Size)
}

// examineParts reads the headers of the source version, and the number of parts if the source
// reports that number.
func (c *versionCopy) examineParts(ctx context.Context, src *remote.Source) error {
	head, err := c.from.Head(ctx, c.key, c.ID)
	if err != nil {
		return markRefusal(err)
	}
	if c.upload != "" && head != nil && head.ETag != c.ETag { // the uploaded parts belong to an overwritten object
		if err := c.abort(ctx, c.upload); err != nil {
			return err
		}
	}
	if head == nil || head.Marker {
		return c.notFoundError(ctx)
	}

	c.setHead(head)
	if !strings.Contains(c.ETag, "-") {
		return nil
	}

	first, err := c.from.HeadOf(ctx, remote.Selection{Key: c.key, VersionID: c.ID, Span: remote.Span{Part: 1}})
	if remote.Transient(err) {
		return err
	}
	if err == nil && first != nil {
		src.Parts = make([]remote.Part, min(max(first.Count("X-Amz-Mp-Parts-Count"), 0), remote.MaxParts))
	}
	src.Multipart = true
	return nil
}

type metered struct {
	io.Reader
	m *migration
}

func (c *versionCopy) meter(r io.Reader) io.Reader { return metered{r, c.migration} }

func (r metered) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.m.update(func(c *Copied) { c.Sent += int64(n) })
	return n, err
}

// Find implements remote.Uploads. Find also returns a multipart upload of an earlier run, if that
// upload began after the source version was written.
func (c *versionCopy) Find(ctx context.Context, plan string) (string, error) {
	if c.upload != "" || c.o.KeyID == "" {
		return c.upload, nil
	}

	uploads, err := c.to.Uploads(ctx, c.key)
	if err != nil {
		return "", err
	}

	for _, u := range uploads {
		if u.Initiator != c.o.KeyID {
			continue
		}

		// S3 servers report times in whole seconds. Whole seconds are precise enough if the ETag check
		// would detect a part from an older object.
		checked := !c.head.OpaqueETag() && plan == ""
		if !u.Initiated.Before(c.Modified.Truncate(time.Second)) && (checked || certainlyAfter(u.Initiated, c.Modified, -c.skew)) {
			c.upload = u.ID
			return u.ID, nil
		}
		if err := c.abort(ctx, u.ID); err != nil {
			return "", err
		}
	}
	return "", nil
}

// Begun implements remote.Uploads.
func (c *versionCopy) Begun(_ context.Context, _, id string) error {
	c.upload = id
	return nil
}

// Ended implements remote.Uploads.
func (c *versionCopy) Ended(string) { c.upload = "" }

func (c *versionCopy) abort(ctx context.Context, upload string) error {
	c.upload = ""
	return c.to.Abort(context.WithoutCancel(ctx), c.key, upload)
}

// cancelCause returns the cause for which the copy of a bucket was cancelled, or else err.
func cancelCause(ctx context.Context, err error) error {
	if why := context.Cause(ctx); why != nil && !errors.Is(why, context.Canceled) {
		return why
	}
	return err
}
