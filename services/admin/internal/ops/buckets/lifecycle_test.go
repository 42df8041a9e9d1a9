package buckets

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/runtime/work"
)

// bucketWith makes a bucket with rules.
func (b *bench) bucketWith(name string, rules ...setting.LifecycleRule) object.BucketID {
	b.t.Helper()
	made, _, err := b.Store.CreateBucket(b.t.Context(), control.NewBucket{Name: name})
	if err != nil {
		b.t.Fatal(err)
	}
	b.rule(made.ID, rules...)
	return made.ID
}

func (b *bench) rule(id object.BucketID, rules ...setting.LifecycleRule) {
	b.t.Helper()
	if _, _, err := b.Store.UpdateBucket(b.t.Context(), id, func(r *catalog.Bucket) error { r.Lifecycle = rules; return nil }); err != nil {
		b.t.Fatal(err)
	}
}

// upload begins an upload of one part.
func (b *bench) upload(id object.BucketID, key string, head record.UploadHead) {
	b.t.Helper()
	upload := object.NewVersionID()
	b.put(record.UploadKey(id, key, upload), &metaapi.Value{Head: head.Append(nil), Body: record.AppendUploadBody(nil, record.Metadata{}, record.Attributes{})})
	part := record.Manifest{ID: record.NewManifestID(upload, 1), Size: 5, BlockBytes: 1 << 20, PageBlocks: 100}
	b.put(record.PartKey(id, key, upload, 1), &metaapi.Value{Head: record.PartHead{Manifest: part, Modified: head.Started}.Append(nil)})
}

func (b *bench) put(at metaapi.RowKey, v *metaapi.Value) {
	b.t.Helper()
	if _, err := b.Rows.Put(b.t.Context(), at, v); err != nil {
		b.t.Fatal(err)
	}
}

// left lists the keys of the rows of a table.
func (b *bench) left(table metaapi.Table, id object.BucketID) (keys []string) {
	b.t.Helper()
	r := metaapi.Range{Table: table, Bucket: id, Limit: scanRows}
	for {
		page, err := b.Rows.Scan(b.t.Context(), r)
		if err != nil {
			b.t.Fatal(err)
		}
		for _, e := range page.Entries {
			keys = append(keys, e.Key)
			r.FromKey, r.FromSub, r.FromExcluded = e.Key, e.Sub, true
		}
		if !page.More {
			return keys
		}
	}
}

// runLifecycle does a run, and between two steps what it is told to.
func (b *bench) runLifecycle(between func()) (steps int, noted []error, last work.Step) {
	b.t.Helper()
	for {
		s, err := b.LifecycleStep(b.t.Context(), last.Cursor, func(err error) { noted = append(noted, err) })
		if err != nil {
			b.t.Fatal(err)
		}
		steps++
		if s.Done {
			return steps, noted, s
		}
		if last = s; between != nil {
			between()
		}
	}
}

func TestLifecycleAbortsOldUploads(t *testing.T) {
	b := newBench(t)
	b.Rows = metatest.NewRows()
	const many = 2*lifecycleRows + 50
	day := setting.LifecycleRule{ID: "r", Enabled: true, Filter: setting.Filter{Prefix: "tmp/"}, AbortUploadsAfterDays: 1}
	off := day
	off.Enabled = false
	ruled, disabled, free := b.bucketWith("ruled", day), b.bucketWith("disabled", off), b.bucketWith("free")
	old := record.UploadHead{Started: b.time.Add(-49 * time.Hour)}
	for i := range many {
		b.upload(ruled, fmt.Sprintf("tmp/%04d", i), old)
	}
	completing := old
	completing.CompletingUntil = b.time.Add(time.Minute)
	b.upload(ruled, "tmp/completing", completing)
	b.upload(ruled, "tmp/fresh", record.UploadHead{Started: b.time})
	b.upload(ruled, "kept/old", old)
	b.upload(disabled, "tmp/old", old)
	b.upload(free, "tmp/old", old)
	b.put(record.UploadKey(ruled, "tmp/0007a", object.NewVersionID()), &metaapi.Value{Head: []byte{0xFF}})

	steps, noted, _ := b.runLifecycle(nil)
	if steps != 3 || b.AbortedUploads() != many {
		t.Errorf("%d uploads aborted in %d steps", b.AbortedUploads(), steps)
	}
	if len(noted) != 1 || !fault.Is(noted[0], fault.Corrupt) {
		t.Errorf("noted: %v", noted)
	}
	if got := strings.Join(b.left(metaapi.Uploads, ruled), " "); got != "kept/old tmp/0007a tmp/completing tmp/fresh" {
		t.Errorf("left: %s", got)
	}
	if got := strings.Join(b.left(metaapi.Parts, ruled), " "); got != "kept/old tmp/completing tmp/fresh" {
		t.Errorf("parts left: %s", got)
	}
	if len(b.left(metaapi.Uploads, disabled)) != 1 || len(b.left(metaapi.Uploads, free)) != 1 {
		t.Error("uploads are aborted that no rule is about")
	}
	// The next run finds nothing more, until the day is over for the fresh one.
	if b.runLifecycle(nil); b.AbortedUploads() != many {
		t.Errorf("%d aborted by a second run", b.AbortedUploads()-many)
	}
	b.time = b.time.Add(48 * time.Hour)
	b.runLifecycle(nil)
	if got := strings.Join(b.left(metaapi.Uploads, ruled), " "); got != "kept/old tmp/0007a" {
		t.Errorf("left two days later: %s", got)
	}
}

