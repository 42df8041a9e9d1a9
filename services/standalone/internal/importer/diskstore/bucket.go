package diskstore

import (
	"encoding/xml"
	"fmt"
	"net/http"
)

func writeXML(w http.ResponseWriter, name string, v any) error {
	return xml.NewEncoder(w).EncodeElement(v, xml.StartElement{Name: xml.Name{Local: name}})
}

func (s *Store) listBuckets(w http.ResponseWriter) error {
	type bucket struct{ Name string }
	var all struct {
		Buckets []bucket `xml:"Buckets>Bucket"`
	}
	for _, name := range s.buckets {
		all.Buckets = append(all.Buckets, bucket{name})
	}
	return writeXML(w, "ListAllMyBucketsResult", all)
}

// bucket serves the listings and the settings of a bucket.
func (s *Store) bucket(w http.ResponseWriter, r *http.Request, bucket string) error {
	q := r.URL.Query()
	switch {
	case r.Method == http.MethodHead:
		return nil
	case q.Has("location"):
		return writeXML(w, "LocationConstraint", "")
	case q.Has("list-type"), q.Has("versions"):
		return s.list(w, q, bucket)
	}

	text, err := s.setting(bucket, q.Has)
	if err != nil {
		return err
	}
	if len(text) == 0 && !q.Has("versioning") {
		return &s3Error{http.StatusNotFound, "NoSuchConfiguration", "nothing is set"}
	}
	if len(text) == 0 {
		text = []byte("<VersioningConfiguration/>")
	}
	_, err = w.Write(text)
	return err
}

// setting returns the document that MinIO would return for a bucket setting. If the bucket's
// settings are unreadable, versioning and Object Lock are reported as enabled, so that all versions
// and locks are copied. That needs s.Partial, because the target cannot turn them off again.
func (s *Store) setting(bucket string, asked func(string) bool) ([]byte, error) {
	b, err := s.Bucket(bucket)
	switch {
	case err != nil && !s.Partial:
		return nil, fmt.Errorf("%w; a partial copy gives the bucket versioning and Object Lock", err)
	case asked("versioning") && err != nil:
		return []byte("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"), nil //nolint:nilerr // the other settings tell it
	case asked("object-lock") && err != nil:
		return []byte("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"), nil //nolint:nilerr // as above
	case asked("versioning"):
		return b.Versioning, nil
	case asked("object-lock"):
		return b.Lock, nil
	case asked("tagging"):
		return b.Tags, err
	case asked("policy"):
		return b.Policy, err
	case asked("lifecycle"):
		return b.Lifecycle, err
	case asked("notification"):
		return b.Notifications, err
	case asked("encryption"):
		return b.Encryption, err
	case asked("replication"):
		return b.Replication, err
	}
	return nil, nil // MinIO has no other settings
}
