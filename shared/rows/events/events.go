// Package events produces bucket event notifications. It derives events from object writes, selects
// the targets by the bucket's notification rules, and encodes messages in the formats of Amazon S3
// and MinIO.
package events

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// The supported event types, under their S3 names.
const (
	Put             = "s3:ObjectCreated:Put"
	Post            = "s3:ObjectCreated:Post"
	Copy            = "s3:ObjectCreated:Copy"
	Complete        = "s3:ObjectCreated:CompleteMultipartUpload"
	TaggingPut      = "s3:ObjectTagging:Put"
	TaggingDelete   = "s3:ObjectTagging:Delete"
	ACLPut          = "s3:ObjectAcl:Put"
	removed         = "s3:ObjectRemoved:"
	expired         = "s3:LifecycleExpiration:"
	deletion        = "Delete"
	markerIsCreated = "DeleteMarkerCreated"
)

// Occasion describes the cause of a change and the client that requested it.
type Occasion struct {
	// Event is the event type for a change that is not a deletion or an expiration. If Event is
	// empty, a new object is reported as Put, and other changes apart from deletions and expirations
	// are not reported.
	Event string
	// Expired means that a lifecycle rule is deleting the object.
	Expired bool
	// Restored means that delete markers are being removed to restore the object.
	Restored bool
	// Key is the client's access key, Address is the client's IP address, and Request is the request
	// id. All three fields are empty for Hangar's background work.
	Key, Address, Request string
	// User, Agent and Endpoint mirror the fields of MinIODetails.
	User, Agent, Endpoint string
}

// Change is a pending event, as it is stored in the outbox until delivery. This is a stored format:
// fields may only be added.
type Change struct {
	Event string    `json:"event"`
	Time  time.Time `json:"time"`
	// Rule is the id of the notification rule that matched, and Form is the target's message format
	// (see setting.ParseTarget). In the outbox that all targets share, the rule id and the format are
	// stored in outbox.Reader.Terms instead.
	Rule string `json:"rule,omitempty"`
	Form string `json:"form,omitempty"`

	VersionID   string            `json:"versionId,omitempty"`
	Size        int64             `json:"size,omitempty"`
	ETag        string            `json:"etag,omitempty"`
	ContentType string            `json:"contentType,omitempty"`
	Metadata    map[string]string `json:"metadata,omitempty"`
	// Masked replaces ETag for an object that is encrypted at rest.
	Masked *MaskedETag `json:"masked,omitempty"`

	Key     string `json:"by,omitempty"`
	Address string `json:"from,omitempty"`
	Request string `json:"request,omitempty"`

	// MinIO is nil unless a target uses MinIO's message format.
	MinIO *MinIODetails `json:"minio,omitempty"`
	// Whole is set only in changes for watching clients (mc watch). Whole holds the complete event,
	// while the enclosing Change is limited to the information in an object listing.
	Whole *Change `json:"whole,omitempty"`
}

// Teller derives the events of a write to one object, and turns the events into outbox records
// (notes) for the subscribed targets. It is not safe for concurrent use.
type Teller struct {
	// subscriptions holds the rules that match the object key, except for targets with a full outbox.
	subscriptions []subscription
	key           string
	now           func() time.Time
	on            *Occasion
	// common means that each event is stored only once, in the outbox that all targets share.
	common bool
	// minio means that at least one target uses MinIO's message format.
	minio bool
	// changes holds the events of the latest attempt at the write.
	changes []Change
}

// subscription is a notification rule, together with the message format of the rule's target and
// the name under which that target reads the outbox.
type subscription struct {
	rule         *setting.Notification
	reader, form string
}

