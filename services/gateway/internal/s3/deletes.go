package s3

import (
	"bytes"
	"cmp"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"hangar.example/hangar.git/internal/parallel"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/domain/object"
)

// authorizeWorkers is the number of entries that are authorized concurrently. A policy may need the
// tags of each object.
const authorizeWorkers = 16

// deleteDocument is the body of DeleteObjects.
type deleteDocument struct {
	Quiet   bool          `xml:"Quiet"`
	Objects []deleteEntry `xml:"Object"`
}

type deleteEntry struct {
	Key              string `xml:"Key"`
	VersionID        string `xml:"VersionId"`
	ETag             string `xml:"ETag"`
	Size             string `xml:"Size"`
	LastModifiedTime string `xml:"LastModifiedTime"`
	// Ambiguous is set by resolveDeletions.
	Ambiguous bool `xml:"-"`
}

// parse reads a document, strictly: without a misspelled VersionId an entry would be
// another object. Keys may have characters that XML 1.0 cannot hold, and
// clients send them all the same: if that is what is wrong with it, they are
// percent-encoded for the parser.
func (d *deleteDocument) parse(raw []byte) error {
	err := parseXML(raw, s3xml.Strict("Delete", d))
	if err == nil {
		return nil
	}
	encoded, ok := encodeNotXML(raw)
	if !ok {
		return err
	}
	*d = deleteDocument{}
	if err := parseXML(encoded, s3xml.Strict("Delete", d)); err != nil {
		return err
	}
	for i := range d.Objects {
		if d.Objects[i].Key, err = url.PathUnescape(d.Objects[i].Key); err != nil {
			return err
		}
	}
	return nil
}

// encodeNotXML percent-encodes what XML 1.0 cannot hold, and '%', whether it is
// there as it is or by reference. ok is false if that is of no use: there is
// nothing of the kind, or there are CDATA sections, in which references are none.
func encodeNotXML(doc []byte) (encoded []byte, ok bool) {
	if bytes.Contains(doc, []byte("<![CDATA[")) {
		return nil, false
	}
	for len(doc) > 0 {
		c, size := utf8.DecodeRune(doc)
		if c == '&' {
			c, size = reference(doc)
		}
		if c == '%' || s3xml.Forbidden(c) {
			ok = ok || c != '%'
			encoded = append(encoded, url.PathEscape(string(c))...)
		} else {
			encoded = append(encoded, doc[:size]...)
		}
		doc = doc[size:]
	}
	return encoded, ok
}

// reference reads the reference to a character that doc begins with, and its
// length. Anything else that begins with '&' is that character.
func reference(doc []byte) (c rune, size int) {
	number, ok := bytes.CutPrefix(doc, []byte("&#"))
	rest := bytes.TrimLeft(number, "x0123456789abcdefABCDEF")
	if !ok || !bytes.HasPrefix(rest, []byte(";")) {
		return '&', 1
	}
	digits, base := string(number[:len(number)-len(rest)]), 10
	if hex, ok := strings.CutPrefix(digits, "x"); ok {
		digits, base = hex, 16
	}
	n, err := strconv.ParseUint(digits, base, 31)
	if err != nil {
		return '&', 1
	}
	return rune(n), len(doc) - len(rest) + 1
}

func (a *API) deleteObjects(c *call) (*httpd.Response, error) {
	raw, err := readDocument(c.bodySource(maxLongXMLBytes))
	if err != nil {
		return nil, err
	}
	var doc deleteDocument
	if err := doc.parse(raw); err != nil {
		return nil, err
	}
	if len(doc.Objects) == 0 || len(doc.Objects) > maxPage {
		return nil, fail(malformedXML, "")
	}
	if err := c.resolveDeletions(doc.Objects); err != nil {
		return nil, err
	}
	entries := distinct(doc.Objects)
	bypass, err := c.bypass()
	if err != nil {
		return nil, err
	}
	x := s3xml.NewDocument("DeleteResult")
	for i, done := range a.deleteAll(c, entries, bypass) {
		o := &entries[i]
		c.batch.add(o.Key, cmp.Or(o.VersionID, done.VersionID), done.Err)
		if done.Err != nil {
			e := a.deletionFailed(c, done.Err)
			a.RecordDenial(c.req, e, done.Err)
			x.Start("Error")
			x.Echo("Key", o.Key)
			x.Optional("VersionId", o.VersionID)
			x.Element("Code", e.Name)
			x.Element("Message", e.Text())
			x.End("Error")
		} else if !doc.Quiet {
			x.Start("Deleted")
			x.Echo("Key", o.Key)
			x.Optional("VersionId", o.VersionID)
			if done.Marker {
				x.Element("DeleteMarker", "true")
				x.Element("DeleteMarkerVersionId", done.VersionID)
			}
			x.End("Deleted")
		}
	}
	return c.respondWith(x), nil
}

// distinct leaves out what is asked for again: S3 deletes it once, and says so
// once.
func distinct(entries []deleteEntry) []deleteEntry {
	seen := make(map[deleteEntry]bool, len(entries))
	return slices.DeleteFunc(entries, func(e deleteEntry) bool {
		again := seen[e]
		seen[e] = true
		return again
	})
}

