package record

import (
	"encoding/binary"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Object is the decoded row of an object. It holds the object's latest version and the history of
// all other versions.
type Object struct {
	// ObjectHead is the metadata of the latest version.
	ObjectHead
	// Content is the body of the latest version, as encoded by ObjectBody.Append. Content is nil for
	// a delete marker, and for a version whose content row was lost when it became the latest.
	Content []byte
	History
}

// History holds all versions of an object except the latest. The package `versions` implements the
// changes to a History.
type History struct {
	// Recent has the newest versions of the History, newest first.
	Recent []ObjectHead
	// Older references the pages that hold the versions not in Recent. The pages form trees, and
	// Older has one list of pages per tree height, each sorted newest first. Pages in the first list
	// hold versions, and pages in each further list reference pages of the previous height. Every
	// version under one list is newer than every version under the next list.
	Older [][]PageRef
	// Gaps describes the permanently deleted versions, oldest first.
	Gaps []Gap
}

// PageID identifies a page of a History. Pages are immutable.
type PageID [16]byte

// PageRef references a page of a History, and summarizes all versions on that page and on its
// descendant pages.
type PageRef struct {
	ID PageID
	metaapi.Counters
	// Newest and Oldest are the highest and lowest Serial of the versions under the page.
	Newest, Oldest uint64
	// Null is set if the null version is on the page or a descendant. UUIDs is set if the page or a
	// descendant has a version with a UUID as its id.
	Null, UUIDs bool
}

// These are the flags of an encoded PageRef. The flags are part of the stored format, so new flags
// may only be appended.
const (
	hasNull = 1 << iota
	hasUUIDs
)

// HistoryPage is a page of a History. A page holds either versions or references to other pages,
// newest first.
type HistoryPage struct {
	Versions []ObjectHead
	Pages    []PageRef
}

// Past returns the summary of the object's noncurrent versions and delete markers, which metadata
// nodes add to their counters.
func (o *Object) Past() (p metaapi.Past) {
	p.Hidden = o.Marker
	if p.Hidden {
		p.Count = 1
	}

	for i := range o.Recent {
		p.Count++
		p.Bytes += o.Recent[i].Size
	}

	for _, list := range o.Older {
		for i := range list {
			p.Counters = p.Plus(list[i].Counters)
		}
	}
	return p
}

// Value encodes the object's row. An object without attributes and without other versions is
// written in the original format, which releases without versioning can read.
func (o *Object) Value() *metaapi.Value {
	const roughHead = 80
	past := o.Past()
	head := make([]byte, 0, roughHead)
	v := &metaapi.Value{Body: o.Content}
	if !o.Marker {
		v.Count, v.Bytes = 1, o.Size
	}
	if o.plain(past) {
		v.Head = o.Append(head)
		return v
	}

	v.Head = o.appendVersion(metaapi.AppendPast(head, past))
	history := o.appendHistory(nil)
	v.Body = make([]byte, 0, binary.MaxVarintLen32+len(history)+len(o.Content))
	v.Body = append(appendString(v.Body, string(history)), o.Content...)
	return v
}

// plain reports whether the object has no other versions and no attributes. The object's Serial is
// ignored, because a single version needs no order.
func (o *Object) plain(past metaapi.Past) bool {
	return o.Attributes == Attributes{Serial: o.Serial} && past == metaapi.Past{}
}

// DecodeLatest decodes only the latest version from an object's row, so its cost does not depend on
// the number of versions. The returned Content shares memory with the row.
func DecodeLatest(v *metaapi.Value) (o Object, err error) {
	o, _, err = decodeLatest(v)
	return o, err
}

// decodeLatest is like DecodeLatest, but also returns the encoded history.
func decodeLatest(v *metaapi.Value) (o Object, history []byte, err error) {
	if o.ObjectHead, err = DecodeObjectHead(v.Head); err != nil {
		return o, nil, err
	}
	if !metaapi.HasPast(v.Head) {
		o.Content = v.Body
		return o, nil, nil
	}

	d := decoder{rest: v.Body, what: versionsOfObject}
	history = d.take(int(d.uint(uint64(len(d.rest)))))
	if d.err != nil {
		return o, nil, d.err
	}
	if len(d.rest) > 0 {
		o.Content = d.rest
	}
	if o.Marker && o.Content != nil {
		d.fail("a delete marker has no content")
	}
	return o, history, d.err
}

// versionsOfObject is the name by which decoding errors refer to an object's version history.
const versionsOfObject = "object's versions"

// DecodeObject decodes the row of an object, including the version history. The returned Content
// shares memory with the row.
func DecodeObject(v *metaapi.Value) (o Object, err error) {
	o, history, err := decodeLatest(v)
	if err != nil || !metaapi.HasPast(v.Head) {
		return o, err
	}

	h := decoder{rest: history, what: versionsOfObject}
	o.History = h.history()
	past, _, err := metaapi.ParsePast(v.Head)
	if err != nil {
		return o, err
	}
	if past != o.Past() || o.plain(past) {
		h.fail("they do not match the summary in the head")
	}
	return o, h.finish()
}

// LacksContent reports whether the latest version has its content only in a content row, which was lost
// and may have been restored since.
func (o *Object) LacksContent() bool { return o.Content == nil && o.Apart && !o.Marker }

// Body decodes the content of the latest version.
func (o *Object) Body() (ObjectBody, error) {
	if o.Marker {
		return ObjectBody{}, fault.New(fault.Corrupt, "stored object: a delete marker has no content")
	}
	return DecodeObjectBody(o.ObjectHead, o.Content)
}

// Summary is like Body, but omits the location of the content, so its cost does not depend on the
// number of parts.
func (o *Object) Summary() (ObjectBody, error) {
	if o.Marker {
		return o.Body()
	}
	return DecodeObjectSummary(o.ObjectHead, o.Content)
}

func (h *History) appendHistory(b []byte) []byte {
	b = appendVersions(b, h.Recent)
	b = binary.AppendUvarint(b, uint64(len(h.Older)))
	for _, list := range h.Older {
		b = appendPages(b, list)
	}
	return appendGaps(b, h.Gaps)
}

// maxLists bounds the length of History.Older. Each additional list multiplies the number of
// versions that fit, so no real object reaches this bound.
const maxLists = 16

func (d *decoder) history() (h History) {
	h.Recent = d.versions()
	if n := d.uint(maxLists); n > 0 {
		h.Older = make([][]PageRef, n)
	}
	for i := range h.Older {
		h.Older[i] = d.pages()
	}
	h.Gaps = d.gaps()
	return h
}

func appendVersions(b []byte, all []ObjectHead) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for i := range all {
		b = all[i].appendVersion(b)
	}
	return b
}