// Tell returns a Teller for an object, or nil if no notification rule matches the key or all
// matching targets have a full outbox. If m is nil, no outbox counts as full. The occasion may be nil.
func Tell(ctx context.Context, on *Occasion, m *outbox.Meter, rules setting.Notifications, at versions.Location, now func() time.Time) *Teller {
	var subscriptions []subscription
	for i := range rules {
		if !rules[i].About(at.Key) {
			continue
		}
		t, form, err := setting.ParseTarget(rules[i].ARN)
		if reader := t.String(); err == nil && !m.Full(ctx, at.Bucket, reader) {
			subscriptions = append(slices.Grow(subscriptions, len(rules)-i), subscription{&rules[i], reader, form})
		}
	}

	if len(subscriptions) == 0 {
		return nil
	}
	return &Teller{
		subscriptions: subscriptions, key: at.Key, now: now, on: cmp.Or(on, &Occasion{}), common: Several(rules) && m.HasCommon(ctx, at.Bucket),
		minio: slices.ContainsFunc(subscriptions, func(h subscription) bool { return h.form == setting.MinIO }),
	}
}

// Several reports whether the rules name more than one target. With several targets, gateways store
// events in the outbox that all targets share.
func Several(rules setting.Notifications) bool {
	return slices.ContainsFunc(rules, func(n setting.Notification) bool { return n.ARN != rules[0].ARN })
}

// Watch returns a Teller that only collects events for Teller.Seen, and writes nothing to an
// outbox. The occasion may be nil.
func Watch(on *Occasion, at versions.Location, now func() time.Time) *Teller {
	return &Teller{key: at.Key, now: now, on: cmp.Or(on, &Occasion{}), minio: true}
}

// Seen returns the events of a committed write, for Place.TellWatcher. The argument is the
// register.Tag under which the write was committed.
func (t *Teller) Seen(tag register.Tag) (all []outbox.Entry, err error) {
	for i, c := range t.changes {
		if c.Event == "" {
			continue
		}

		c.Rule, c.Form = setting.MinIOConfigurationID, setting.MinIO
		c = Change{Event: c.Event, Time: c.Time, Rule: c.Rule, Form: c.Form, Size: c.Size, ETag: c.ETag, Masked: c.Masked, Whole: new(c)}
		text, err := json.Marshal(&c)
		if err != nil {
			return nil, fault.Wrap(fault.Internal, err, "encode a change")
		}

		n, err := outbox.Leave("", i, &c)
		if err != nil {
			return nil, err
		}
		all = append(all, outbox.Entry{Key: t.key, Sub: metaapi.NoteKey(metaapi.RowKey{}, tag, n).Sub, Change: text})
	}
	return all, nil
}

// Notes returns the outbox records for the metaapi.Scope of the write, or nil if t is nil.
func (t *Teller) Notes() metaapi.Notes {
	if t == nil {
		return nil
	}
	return func(*metaapi.Value) []register.Note { return t.notes() }
}

// Replaces records the event of a write that unconditionally replaces the object's row with the
// given value. A nil value is a deletion.
func (t *Teller) Replaces(value *metaapi.Value) error {
	if t == nil {
		return nil
	}
	if value == nil {
		t.changes = []Change{t.change(t.deletionEvent(deletion))}
		return nil
	}
	o, err := record.DecodeLatest(value)
	if err == nil {
		err = t.recordCreation(&o.ObjectHead, o.Content)
	}
	return err
}

// Deciding wraps the callback for versions.Store.Update, and records the events of the change that
// the callback makes.
func (t *Teller) Deciding(decide func(*versions.Change) error) func(*versions.Change) error {
	if t == nil {
		return decide
	}
	return func(c *versions.Change) error {
		if err := decide(c); err != nil {
			return err
		}

		latest := c.Latest()
		made, content := c.New()
		switch gone := c.Removed(); {
		case t.on.Restored && latest != nil:
			return t.recordCreation(latest, c.Content())
		case c.Made() && !made.Marker:
			return t.recordCreation(made, content)
		case c.Made() || len(gone) > 0:
			t.changes = nil
			for i := range gone {
				if !c.Made() || gone[i].Name() != made.Name() { // skip a version that the new delete marker overwrote
					t.changes = append(t.changes, t.change(t.deletionEvent(deletion)).withVersionID(&gone[i]))
				}
			}
			if c.Made() {
				t.changes = append(t.changes, t.change(t.deletionEvent(markerIsCreated)).withVersionID(made))
			}
		default:
			t.changes = []Change{t.change(t.on.Event)}
			if h := cmp.Or(c.Altered(), latest); h != nil {
				t.changes[0] = t.changes[0].withVersionID(h).withSizeAndETag(h)
				if t.minio && latest != nil && h.Version == latest.Version && !h.Marker {
					return t.changes[0].addMetadata(h, c.Content())
				}
			}
		}
		return nil
	}
}

