package remote

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

// Source is the content of a version that is copied.
type Source struct {
	Size int64
	// ETag is set only if the original's ETag is known to derive from the MD5 of the content. The
	// copy is checked against this ETag.
	ETag string
	// Parts describes the parts of a multipart upload. If the store accepts the same parts, the copy
	// gets the same ETag.
	Parts []Part
	// Multipart says that the original was a multipart upload, even if its parts are unknown.
	Multipart bool
	// Read passes a span of the content, and the span's length, to the callback. Read may be called
	// again for the same span.
	Read func(ctx context.Context, s Span, use func(content io.Reader, size int64) error) error
	// Meter wraps the outgoing content, to count bytes or limit bandwidth. Meter may be nil.
	Meter func(io.Reader) io.Reader
	// Uploads lets an interrupted multipart upload be resumed. Multipart copies require this field.
	Uploads Uploads
	// Parallel is the number of parts that are sent concurrently. A value of 0 means one part at a
	// time.
	Parallel int
}

// Part describes one part of a multipart Source. Unknown fields are zero.
type Part struct {
	Size          int64
	MD5, Checksum []byte
}

// Copied is the result of Bucket.Copy.
type Copied struct {
	// Verified is true if the content was checked against an ETag or a checksum of the original. If
	// Verified is false, only the transfer from this process to the store was checked.
	Verified bool
	// Encrypted says that the store has encrypted the copy at rest.
	Encrypted bool
	// VersionID and ETag are those of the copy, as far as the store reports them.
	VersionID, ETag string
}

var (
	// ErrCorrupted means that the content of a copy differed from the original. The corrupt copy is
	// removed.
	ErrCorrupted = errors.New("the content was changed in transit: it does not match its ETag")
	errBuried    = errors.New("the target has accepted the write, but another version remains current")
)

// Copy writes an object version into the bucket. The store verifies each request by a checksum. If
// the store refuses an optional feature, such as tags, the content is uploaded without that
// feature. The result is read back from the store. The returned Copied is valid even if the error
// is an *IncompleteError.
func (b *Bucket) Copy(ctx context.Context, o *Object, src *Source) (Copied, error) {
	var c *copying
	var top *Head
	buried := []string{o.Duplicate} // ids of copies that the store has ordered below an older version
	err := b.writeOnTop(ctx, o.Key, func() (onTop bool, err error) {
		c = &copying{b: b, o: o, src: src}
		if err := c.upload(ctx); err != nil || !o.OnTop || c.stored.FromHangar() {
			return true, err
		}
		if top, err = b.Head(ctx, o.Key, ""); err != nil || c.isStored(top) {
			return true, err
		}
		buried = append(buried, c.stored.Header.Get(headerVersionID))
		return false, nil
	})
	if err != nil {
		return Copied{}, err
	}

	for _, id := range buried {
		if id != "" && id != c.stored.Header.Get(headerVersionID) {
			b.RemoveDuplicate(ctx, o.Key, id)
		}
	}
	copied := Copied{Verified: c.verified, Encrypted: c.stored.Encrypted(), VersionID: c.stored.Header.Get(headerVersionID), ETag: c.stored.ETag}
	return copied, c.ensureAttributes(ctx, top)
}

// RemoveDuplicate removes the redundant version after a copy had to be written a second time. If
// the deletion fails, for example because of Object Lock, the duplicate stays as a noncurrent
// version. A store without versioning would ignore the version id and delete the current object, so
// a HEAD request first confirms the version id.
func (b *Bucket) RemoveDuplicate(ctx context.Context, key, id string) {
	if there, err := b.Head(ctx, key, id); err == nil && there != nil && there.Header.Get(headerVersionID) == id {
		_ = b.Delete(ctx, key, id)
	}
}

// WriteFile copies a small object from memory.
func (b *Bucket) WriteFile(ctx context.Context, o *Object, data []byte) error {
	src := bytesSource(data)
	return b.retry(ctx, func() error { _, err := b.Copy(ctx, o, src); return err })
}

func bytesSource(data []byte) *Source {
	return &Source{Size: int64(len(data)), Read: func(_ context.Context, s Span, use func(io.Reader, int64) error) error {
		content := data[s.Offset : s.Offset+cmp.Or(s.Length, int64(len(data)))]
		return use(bytes.NewReader(content), int64(len(content)))
	}, ETag: fmt.Sprintf("%x", md5.Sum(data))}
}