// minVersionBytes and pageRefBytes are the minimum encoded sizes of a version and of a PageRef.
const (
	minVersionBytes = 2 + 16 + 16 + 6
	pageRefBytes    = 16 + 5
)

func (d *decoder) versions() []ObjectHead {
	n := d.uint(uint64(len(d.rest) / minVersionBytes))
	if n == 0 {
		return nil
	}
	all := make([]ObjectHead, n)
	for i := range all {
		all[i] = d.version()
		if d.err == nil && i > 0 && !all[i-1].Place().Above(all[i].Place()) {
			d.fail("versions out of order")
		}
	}
	return all
}

func appendPages(b []byte, all []PageRef) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for i := range all {
		p := &all[i]
		b = append(b, p.ID[:]...)
		for _, n := range [...]uint64{uint64(p.Count), uint64(p.Bytes), p.Newest, p.Oldest} {
			b = binary.AppendUvarint(b, n)
		}
		b = append(b, bitIf(p.Null, hasNull)|bitIf(p.UUIDs, hasUUIDs))
	}
	return b
}

func (d *decoder) pages() []PageRef {
	n := d.uint(uint64(len(d.rest) / pageRefBytes))
	if n == 0 {
		return nil
	}

	const most = 1<<63 - 1
	all := make([]PageRef, n)
	for i := range all {
		p := &all[i]
		p.ID = d.id()
		p.Count, p.Bytes = int64(d.uint(most)), int64(d.uint(most))
		p.Newest, p.Oldest = d.uint(1<<64-1), d.uint(1<<64-1)
		has := d.byte()
		p.Null, p.UUIDs = has&hasNull != 0, has&hasUUIDs != 0
		if has > hasNull|hasUUIDs || d.err == nil && (p.Newest < p.Oldest || i > 0 && p.Newest > all[i-1].Oldest) {
			d.fail("a page of versions out of order")
		}
	}
	return all
}

