// Package audit implements the audit logs, which are stored in metadata rows. One log records
// changes to the cluster, and the other records client requests. docs/adr/0044 explains the design,
// and docs/format/audit.md describes the stored format.
package audit

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// These are the values of Entry.Via: the interface through which a request arrived.
const (
	ViaAdminAPI = "admin"
	ViaConsole  = "console"
	ViaMinIO    = "mc"
	ViaS3       = "s3"
	ViaK2V      = "k2v"
	ViaWebsite  = "website"
	ViaSTS      = "sts"
)

// OperationLost is the operation name of a placeholder entry that counts the audit entries that
// could not be stored.
const OperationLost = "EntriesLost"

// Entry is the audit record of one request. Entry is a stored format, so fields may only be added.
// No field holds a secret.
type Entry struct {
	Time time.Time `json:"time"`
	// ID is the request id. A request with many objects has several entries with the same ID.
	ID        string `json:"id"`
	Via       string `json:"via,omitempty"`
	Operation string `json:"operation"`
	Actor

	// Bucket is the bucket name that the client used.
	Bucket   string   `json:"bucket,omitempty"`
	BucketID string   `json:"bucketId,omitempty"`
	Objects  []Object `json:"objects,omitempty"`
	// Source is the source of a copy, as BUCKET/KEY.
	Source string `json:"source,omitempty"`
	// Input holds the parameters and the body of an Admin API call. In the request record, it holds
	// a few parameters and headers.
	Input   any      `json:"input,omitempty"`
	Changes []Change `json:"changes,omitempty"`

	// Status is the HTTP status. Error is the error code or reason of a failed request.
	Status   int    `json:"status,omitempty"`
	Error    string `json:"error,omitempty"`
	BytesIn  int64  `json:"bytesIn,omitempty"`
	BytesOut int64  `json:"bytesOut,omitempty"`
	Millis   int64  `json:"millis,omitempty"`
	// Reason explains to operators why a request was denied.
	Reason string `json:"reason,omitempty"`
	// Lost is the number of missing entries, in an OperationLost entry.
	Lost int64 `json:"lost,omitempty"`

	// Only the request record has the following fields. Kinds are the reasons for recording the
	// request, such as KindSlow.
	Kinds []string `json:"kinds,omitempty"`
	// Message is the error message that the client got. Cause is the internal error of a server
	// error or an aborted response, and FailedNodes are the nodes behind it.
	Message     string   `json:"message,omitempty"`
	Cause       string   `json:"cause,omitempty"`
	FailedNodes []string `json:"failedNodes,omitempty"`
	// Gateway is the host name of the gateway.
	Gateway string  `json:"gateway,omitempty"`
	TraceID string  `json:"traceId,omitempty"`
	Timing  *Timing `json:"timing,omitempty"`
}

// Actor identifies the sender of a request.
type Actor struct {
	// Key is the access key id, and Token is the id of the admin token. Both fields are empty for an
	// unauthenticated request.
	Key   string `json:"key,omitempty"`
	Token string `json:"token,omitempty"`
	// Parent is the access key from which temporary credentials or a service account inherit their
	// permissions.
	Parent string `json:"parent,omitempty"`
	// Name is the name that the key or token had at the time of the request.
	Name string `json:"name,omitempty"`
	// Subject is the OpenID Connect user who obtained the temporary credentials.
	Subject string `json:"subject,omitempty"`
	// Person is the name that the provider gave that user. Unlike Subject, it need not be unique.
	Person string `json:"person,omitempty"`
	// Address is the client's address. Behind a trusted proxy, Address is the address that the proxy
	// forwarded.
	Address string `json:"address,omitempty"`
	Agent   string `json:"agent,omitempty"`
}

// Object identifies an object that a request referred to.
type Object struct {
	Key     string `json:"key"`
	Version string `json:"versionId,omitempty"`
	// Error is the reason why a batch request failed for this object.
	Error string `json:"error,omitempty"`
}

// Change is the value of a setting before and after a request. A nil value means that the setting
// was not set.
type Change struct {
	// Record names the control state record that has the setting, such as bucket.ID, key.ID or
	// layout.
	Record string `json:"record"`
	Field  string `json:"field"`
	Before any    `json:"before,omitempty"`
	After  any    `json:"after,omitempty"`
}

// Origin describes the client request for which a gateway asks an admin process to make a change.
type Origin struct {
	ID        string `json:"id,omitempty"`
	Operation string `json:"operation,omitempty"`
	// Signer is the access key that signed the request, if that key belongs to temporary credentials
	// or a service account.
	Signer  string `json:"signer,omitempty"`
	Address string `json:"address,omitempty"`
	Agent   string `json:"agent,omitempty"`
	// Subject and Person are the same as in Actor.
	Subject string `json:"subject,omitempty"`
	Person  string `json:"person,omitempty"`
}