// writeInterval is the delay between writes to one key at a store that lacks the feature
// QuickWrites. Backblaze B2 may reorder writes to a key within a second; Cloudflare R2 and Google
// refuse such writes with status 429.
const writeInterval = 1100 * time.Millisecond

// writeOnTop repeats a write until the new version is the object's current version, as reported by
// the callback. writeOnTop also retries after status 429, waits for writeInterval before each
// retry, and gives up after three attempts.
func (b *Bucket) writeOnTop(ctx context.Context, key string, write func() (onTop bool, err error)) error {
	const attempts = 3
	for n := 1; ; n++ {
		b.mu.Lock()
		last := b.written[key]
		b.mu.Unlock()

		if wait := writeInterval - time.Since(last); wait > 0 {
			if err := patience.Sleep(ctx, wait); err != nil {
				return err
			}
		}

		onTop, err := write()
		tooSoon := err == nil && !onTop || Status(err) == http.StatusTooManyRequests && asError(err).retryAfter <= writeInterval
		if tooSoon {
			b.learn(QuickWrites, false)
		}
		if b.Lacks(QuickWrites) {
			b.mu.Lock()
			maps.DeleteFunc(b.written, func(_ string, t time.Time) bool { return time.Since(t) > writeInterval })
			b.written[key] = time.Now()
			b.mu.Unlock()
		}
		if !tooSoon {
			return err
		}

		if n == attempts {
			return cmp.Or(err, errBuried)
		}
	}
}

// copying is the state of one upload of a version. It is not safe for concurrent use.
type copying struct {
	b   *Bucket
	o   *Object
	src *Source
	// The field `sent` is the object o without the features that the store refuses.
	sent Object
	// The field `stored` is the response to the request that made the version visible.
	stored   Head
	verified bool
}

// option is an optional feature of an upload.
type option struct {
	feature string
	// words lists keywords that occur in the error messages of stores that refuse the feature.
	words []string
	// remove takes the feature out of an object, and reports whether the object used the feature.
	remove func(*Object) bool
}

// options lists the optional features of an upload, in the order in which they are dropped. The
// first two features need extra permissions, and can be added after the upload.
var options = []option{
	{lockHeader, []string{"object-lock", "object lock", "objectlock", "retention"}, func(o *Object) (had bool) {
		had, o.Lock = o.Lock != Lock{}, Lock{}
		return had
	}},
	{tagHeader, []string{"tag"}, func(o *Object) (had bool) {
		had, o.Tags = len(o.Tags) > 0, nil
		return had
	}},
	{checksumHeader, []string{"checksum"}, func(o *Object) (had bool) {
		had, o.Sum = o.Sum.Algorithm != "", Checksum{}
		return had
	}},
	{conditionHeader, []string{"-match", "condition"}, func(o *Object) (had bool) {
		had, o.IfAbsent, o.IfETag = o.IfAbsent || o.IfETag != "", false, ""
		return had
	}},
}

// upload sends the content. Each time that the store refuses an optional feature, upload retries
// without that feature.
func (c *copying) upload(ctx context.Context) (err error) {
	c.sent = *c.o
	for _, opt := range options {
		if c.b.Lacks(c.trait(opt.feature)) {
			opt.remove(&c.sent)
		}
	}

	culprit := ""
	for {
		if err := c.checkCondition(ctx); err != nil {
			return err
		}
		if len(c.src.Parts) > 0 || c.src.Multipart || c.src.Size > maxPutBytes {
			err = c.uploadParts(ctx)
		} else {
			err = c.uploadWhole(ctx)
		}
		if err == nil && culprit != "" {
			c.b.learn(c.trait(culprit), false)
		}

		if culprit = c.removeOption(err); culprit == "" {
			return err
		}
	}
}

// trait returns the key in Traits that records that the store refuses an optional feature. Each
// checksum algorithm has a separate key, since a store may support only some algorithms.
func (c *copying) trait(feature string) string {
	if feature == checksumHeader {
		return feature + ":" + c.o.Sum.Algorithm
	}
	return feature
}

