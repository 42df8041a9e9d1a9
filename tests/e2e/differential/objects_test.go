package differential

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// keys lists object keys with characters that are often encoded wrongly. No key is also the folder
// of another key, because MinIO does not support that.
var keys = []string{"plain.jpg", "my photo.jpg", "Küche.jpg", "scan(1)[2].pdf", "in/a+b %41&c.txt", "in/deep/x=1.jpg"}

const (
	enableVersioning = `<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`
	someTags         = `<Tagging><TagSet><Tag><Key>state</Key><Value>very new</Value></Tag></TagSet></Tagging>`
	retention        = `<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>2099-01-01T00:00:00Z</RetainUntilDate></Retention>`
	legalHold        = `<LegalHold><Status>ON</Status></LegalHold>`
)

// testObjects sends random requests to a bucket, and compares the answers and then the events.
func (p pair) testObjects(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	w := &walk{random: random, bucket: fmt.Sprintf("/%032x", seed), versioned: seed%2 == 0} // RAGFlow names its buckets like this
	p.prepare(t, call("PUT", w.bucket, "", "", "X-Amz-Bucket-Object-Lock-Enabled", fmt.Sprint(w.versioned), "X-Amz-Acl", "public-read"))
	p.same(t, "an anonymous listing", statusOf(user{}, call("GET", w.bucket, "", "")))
	filter := pick(random, [2]string{}, [2]string{"", "*.jpg"}, [2]string{"in/*/", ""}, [2]string{"", "g"})
	p.prepare(t, notify(w.bucket, filter[0], filter[1]))
	var watchers [2]*eventLog
	for i, s := range p {
		s.versions, watchers[i] = nil, s.watch(t, root, w.bucket)
	}

	for range 80 {
		name, step := w.draw()
		if !p.same(t, name, step) {
			return // the two buckets differ from here on
		}
	}

	const last = "in/last/last.jpg"
	p.same(t, "the last upload", func(s *store) string {
		return s.describe(s.send(root, call("PUT", w.bucket+"/"+last, "", "x", "Content-Type", "a/b")))
	})
	p.sameEvents(t, "webhook", [2]*eventLog{p[0].hook, p[1].hook}, w.bucket, "last.jpg")
	p.sameEvents(t, "watcher", watchers, w.bucket, "last.jpg")
}

// walk generates random steps for one bucket.
type walk struct {
	random    *rand.Rand
	bucket    string
	versioned bool
	// slashes lets keys begin with slashes, which MinIO drops.
	slashes bool
	// The field `present` lists the keys that have a current object.
	present []string
}

func (w *walk) path(key string) string {
	if w.slashes {
		return w.bucket + pick(w.random, "/", "//", "///") + key
	}
	return w.bucket + "/" + key
}

func (w *walk) draw() (name string, step func(*store) string) {
	key := pick(w.random, keys...)
	path := w.path(key)
	var r request
	switch n := w.random.IntN(10); {
	case n < 2:
		query := pick(w.random, "list-type=2", "versions=") + pick(w.random, "", "&metadata=true") + pick(w.random, "", "&prefix=in/")
		if !w.versioned || strings.HasPrefix(query, "versions") { // folders with only delete markers differ deliberately
			query += pick(w.random, "", "&delimiter=/")
		}
		r = call("GET", w.bucket, query, "")
		return r.String(), func(s *store) string { return s.describeListing(s.send(root, r)) }
	case n < 4:
		r = call(pick(w.random, "GET", "HEAD"), path, "", "", pick(w.random, nil, []string{"Range", "bytes=1-2"}, []string{"If-Match", `"other"`})...)
	case n < 5 || !slices.Contains(w.present, key):
		r = w.drawUpload(path, key)
		if !slices.Contains(w.present, key) {
			w.present = append(w.present, key)
		}
		if r.method == "POST" {
			return r.String(), func(s *store) string { return s.describe(s.uploadInParts(r)) }
		}
	case n < 7:
		r = call("DELETE", path, "", "")
		w.present = slices.DeleteFunc(w.present, func(k string) bool { return k == key })
	case n < 8 && w.versioned:
		r = pick(w.random, call("PUT", path, "retention=", retention), call("PUT", path, "legal-hold=", legalHold))
	default:
		r = pick(w.random, call("PUT", path, "tagging=", someTags), call("DELETE", path, "tagging=", ""))
	}
	return r.String(), func(s *store) string { return s.describe(s.send(root, r)) }
}