type originKey struct{}

// From returns a context that carries the Origin of a request.
func From(ctx context.Context, o Origin) context.Context {
	o.Agent = Clip(o.Agent)
	return context.WithValue(ctx, originKey{}, o)
}

// OriginOf returns the Origin that was passed to From, or the zero Origin.
func OriginOf(ctx context.Context) Origin {
	o, _ := ctx.Value(originKey{}).(Origin)
	return o
}

const (
	// maxObjects is the maximum number of objects in one audit entry. A request with more objects
	// gets additional entries.
	maxObjects = 50
	// maxText bounds the length of each client-controlled string in an audit entry. The bound exceeds
	// the length of the longest object key.
	maxText = 1200
)

// Clip truncates a string to maxText bytes, and marks the cut with an ellipsis.
func Clip(text string) string {
	if len(text) <= maxText {
		return text
	}
	end := maxText
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + "…"
}

// Clipped returns the entry with its texts bounded, and with its own list of objects.
func (e Entry) Clipped() Entry {
	for _, text := range []*string{&e.Operation, &e.Key, &e.Name, &e.Agent, &e.Bucket, &e.Source, &e.Error, &e.Reason, &e.Subject, &e.Person, &e.Message, &e.Cause} {
		*text = Clip(*text)
	}
	e.Objects = slices.Clone(e.Objects)
	for i, o := range e.Objects {
		e.Objects[i] = Object{Clip(o.Key), Clip(o.Version), o.Error}
	}
	return e
}

// lines encodes an entry as one line of JSON, or as several lines if the entry has many objects.
func (e Entry) lines() (all [][]byte, err error) {
	e = e.Clipped()
	e.Time = e.Time.UTC()
	for rest := e.Objects; len(all) == 0 || len(rest) > 0; e.BytesIn, e.BytesOut = 0, 0 {
		e.Objects = rest[:min(len(rest), maxObjects)]
		rest = rest[len(e.Objects):]
		line, err := json.Marshal(&e)
		if err != nil {
			return nil, err
		}
		all = append(all, append(line, '\n'))
	}
	return all, nil
}

// Filter selects audit entries. The zero Filter selects all entries.
type Filter struct {
	// Since (inclusive) and Until (exclusive) bound the times of the selected entries.
	Since, Until time.Time
	// Who selects entries by access key, token id, key name, token name, subject, person or client address.
	Who string
	// Bucket is a bucket name and BucketID is that bucket's id; an entry must match the name or the
	// id. Bucket also matches the source bucket of a copy.
	Bucket, BucketID string
	// Prefix selects the entries in which at least one object key has this prefix.
	Prefix string
	// Operation is a case-insensitive prefix of the operation's name.
	Operation string
	// Failed selects requests that failed entirely, or for at least one object.
	Failed bool
	// ID is a request id, and Kind is one of an entry's Kinds.
	ID, Kind string
	// Status is an HTTP status such as 503, a class such as 5xx, or an error code.
	Status string
}

// hasStatus reports whether an entry or one of its objects matches Filter.Status.
func (e *Entry) hasStatus(want string) bool {
	status := strconv.Itoa(e.Status)
	return want == status || strings.EqualFold(want, status[:1]+"xx") || strings.EqualFold(want, e.Error) ||
		slices.ContainsFunc(e.Objects, func(o Object) bool { return strings.EqualFold(want, o.Error) })
}

// Selects reports whether an entry matches the filter. It also removes non-matching objects from
// the entry.
func (f *Filter) Selects(e *Entry) bool {
	switch {
	case e.Time.Before(f.Since), !f.Until.IsZero() && !e.Time.Before(f.Until):
		return false
	case e.Operation == OperationLost: // the lost entries might have matched
		return true
	case f.Who != "" && f.Who != e.Key && f.Who != e.Parent && f.Who != e.Token && f.Who != e.Name && f.Who != e.Subject && f.Who != e.Person && f.Who != e.Address,
		f.Bucket != "" && f.Bucket != e.Bucket && (f.BucketID == "" || f.BucketID != e.BucketID) && !strings.HasPrefix(e.Source, f.Bucket+"/"),
		f.ID != "" && f.ID != e.ID,
		f.Kind != "" && !slices.Contains(e.Kinds, f.Kind),
		f.Status != "" && !e.hasStatus(f.Status),
		!strings.HasPrefix(strings.ToLower(e.Operation), strings.ToLower(f.Operation)):
		return false
	}

	singly := f.Failed && e.Error == ""
	if f.Prefix == "" && !singly {
		return true
	}

	e.Objects = slices.DeleteFunc(e.Objects, func(o Object) bool {
		return !strings.HasPrefix(o.Key, f.Prefix) || singly && o.Error == ""
	})
	return len(e.Objects) > 0
}