// deletionEvent returns the event type of a deletion or, if a lifecycle rule caused it, of an
// expiration.
func (t *Teller) deletionEvent(how string) string {
	if t.on.Expired {
		return expired + how
	}
	return removed + how
}

func (t *Teller) change(event string) Change {
	c := Change{Event: event, Time: t.now().UTC(), Key: t.on.Key, Address: t.on.Address, Request: t.on.Request}
	if t.minio {
		c.MinIO = t.on.minioDetails()
	}
	return c
}

// withVersionID copies the object's version id into the event, if the version has one.
func (c Change) withVersionID(h *record.ObjectHead) Change {
	if h.Named {
		c.VersionID = h.Name().String()
	}
	return c
}

func (t *Teller) recordCreation(h *record.ObjectHead, content []byte) error {
	event := cmp.Or(t.on.Event, Put)
	t.changes = []Change{t.change(event).withVersionID(h).withSizeAndETag(h)}
	return t.changes[0].addMetadata(h, content)
}

// addMetadata copies the object's metadata into the event. The parameter `content` is nil if the
// object's content has not been read.
func (c *Change) addMetadata(h *record.ObjectHead, content []byte) error {
	if content == nil {
		return nil
	}
	body, err := record.DecodeObjectBody(*h, content)
	if err != nil {
		return err
	}
	c.ContentType, c.Metadata = body.Metadata.ContentType, body.Metadata.User
	if c.MinIO != nil {
		c.MinIO.Headers = standardHeaders(&body.Metadata)
	}
	return nil
}

// Leave stores events in the outboxes after the fact, for a write that was committed under the
// given register.Tag without its events. Each target gets a separate outbox record, because a
// record in the shared outbox could overwrite a record that is being distributed, and then be
// deleted undelivered. Errors: Indeterminate.
func (t *Teller) Leave(ctx context.Context, rows metaapi.Rows, key metaapi.RowKey, tag register.Tag) error {
	if t == nil {
		return nil
	}
	rows = metaapi.Scope{Admission: metaapi.Internal}.Bind(rows) // the object write has already passed the permission check
	t.common = false
	for _, n := range t.notes() {
		at, value := metaapi.NoteRow(key, tag, n)
		if _, err := rows.Put(ctx, at, value); err != nil {
			return fault.New(fault.Indeterminate, "the object was written, but its event notification was not stored: %v", err)
		}
	}
	return nil
}

// notes returns the outbox records for the write: one per change if the shared outbox is used, or
// else one per change and subscribed target. Encoding cannot fail, because a Change contains only
// strings and numbers.
func (t *Teller) notes() (all []register.Note) {
	for i, c := range t.changes {
		readers := make([]outbox.Reader, 0, len(t.subscriptions))
		for _, h := range t.subscriptions {
			listed := slices.ContainsFunc(readers, func(r outbox.Reader) bool { return r.Name == h.reader })
			if listed || !h.rule.Tells(c.Event, t.key) {
				continue
			}

			rule := h.rule.ConfigurationID()
			readers = append(readers, outbox.Reader{Name: h.reader, Terms: terms(rule, h.form)})
			if t.common {
				continue
			}

			c.Rule, c.Form = rule, ""
			if h.form == setting.MinIO {
				c.Form = h.form
			}
			if note, err := outbox.Leave(h.reader, i, &c); err == nil {
				all = append(all, note)
			}
		}

		if !t.common || len(readers) == 0 {
			continue
		}
		if text, err := json.Marshal(&c); err == nil {
			all = append(all, outbox.LeaveCommon(readers, i, text))
		}
	}
	return all
}

// Queue returns the outbox that holds a target's pending events for a bucket.
func Queue(rows metaapi.Rows, b object.BucketID, t setting.Target) *outbox.Queue {
	return &outbox.Queue{Rows: rows, Bucket: b, Reader: t.String(), Common: true}
}