// Append encodes the body of the page's row.
func (p *HistoryPage) Append(b []byte) []byte {
	return appendPages(appendVersions(append(b, format), p.Versions), p.Pages)
}

// DecodeHistoryPage decodes the output of HistoryPage.Append.
func DecodeHistoryPage(b []byte) (p HistoryPage, err error) {
	d := decode("page of versions", b)
	p.Versions = d.versions()
	p.Pages = d.pages()
	return p, d.finish()
}

// VersionsHead encodes the time at which a row was written. The head of every row in the Versions
// table begins with this encoded time.
func VersionsHead(written time.Time) []byte {
	return binary.AppendUvarint([]byte{format}, uint64(written.UnixMilli()))
}

// ParseVersionsHead decodes the write time at the start of a row's head (see VersionsHead), and
// returns the remaining bytes without copying them. Errors: Corrupt.
func ParseVersionsHead(b []byte) (written time.Time, rest []byte, err error) {
	d := decode("row of versions", b)
	written = d.time()
	return written, d.rest, d.err
}

// NewContent encodes the row that stores a version's content separately from the object's row.
func NewContent(written time.Time, h *ObjectHead, content []byte) *metaapi.Value {
	return &metaapi.Value{Head: h.Append(VersionsHead(written)), Body: content}
}

// DecodeContent decodes a row that NewContent has encoded. The returned ObjectHead has no
// Attributes.
func DecodeContent(v *metaapi.Value) (ObjectHead, ObjectBody, error) {
	_, rest, err := ParseVersionsHead(v.Head)
	if err != nil {
		return ObjectHead{}, ObjectBody{}, err
	}
	d := decode("object head", rest)
	h := d.objectHead()
	if err := d.finish(); err != nil {
		return h, ObjectBody{}, err
	}
	body, err := DecodeObjectBody(h, v.Body)
	return h, body, err
}

// The first byte of a row's sub-key distinguishes the kinds of rows in the Versions table.
const (
	contentSub = "c"
	pageSub    = "p"
)

// ContentKey returns the key of a version's content row, which stores the content separately from
// the object's row.
func ContentKey(b object.BucketID, key string, n VersionName) metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Versions, Bucket: b, Key: key, Sub: contentSub + string(n.Unique[:])}
}

// ContentOf is like ContentKey, but takes the version's content id.
func ContentOf(b object.BucketID, key string, v object.VersionID) metaapi.RowKey {
	return ContentKey(b, key, VersionName{Unique: [uniqueBytes]byte(v[:uniqueBytes])})
}

// PageKey returns the key of the row that stores a page of versions.
func PageKey(b object.BucketID, key string, id PageID) metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Versions, Bucket: b, Key: key, Sub: pageSub + string(id[:])}
}

// IsContentSub reports whether a sub-key in the Versions table belongs to a row with a version's
// content.
func IsContentSub(sub string) bool {
	return len(sub) == len(contentSub)+uniqueBytes && sub[:1] == contentSub
}