func (w *walk) drawUpload(path, key string) request {
	headers := slices.Concat([]string{"Content-Type", pick(w.random, "text/plain", "image/jpeg")},
		pick(w.random, nil, []string{"X-Amz-Meta-Owner-Name", "anna & bert"}), pick(w.random, nil, []string{"Cache-Control", "no-cache"}),
		pick(w.random, nil, []string{"X-Amz-Tagging", "state=final"}))
	body := strings.Repeat("x", 3+w.random.IntN(5))
	switch w.random.IntN(5) {
	case 0:
		return call("POST", path, "uploads=", body, headers...)
	case 1:
		if len(w.present) == 0 {
			break
		}
		if source := pick(w.random, w.present...); source != key {
			return call("PUT", path, "", "", "X-Amz-Copy-Source", s3utils.EncodePath(w.path(source)))
		}
	}
	return call("PUT", path, "", body, headers...)
}

// uploadInParts sends the body of r as the only part of a multipart upload.
func (s *store) uploadInParts(r request) answer {
	begun := s.send(root, call(r.method, r.path, r.query, "", r.headers...))
	upload := "uploadId=" + strings.Join(begun.elements("UploadId"), "")
	part := s.send(root, call("PUT", r.path, upload+"&partNumber=1", r.body))
	return s.send(root, call("POST", r.path, upload,
		"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+part.header.Get("Etag")+"</ETag></Part></CompleteMultipartUpload>"))
}

// describe returns the parts of an object response that clients depend on.
func (s *store) describe(a answer) string {
	if a.status()[0] != '2' {
		return a.status()
	}
	if id := a.header.Get("X-Amz-Version-Id"); id != "" && !slices.Contains(s.versions, id) {
		s.versions = append(s.versions, id)
	}

	text := a.status()
	if a.header.Get("Last-Modified") == "" || strings.HasPrefix(a.body, "<") || a.header.Get("Content-Length") == "0" {
		return text // the answer to a write
	}

	for _, name := range []string{"Content-Type", "Content-Length", "Content-Range", "Cache-Control", "Etag", "X-Amz-Meta-Owner-Name", "X-Amz-Version-Id", "X-Amz-Tagging-Count"} {
		text += fmt.Sprintf(" %s=%q", name, a.header.Get(name))
	}
	return s.neutral(text + " " + a.body)
}

func (s *store) describeListing(a answer) string {
	type entry struct {
		Key, ETag, Size, IsLatest, UserTags string
		Version                             string `xml:"VersionId"`
		UserMetadata                        struct {
			Items []struct {
				XMLName xml.Name
				Value   string `xml:",chardata"`
			} `xml:",any"`
		}
	}

	var page struct {
		Contents, Version, DeleteMarker []entry
		Prefixes                        []string `xml:"CommonPrefixes>Prefix"`
	}
	if err := xml.Unmarshal([]byte(a.body), &page); err != nil {
		return noAnswer + err.Error()
	}

	lines := []string{a.status(), strings.Join(page.Prefixes, " ")}
	for _, e := range slices.Concat(page.Contents, page.Version) {
		var metadata []string
		for _, item := range e.UserMetadata.Items {
			if name := item.XMLName.Local; !ownMetadata(name) {
				metadata = append(metadata, name+"="+item.Value)
			}
		}
		slices.Sort(metadata)
		lines = append(lines, fmt.Sprintln(e.Key, e.ETag, e.Size, e.IsLatest, cmp.Or(e.Version, "null"), e.UserTags, metadata))
	}

	for _, e := range page.DeleteMarker {
		lines = append(lines, fmt.Sprintln("marker", e.Key, e.IsLatest, e.Version))
	}
	return s.neutral(strings.Join(lines, "\n"))
}

// ownMetadata reports whether MinIO adds an entry to an object's metadata by itself: see
// differences_test.go.
func ownMetadata(name string) bool {
	name = strings.ToLower(name)
	return name == "expires" || strings.HasPrefix(name, "x-amz-") && !strings.HasPrefix(name, "x-amz-meta-")
}
