// Package replication defines the rows that bucket replication stores for each target: the pending
// changes, the refusals (versions that could not be replicated), and the progress. Gateways perform
// the replication. docs/adr/0043 explains the design, and docs/format/replication.md describes the
// stored format.
package replication

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// Kind is the type of a change to an object version.
type Kind string

// The kinds of changes.
const (
	Made    Kind = "made"
	Altered Kind = "altered" // tags, retention or legal hold
	Removed Kind = "removed"
	Expired Kind = "expired" // removed by a lifecycle rule, which leaves the target's copy alone
)

// PlaintextAdvice tells an operator what to do about a target that does not encrypt objects.
const PlaintextAdvice = "enable encryption there, or allow plaintext copies with hangar replicate add --accept-plaintext"

// Change is a change of one object version that has not been replicated to a target yet. This is a
// stored format: fields may only be added.
type Change struct {
	Kind Kind      `json:"kind"`
	Time time.Time `json:"time"`
	// Version is the S3 version id, which is "null" in an unversioned bucket.
	Version string `json:"version"`
	Marker  bool   `json:"marker,omitempty"`
	Size    int64  `json:"size,omitempty"`
	// Modified is the version's modification time, which distinguishes successive null versions of an
	// object. Older builds set Modified only for removals.
	Modified time.Time `json:"modified,omitzero"`
	// Replica means that the change was replicated from another store.
	Replica bool `json:"replica,omitempty"`
	// Origin is the bucket from which the change was replicated. Origin is empty if that bucket is
	// unknown.
	Origin Identity `json:"origin,omitempty"`
	// ARN is the destination of the rule by which a MinIO has sent the change. Origin is Foreign then.
	ARN string `json:"arn,omitempty"`
	// Ahead marks a change that was not replicated because the target has newer data. If Ahead is set
	// and Kind is Made, the field Version holds the version id at the target, or is empty for the
	// target's current object.
	Ahead bool `json:"ahead,omitempty"`
	// AtTarget marks an erasure that the target has reported, of a version that this bucket keeps.
	AtTarget bool `json:"atTarget,omitempty"`
	// Reason explains why the version was not replicated. Reason is set only for changes in
	// Route.Refused.
	Reason string `json:"reason,omitempty"`
}

// Bytes returns the number of content bytes that must be sent to replicate the change.
func (c *Change) Bytes() int64 {
	if c.Kind != Made {
		return 0
	}
	return c.Size
}

// Erases reports whether the change has permanently deleted a version.
func (c *Change) Erases() bool { return c.Kind == Removed || c.Kind == Expired }

// Teller adds outbox records for replication targets to the write of an object. The zero Teller
// adds no records. It is not safe for concurrent use.
type Teller struct {
	// Expires means that a lifecycle rule makes the write. The targets keep the versions that it removes,
	// and only the targets whose ids are in Peers get a change of the kind Expired.
	Expires bool
	Peers   []string

	at     versions.Location
	now    func() time.Time
	origin Identity
	// targetIDs lists all replication targets of the object. The field `readers` lists the outbox
	// reader names of the targets that have room in their outbox, and `full` those of the others.
	targetIDs, readers, full []string

	// These fields describe the latest attempt at the write: either a change to the object's
	// versions, or a value that replaces the whole row.
	change *versions.Change
	value  *metaapi.Value
}

// Tell returns a Teller for an object, given the ids of its replication targets. If m is nil, no
// outbox counts as full. origin is the bucket from which the write is replicated, if any.
func Tell(ctx context.Context, origin Identity, m *outbox.Meter, targets []string, at versions.Location, now func() time.Time) Teller {
	t := Teller{at: at, now: now, targetIDs: targets}
	if len(targets) > 0 {
		t.origin = origin
	}
	for _, id := range targets {
		reader := waitingReader(id)
		if m.Full(ctx, at.Bucket, reader) {
			t.full = append(t.full, reader)
		} else {
			t.readers = append(t.readers, reader)
		}
	}
	return t
}

// Notes returns the outbox records for the metaapi.Scope of the write: the given ones, which may be
// nil, and those for the replication targets.
func (t *Teller) Notes(others metaapi.Notes) metaapi.Notes {
	if len(t.readers)+len(t.full) == 0 {
		return others
	}
	return func(now *metaapi.Value) []register.Note {
		if others == nil {
			return t.notes()
		}
		return append(others(now), t.notes()...)
	}
}

// Replaces records that the write replaces the object's whole row with the given value. A nil value
// deletes the row.
func (t *Teller) Replaces(value *metaapi.Value) { t.change, t.value = nil, value }

// Deciding wraps the callback for versions.Store.Update, and records the change that the callback
// makes.
func (t *Teller) Deciding(decide func(*versions.Change) error) func(*versions.Change) error {
	return func(c *versions.Change) error {
		t.change = c
		return decide(c)
	}
}