// deleteAll deletes the entries, and returns their results in the same order. Versions of one
// object are removed in one change.
func (a *API) deleteAll(c *call, entries []deleteEntry, bypass bool) []objects.Deleted {
	done := make([]objects.Deleted, len(entries))
	var jobs [][]int
	versions := map[string]int{} // the job of an object's versions
	for i := range entries {
		o := &entries[i]
		if done[i].Err = o.check(); done[i].Err != nil {
			continue
		}
		if job, ok := versions[o.Key]; ok && o.isVersion() {
			jobs[job] = append(jobs[job], i)
			continue
		}
		if o.isVersion() {
			versions[o.Key] = len(jobs)
		}
		jobs = append(jobs, []int{i})
	}

	deletions := make([]objects.Deletion, len(jobs))
	parallel.For(authorizeWorkers, len(jobs), func(j int) {
		deletions[j], jobs[j] = c.authorizeDeletion(entries, jobs[j], done, bypass)
	})
	deletions = slices.DeleteFunc(deletions, func(d objects.Deletion) bool { return len(d.Targets) == 0 })

	results := slices.Concat(c.store().DeleteMany(c.ctx, deletions)...)
	for n, i := range slices.Concat(jobs...) {
		done[i] = results[n]
	}
	return done
}

// mayDelete asks for the right to delete an entry, as a request for it alone would, and returns
// the entry's location.
func (c *call) mayDelete(right *access.Admission, o *deleteEntry, bypass bool) (objects.Location, error) {
	s := &policyResource{c: c.caller, admission: right, at: target{c.at.bucket, o.Key}, version: o.VersionID, hasVersion: o.VersionID != ""}
	if o.ETag != "" {
		s.etag = []string{o.ETag}
	}
	acts := []access.Act{s.act("DeleteObject", access.Write)}
	if o.conditional() && o.ETag != "*" { // which tells whether that is the object's
		acts = append(acts, s.act("GetObject", access.Write))
	}
	if bypass {
		acts = append(acts, s.act(bypassRetention, access.Lift))
	}
	return s.location(c.bucket), right.Object(c.ctx, acts...)
}

// conditional reports whether an entry is about an object in one state only.
func (o *deleteEntry) conditional() bool {
	return o.ETag != "" || o.Size != "" || o.LastModifiedTime != ""
}

// isVersion reports whether an entry is about a version, whatever that is.
func (o *deleteEntry) isVersion() bool { return o.VersionID != "" && !o.conditional() }

// conditions are what an entry says of its object. Clients send entries of a listing as
// they are, so times are written as there or as in headers.
func (o *deleteEntry) conditions() (cond objects.WriteConditions, err error) {
	cond.IfMatch = unquote(o.ETag)
	if o.Size != "" {
		size, err := strconv.ParseInt(o.Size, 10, 64)
		if err != nil {
			return cond, fail(malformedXML, "")
		}
		cond.Size = &size
	}
	if o.LastModifiedTime != "" {
		if cond.Modified, err = time.Parse(time.RFC3339Nano, o.LastModifiedTime); err != nil {
			cond.Modified, err = http.ParseTime(o.LastModifiedTime)
		}
		if err != nil {
			return cond, fail(malformedXML, "")
		}
	}
	return cond, nil
}

func (o *deleteEntry) check() error {
	switch {
	case o.Ambiguous:
		return fail(ambiguousKey, "")
	case o.Key == "":
		return fail(malformedXML, "")
	case len(o.Key) > object.MaxKeyBytes:
		return fail(keyTooLong, "")
	case o.VersionID != "" && objects.CheckVersion(o.VersionID) != nil:
		return fail(noSuchVersion, "")
	}
	_, err := o.conditions()
	return err
}

// authorizeDeletion takes the indexes of entries for one object. It returns the deletion of the
// allowed entries with their indexes, and records the errors of the others in done.
func (c *call) authorizeDeletion(entries []deleteEntry, job []int, done []objects.Deleted, bypass bool) (d objects.Deletion, allowed []int) {
	right := c.admission.Part()
	for _, i := range job {
		at, err := c.mayDelete(right, &entries[i], bypass)
		if err == nil {
			d.If, err = entries[i].conditions() // a conditional entry is alone in its job
		}
		if err != nil {
			done[i].Err = err
			continue
		}
		d.Targets = append(d.Targets, at)
		allowed = append(allowed, i)
	}

	d.Admission = right
	d.If.Bypass = bypass
	return d, allowed
}

// deletionFailed words what kept something from being deleted.
func (a *API) deletionFailed(c *call, err error) *webapi.Error {
	e := describe(err)
	if e.Status >= http.StatusInternalServerError && e.Code != notImplemented {
		a.Log.LogAttrs(c.ctx, slog.LevelError, "deletion failed",
			slog.String("request", c.req.ID), slog.String("code", e.Name), slog.Any("error", err))
		c.req.Failure = &httpd.Failure{Answer: e, Cause: err}
	}
	return e
}
