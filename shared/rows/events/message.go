package events

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"net/textproto"
	"net/url"
	"strings"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/outbox"
)

// Place holds the bucket and cluster details that event messages contain.
type Place struct {
	// Bucket is the bucket's name, and Owner is the id of the cluster.
	Bucket, Owner, Region string
	// Keys decrypts the ETags of encrypted objects. If Keys is nil, the ETags of encrypted objects
	// are omitted.
	Keys Keys
	// Watched means that messages go to a watching client (mc watch). MinIO does not URL-encode
	// object keys for such clients.
	Watched bool
}

// Message is the JSON body that a target receives. The field Records has the same format as in
// Amazon S3, and the other fields are MinIO's additions.
type Message struct {
	EventName string
	Key       string
	Records   []Record
}

// Record is one event.
type Record struct {
	EventVersion      string            `json:"eventVersion"`
	EventSource       string            `json:"eventSource"`
	Region            string            `json:"awsRegion"`
	Time              string            `json:"eventTime"`
	Name              string            `json:"eventName"`
	User              identity          `json:"userIdentity"`
	RequestParameters map[string]string `json:"requestParameters"`
	ResponseElements  map[string]string `json:"responseElements"`
	Source            *source           `json:"source,omitempty"`
	S3                s3Entity          `json:"s3"`
}

type identity struct {
	Principal string `json:"principalId"`
}

type s3Entity struct {
	SchemaVersion string       `json:"s3SchemaVersion"`
	Configuration string       `json:"configurationId"`
	Bucket        bucketEntity `json:"bucket"`
	Object        objectRecord `json:"object"`
}

type bucketEntity struct {
	Name  string   `json:"name"`
	Owner identity `json:"ownerIdentity"`
	ARN   string   `json:"arn"`
}

type objectRecord struct {
	Key         string            `json:"key"`
	Size        *int64            `json:"size,omitempty"`
	ETag        string            `json:"eTag,omitempty"`
	ContentType string            `json:"contentType,omitempty"`
	Metadata    map[string]string `json:"userMetadata,omitempty"`
	VersionID   string            `json:"versionId,omitempty"`
	// Sequencer orders the events of one object by string comparison. Sequencer must remain the last
	// field in the JSON of a Record, because Drafts appends it to a cached encoding.
	Sequencer string `json:"sequencer"`
}

// userMetadata returns an object's user metadata, keyed by the X-Amz-Meta- header names.
func userMetadata(m map[string]string) map[string]string {
	named := make(map[string]string, len(m))
	for name, value := range m {
		named["X-Amz-Meta-"+textproto.CanonicalMIMEHeaderKey(name)] = value
	}
	return named
}

// timeFormat has millisecond precision, as in the events of Amazon S3 and MinIO.
const timeFormat = "2006-01-02T15:04:05.000Z"

// service is the principal and the source address that Amazon's event records give for changes that
// no client requested. Event parsers accept no other text in place of an IP address.
const service = "s3.amazonaws.com"

func sourceAddress(text string) string {
	address, err := netip.ParseAddr(text)
	if err != nil {
		return service
	}
	return address.WithZone("").String()
}

// NameOf returns the event type of an outbox entry.
func NameOf(e *outbox.Entry) (string, error) {
	var c Change
	err := json.Unmarshal(e.Change, &c)
	return c.Event, fault.Wrap(fault.Corrupt, err, "a change of %q", e.Key)
}

// Tell encodes the message for one outbox entry.
func (p *Place) Tell(e *outbox.Entry) ([]byte, error) {
	return new(Drafts).Message(p, []outbox.Entry{*e})
}

// TellWatcher is like Tell, but for an entry from Teller.Seen. Unless the parameter `whole` is
// true, the message is limited to the information in an object listing.
func (p *Place) TellWatcher(e *outbox.Entry, whole bool) ([]byte, error) {
	var c struct{ Whole json.RawMessage }
	if whole && json.Unmarshal(e.Change, &c) == nil && c.Whole != nil {
		e = &outbox.Entry{Key: e.Key, Sub: e.Sub, Change: c.Whole}
	}
	return p.Tell(e)
}

// record builds the Record for a change of an object. It leaves Configuration and Sequencer empty,
// for Drafts.Message to fill in.
func (p *Place) record(key string, c *Change) *Record {
	r := &Record{
		EventVersion: "2.1", EventSource: "aws:s3", Region: p.Region, Time: c.Time.UTC().Format(timeFormat),
		Name: strings.TrimPrefix(c.Event, "s3:"), User: identity{cmp.Or(c.Key, service)},
		RequestParameters: map[string]string{"sourceIPAddress": sourceAddress(c.Address)},
		ResponseElements:  map[string]string{"x-amz-request-id": c.Request, "x-amz-id-2": ""},
		S3: s3Entity{
			SchemaVersion: "1.0", Bucket: bucketEntity{p.Bucket, identity{p.Owner}, "arn:aws:s3:::" + p.Bucket},
			Object: objectRecord{
				Key: strings.ReplaceAll(url.QueryEscape(key), "%2F", "/"), ETag: c.etag(p.Keys), ContentType: c.ContentType,
				Metadata: userMetadata(c.Metadata), VersionID: c.VersionID,
			},
		},
	}

	if !strings.HasPrefix(c.Event, removed) && !strings.HasPrefix(c.Event, expired) {
		r.S3.Object.Size = &c.Size
	}
	if c.Form == setting.MinIO {
		p.toMinIO(r, key, c)
	}
	return r
}