// checkCondition emulates a conditional write with a HEAD request, if the store refuses conditional
// headers. Unlike a real conditional write, the emulation misses a concurrent write during the
// upload.
func (c *copying) checkCondition(ctx context.Context) error {
	o := c.o
	if o.IfAbsent == c.sent.IfAbsent && o.IfETag == c.sent.IfETag {
		return nil
	}
	there, err := c.b.Head(ctx, o.Key, "")
	if err == nil && (o.IfAbsent != (there == nil) || there != nil && there.ETag != o.IfETag) {
		return &Error{Status: http.StatusPreconditionFailed, Code: "PreconditionFailed"}
	}
	return err
}

// invalidCodes are the S3 error codes that stores return, with status 400, for a header that they
// refuse.
var invalidCodes = []string{
	"InvalidArgument", "InvalidRequest", "InvalidTag", "BadRequest", "UnsupportedArgument", "InvalidBucketState", "InvalidBucketObjectLockConfiguration",
}

// suspects returns the optional features that may have caused an error. Hangar supports all of
// these features, so a refusal by a Hangar server is final: the operator can enable Object Lock or
// grant a permission.
func suspects(err error) []option {
	switch e := asError(err); {
	case e.hangar:
	case denied(err):
		return options[:2]
	case e.Code == "InvalidPart", e.Code == "MalformedXML": // the store may reject the checksums in the list of parts
		return options[2:3]
	case Unsupported(err), e.Status == http.StatusBadRequest && slices.Contains(invalidCodes, e.Code):
		return options
	}
	return nil
}

// removeOption drops one optional feature from the upload: the feature that the error message
// mentions, or else the first suspected feature in use. The result is the name of the dropped
// feature, or "" if no feature can be dropped.
func (c *copying) removeOption(err error) string {
	message := strings.ToLower(asError(err).text())
	for _, mentionedOnly := range []bool{true, false} {
		for _, opt := range suspects(err) {
			mentioned := slices.ContainsFunc(opt.words, func(word string) bool { return strings.Contains(message, word) })
			if (mentioned || !mentionedOnly) && opt.remove(&c.sent) {
				return opt.feature
			}
		}
	}
	return ""
}

// isStored reports whether the object's current version in the store is the version that was just
// written.
func (c *copying) isStored(top *Head) bool {
	if top == nil {
		return false
	}
	if ours, theirs := c.stored.Header.Get(headerVersionID), top.Header.Get(headerVersionID); ours != "" && theirs != "" && ours != "null" {
		return ours == theirs
	}
	return top.Size == c.src.Size && (c.stored.ETag == "" || top.ETag == "" || top.ETag == c.stored.ETag)
}

// ensureAttributes checks that the copy has its tags and its Object Lock state, and adds any that
// are missing. Some stores accept tags and locks in an upload but drop them. The parameter `there`
// is the HEAD response for the copy, or nil.
func (c *copying) ensureAttributes(ctx context.Context, there *Head) (err error) {
	o := c.o
	locked := o.Lock.Mode != "" || o.Lock.Hold == HoldOn
	allSent := len(c.sent.Tags) == len(o.Tags) && c.sent.Lock == o.Lock
	if allSent && (c.stored.FromHangar() || o.Replica != nil && !locked) || !locked && (len(o.Tags) == 0 || c.b.Lacks(Tags)) {
		return nil
	}
	if there == nil {
		if there, err = c.b.Head(ctx, o.Key, o.Replica.id()); err != nil || there == nil {
			return incomplete(cmp.Or(err, errBuried), locked)
		}
	}

	if !there.Lock.covers(o.Lock) {
		err = c.b.SetLock(ctx, o.Key, there.ID, o.Lock)
	}
	tagsErr := c.b.ensureTags(ctx, o, there)
	if General(tagsErr) {
		return tagsErr
	}
	return cmp.Or(err, tagsErr)
}

// ensureTags sets the tags of o on a new copy, unless the copy has the tags already or the store
// does not support tags.
func (b *Bucket) ensureTags(ctx context.Context, o *Object, there *Head) error {
	if len(o.Tags) == 0 || b.Lacks(Tags) || there.Count("X-Amz-Tagging-Count") == len(o.Tags) {
		return nil
	}
	have, err := b.Tags(ctx, o.Key, there.ID)
	if err != nil || maps.Equal(have, o.Tags) {
		return incomplete(err, false)
	}
	return b.SetTags(ctx, o.Key, there.ID, o.Tags)
}