// A rule that is taken away while a run is under way counts no more.
func TestLifecycleGoesByTheRulesOfTheMoment(t *testing.T) {
	b := newBench(t)
	b.Rows = metatest.NewRows()
	id := b.bucketWith("ruled", setting.LifecycleRule{ID: "r", Enabled: true, AbortUploadsAfterDays: 1})
	for i := range lifecycleRows + 1 {
		b.upload(id, fmt.Sprintf("%04d", i), record.UploadHead{Started: b.time.Add(-49 * time.Hour)})
	}
	steps, _, _ := b.runLifecycle(func() { b.rule(id) })
	if left := b.left(metaapi.Uploads, id); steps != 2 || len(left) != 1 {
		t.Errorf("%d steps, %d uploads left", steps, len(left))
	}
}

// company is a fleet of given nodes.
type company struct {
	ops.Fleet
	nodes []ops.Node
}

func (c company) Cached() fleet.Cached { return c.nodes }

func TestLifecycleIsTheWorkOfOneAdmin(t *testing.T) {
	b := newBench(t)
	b.Rows = metatest.NewRows()
	id := b.bucketWith("ruled", setting.LifecycleRule{ID: "r", Enabled: true, AbortUploadsAfterDays: 1})
	b.upload(id, "k", record.UploadHead{Started: b.time.Add(-49 * time.Hour)})
	high := object.NodeID{}
	for i := range high {
		high[i] = 0xFF
	}
	others := []ops.Node{{Node: nodeapi.Node{ID: object.NodeID{15: 1}, Service: ops.ServiceGateway}, Up: true}, {Node: nodeapi.Node{ID: high, Service: ops.ServiceAdmin}, Up: true}}
	b.Fleet = company{b.Fleet, append(others, ops.Node{Node: nodeapi.Node{ID: object.NodeID{15: 2}, Service: ops.ServiceAdmin}, Up: true})}
	if _, _, last := b.runLifecycle(nil); len(b.left(metaapi.Uploads, id)) != 1 || !strings.HasPrefix(last.Progress, "left to admin node 0000") {
		t.Errorf("beside an admin of a lower id: %+v", last)
	}
	b.Fleet = company{b.Fleet, append(others, ops.Node{Node: nodeapi.Node{ID: object.NodeID{15: 2}, Service: ops.ServiceAdmin}})}
	if _, _, last := b.runLifecycle(nil); len(b.left(metaapi.Uploads, id)) != 0 {
		t.Errorf("the one of the lowest id is down: %+v", last)
	}
}

func TestLifecycleWithoutRows(t *testing.T) {
	b := newBench(t)
	if _, err := b.LifecycleStep(t.Context(), nil, nil); !fault.Is(err, fault.Unavailable) {
		t.Error(err)
	}
}

func TestAbandonedUploadsExpireOrAreReported(t *testing.T) {
	const day = 24 * time.Hour
	b := newBench(t)
	b.Rows = metatest.NewRows()
	id := b.bucketWith("backups", setting.LifecycleRule{ID: "r", Enabled: true, Filter: setting.Filter{Prefix: "ruled"}, AbortUploadsAfterDays: 30})
	for key, ago := range map[string]struct{ started, lastPart time.Duration }{
		"abandoned": {2 * day, 2 * day}, "active": {2 * day, time.Hour}, "earlier": {9 * day, 9 * day}, "ruled": {2 * day, 2 * day},
	} {
		upload := object.NewVersionID()
		head := record.UploadHead{Started: b.time.Add(-ago.started)}
		part := record.PartHead{Modified: b.time.Add(-ago.lastPart), Blocks: true,
			Manifest: record.Manifest{ID: record.NewManifestID(upload, 1), Size: 2 << 30, BlockBytes: 1 << 20, PageBlocks: 100}}
		b.put(record.UploadKey(id, key, upload), &metaapi.Value{Head: head.Append(nil), Body: record.AppendUploadBody(nil, record.Metadata{}, record.Attributes{})})
		b.put(record.PartKey(id, key, upload, 1), &metaapi.Value{Head: part.Append(nil)})
	}

	for _, c := range []struct {
		expiry         UploadExpiry
		left, reported string
	}{
		{UploadExpiry{}, "abandoned active earlier ruled", "bucket backups has 2.0 GiB"},
		{UploadExpiry{After: day, Since: b.time.Add(-3 * day)}, "active earlier ruled", "bucket backups has 2.0 GiB"},
		{UploadExpiry{After: day}, "active ruled", ""},
	} {
		b.UploadExpiry = c.expiry
		b.runLifecycle(nil)

		left := strings.Join(b.left(metaapi.Uploads, id), " ")
		reported, _, _ := strings.Cut(strings.Join(b.AbandonedUploads(), ""), " in ")
		if left != c.left || reported != c.reported {
			t.Errorf("with %+v: left %q and reported %q, want %q and %q", c.expiry, left, reported, c.left, c.reported)
		}
	}
}

func TestLifecyclePassesManyBucketsInOneStepAndSendsHints(t *testing.T) {
	const buckets = 20
	b := newBench(t)
	b.Rows = metatest.NewRows()
	blocks := blocktest.NewStore()
	b.Blocks = blocks
	b.UploadExpiry.After = time.Hour
	for i := range buckets {
		b.upload(b.bucketWith(fmt.Sprint("bucket-", i)), "k", record.UploadHead{Started: b.time.Add(-49 * time.Hour)})
	}

	if steps, _, _ := b.runLifecycle(nil); steps != 1 || len(blocks.Released()) != buckets {
		t.Errorf("%d steps and %d deletion hints, want 1 and %d", steps, len(blocks.Released()), buckets)
	}
}
