package diskstore

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/services/standalone/internal/importer/miniodisks"
)

// tagging is the metadata key under which MinIO stores an object's tags.
const tagging = "x-amz-tagging"

// quote returns the ETag of v in quotes, as in an HTTP header.
func quote(v *miniodisks.Version) string { return strconv.Quote(v.ETag) }

// find returns the version with the given id, or the current version if id is empty.
func (s *Store) find(w http.ResponseWriter, bucket, key, id string) (*miniodisks.Version, error) {
	all := s.Object(bucket, key)
	i := 0
	if id != "" {
		i = slices.IndexFunc(all, func(v miniodisks.Version) bool { return v.ID == id })
	}
	if i < 0 || len(all) == 0 {
		return nil, s.missing(bucket, key, id)
	}

	v := &all[i]
	w.Header().Set("X-Amz-Version-Id", v.ID)
	switch {
	case !v.Marker:
		return v, nil
	case id != "":
		return nil, &s3Error{http.StatusMethodNotAllowed, "MethodNotAllowed", "it is a delete marker"}
	}
	return nil, &s3Error{http.StatusNotFound, "NoSuchKey", "it was deleted"}
}

// missing returns the 404 error for an object. If the object's directory is unreadable, the read
// error is returned instead.
func (s *Store) missing(bucket, key, id string) error {
	for o, err := range s.Walk(bucket, key, "") {
		if err == nil && o.Key == key {
			err = o.Versions[0].Lost
		}
		if err != nil {
			return err
		}
		break
	}
	if id != "" {
		return &s3Error{http.StatusNotFound, "NoSuchVersion", "there is no such version"}
	}
	return &s3Error{http.StatusNotFound, "NoSuchKey", "there is no such object"}
}

// object serves the requests for an object.
func (s *Store) object(w http.ResponseWriter, r *http.Request, bucket, key string) error {
	q := r.URL.Query()
	v, err := s.find(w, bucket, key, q.Get("versionId"))
	if err != nil {
		return err
	}

	switch {
	case q.Has("tagging"):
		return writeTags(w, v.Meta[tagging])
	case q.Has("retention"), q.Has("legal-hold"):
		return &s3Error{http.StatusNotFound, "NoSuchObjectLockConfiguration", "the headers say all"}
	}

	if match := r.Header.Get("If-Match"); match != "" && match != quote(v) {
		return &s3Error{http.StatusPreconditionFailed, "PreconditionFailed", "it has another ETag"}
	}
	describe(w.Header(), v)
	part, from, size, err := parseRange(w.Header(), r, v)
	if err != nil {
		return err
	}
	if r.Method == http.MethodHead || part < 0 && r.Header.Get("Range") == "" {
		if err := s.markOpaqueETag(w.Header(), r.URL.Path, v); err != nil {
			return err
		}
	}

	status := http.StatusOK
	if part >= 0 || r.Header.Get("Range") != "" {
		status = http.StatusPartialContent
	}
	if r.Method == http.MethodHead {
		w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
		w.WriteHeader(status)
		return nil
	}
	return s.send(w, r.URL.RequestURI(), v, part, from, size, status)
}

// describe sets the response headers for a version's metadata.
func describe(h http.Header, v *miniodisks.Version) {
	h.Set("ETag", quote(v))
	h.Set("Last-Modified", v.Modified.UTC().Format(http.TimeFormat))
	for name, value := range v.Meta {
		switch {
		case name == tagging && value != "":
			h.Set("X-Amz-Tagging-Count", strconv.Itoa(strings.Count(value, "&")+1))
		case strings.HasPrefix(name, "x-amz-meta-"), strings.HasPrefix(name, "x-amz-object-lock-"),
			slices.Contains([]string{"content-type", "cache-control", "content-disposition", "content-encoding", "content-language", "expires", "x-amz-website-redirect-location"}, name):
			h.Set(name, value)
		}
	}

	if v.OwnETag {
		h.Set("X-Amz-Server-Side-Encryption", "aws:kms")
	} else if v.Encrypted {
		h.Set("X-Amz-Server-Side-Encryption", "AES256")
	}
}

// parseRange returns the requested part (counted from 0, or -1 for none) and byte range. A Range
// header must have both a start and an end, as in all requests of package migrate.
func parseRange(h http.Header, r *http.Request, v *miniodisks.Version) (part int, from, size int64, err error) {
	if number := r.URL.Query().Get("partNumber"); number != "" {
		part, err = strconv.Atoi(number)
		part--
		if err != nil || part < 0 || part >= len(v.Parts) {
			return 0, 0, 0, &s3Error{http.StatusRequestedRangeNotSatisfiable, "InvalidPartNumber", "it has no such part"}
		}
		h.Set("X-Amz-Mp-Parts-Count", strconv.Itoa(len(v.Parts)))
		return part, 0, v.Parts[part], nil
	}

	text := r.Header.Get("Range")
	if text == "" {
		return -1, 0, v.Size, nil
	}

	var last int64
	if _, err := fmt.Sscanf(text, "bytes=%d-%d", &from, &last); err != nil || from < 0 || last < from || from >= v.Size {
		return 0, 0, 0, &s3Error{http.StatusRequestedRangeNotSatisfiable, "InvalidRange", "it has no such range"}
	}

	last = min(last, v.Size-1)
	h.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", from, last, v.Size))
	return -1, from, last - from + 1, nil
}

// send writes an object's content to the response. Corruption that is found after the response has
// begun can only truncate the response, so the error is saved and returned when the client repeats
// the request.
func (s *Store) send(w http.ResponseWriter, path string, v *miniodisks.Version, part int, from, size int64, status int) error {
	if why, ok := s.broken.Load(path); ok {
		return why.(error)
	}

	body, err := s.Content(v, part, from)
	if err != nil {
		return err
	}
	defer body.Close()

	const ahead = 64 << 10
	in := bufio.NewReaderSize(body, int(min(ahead, max(size, 1))))
	if _, err := in.Peek(1); err != nil && !errors.Is(err, io.EOF) {
		return err
	}

	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	w.WriteHeader(status)
	recorder := &errorRecorder{Reader: in}
	if _, err := io.CopyN(w, recorder, size); err != nil && recorder.err != nil {
		s.broken.Store(path, recorder.err)
	}
	return nil // the client notices the truncated body
}

// errorRecorder records the last error of a reader.
type errorRecorder struct {
	io.Reader
	err error
}

func (w *errorRecorder) Read(b []byte) (n int, err error) {
	n, w.err = w.Reader.Read(b)
	return n, w.err
}

// writeTags writes the response of GetObjectTagging.
func writeTags(w http.ResponseWriter, header string) error {
	type tag struct{ Key, Value string }
	var all struct {
		Tags []tag `xml:"TagSet>Tag"`
	}
	values, err := url.ParseQuery(header)
	if err != nil {
		return fmt.Errorf("its tags are corrupt: %w", err)
	}
	for key, value := range values {
		all.Tags = append(all.Tags, tag{key, value[0]})
	}
	return writeXML(w, "Tagging", all)
}