// Late queues the change for the targets that were added while the write was in progress. The
// caller passes the current list of targets, and the register.Tag under which the write was
// committed. Errors: Indeterminate.
func (t *Teller) Late(ctx context.Context, rows metaapi.Rows, targets []string, tag register.Tag) error {
	late := *t
	late.readers, late.full = nil, nil
	for _, id := range targets {
		if !slices.Contains(t.targetIDs, id) {
			late.readers = append(late.readers, waitingReader(id))
		}
	}

	rows = metaapi.Scope{Admission: metaapi.Internal}.Bind(rows) // the object write has already passed the permission check
	for _, n := range late.notes() {
		key, value := metaapi.NoteRow(record.ObjectKey(t.at.Bucket, t.at.Key), tag, n)
		if _, err := rows.Put(ctx, key, value); err != nil {
			return fault.New(fault.Indeterminate, "the object was written, but not queued for replication: %v", err)
		}
	}
	return nil
}

func (t *Teller) notes() (all []register.Note) {
	if len(t.readers)+len(t.full) == 0 {
		return nil
	}
	for i, c := range t.changes() {
		c.Time = t.now().UTC()
		readers := t.readers
		if c.Erases() { // the comparison that follows an overflow finds every other kind of change
			readers = slices.Concat(readers, t.full)
		}
		for _, reader := range readers {
			if c.Kind == Expired && !slices.ContainsFunc(t.Peers, func(id string) bool { return waitingReader(id) == reader }) {
				continue
			}
			if note, err := outbox.Leave(reader, i, &c); err == nil { // encoding strings and numbers cannot fail
				all = append(all, note)
			}
		}
	}
	return all
}

func (t *Teller) changes() (all []Change) {
	c := t.change
	switch {
	case c == nil && t.value == nil:
		return []Change{{Kind: Removed, Version: record.NullVersion}}
	case c == nil:
		head, _ := record.DecodeObjectHead(t.value.Head) // cannot fail: the writer has just encoded it
		return []Change{{Kind: Made, Version: record.NullVersion, Size: t.value.Bytes, Modified: head.Modified}}
	}

	add := func(kind Kind, h *record.ObjectHead) {
		change := Change{Kind: kind, Version: h.Name().String(), Marker: h.Marker, Size: h.Size, Replica: c.Replicated()}
		if change.Version == record.NullVersion {
			change.Modified = h.Modified
		}
		if change.Replica {
			change.Origin = t.origin
		}
		if strings.HasPrefix(string(change.Origin), minioPrefix) {
			change.Origin, change.ARN = Foreign, string(t.origin)
		}
		all = append(all, change)
	}

	removal, gone := Removed, c.Removed()
	if t.Expires {
		removal = Expired
	}
	for i := range gone {
		add(removal, &gone[i])
	}
	if made, _ := c.New(); made != nil {
		add(Made, made)
	}
	if altered := c.Altered(); altered != nil {
		add(Altered, altered)
	}
	return all
}

// Route gives access to the rows of one replication target of a bucket. It is safe for concurrent
// use.
type Route struct {
	Rows   metaapi.Rows
	Bucket object.BucketID
	// Target is the id of the target.
	Target string
}

func waitingReader(target string) string { return "replica:" + target }
func refusedReader(target string) string { return "refused:" + target }

// Waiting returns the outbox of the changes that have not been replicated to the target yet.
func (r Route) Waiting() *outbox.Queue {
	return &outbox.Queue{Rows: r.Rows, Bucket: r.Bucket, Reader: waitingReader(r.Target)}
}

// Refused returns the outbox of the changes that could not be replicated. Each of these changes has
// a Reason.
func (r Route) Refused() *outbox.Queue {
	return &outbox.Queue{Rows: r.Rows, Bucket: r.Bucket, Reader: refusedReader(r.Target)}
}

// Settle ensures that the write that created an outbox entry has either been committed or can never
// be committed. An outbox entry becomes visible as soon as one replica accepts the write. Without
// Settle, a consumer could read the old object from the other replicas and delete the outbox entry,
// and the write would never be replicated.
func (r Route) Settle(ctx context.Context, note *outbox.Entry) error {
	key := record.ObjectKey(r.Bucket, note.Key)
	row, err := r.Rows.Get(ctx, key)
	if written := metaapi.NoteKey(key, row.Tag, register.Note{}).Sub; err != nil || written >= note.Sub[:min(len(note.Sub), len(written))] {
		return err
	}
	_, err = r.Rows.Update(ctx, key, func(now metaapi.Row) (*metaapi.Value, error) { return now.Value, nil })
	return err
}

// NewID returns a random id for a new target. The id is chosen so that the target's outboxes for
// pending and for failed changes share no table with each other, or with the outboxes of the given
// other targets.
func NewID(others []string) string {
	taken := map[metaapi.Table]bool{}
	for _, id := range others {
		taken[metaapi.OutboxOf(waitingReader(id))], taken[metaapi.OutboxOf(refusedReader(id))] = true, true
	}
	for {
		var random [8]byte
		_, _ = rand.Read(random[:]) // never fails
		id := hex.EncodeToString(random[:])
		if a, b := metaapi.OutboxOf(waitingReader(id)), metaapi.OutboxOf(refusedReader(id)); a != b && !taken[a] && !taken[b] {
			return id
		}
	}
}
