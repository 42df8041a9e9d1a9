package versions_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// counted wraps Rows to count batch calls, and the object rows that they access.
type counted struct {
	*metatest.Rows
	objects, calls int
}

func (c *counted) GetMany(ctx context.Context, keys []metaapi.RowKey) []metaapi.Got {
	c.calls++
	for _, k := range keys {
		if k.Table == metaapi.Objects {
			c.objects++
		}
	}
	return c.Rows.GetMany(ctx, keys)
}

func (c *counted) UpdateMany(ctx context.Context, changes []metaapi.Change) []metaapi.Changed {
	c.calls++
	for _, k := range changes {
		if k.Key.Table == metaapi.Objects {
			c.objects++
		}
	}
	return c.Rows.UpdateMany(ctx, changes)
}

// inParts stores the row of a multipart object, and returns the row with the block owners
// (manifests) of the object's parts.
func inParts(t testing.TB, rows metaapi.Rows, parts int) (*metaapi.Value, []blockapi.Owner) {
	bucket, version := object.BucketID{1}, object.NewVersionID()
	head := record.ObjectHead{Version: version, Modified: time.Now(), Parts: parts, Blocks: true, Manifests: true}
	body := record.ObjectBody{Kind: record.InParts}
	owners := make([]blockapi.Owner, 0, parts+2)
	for n := 1; n <= parts; n++ {
		m := record.Manifest{ID: object.NewManifestID(), Size: 1, BlockBytes: 1 << 20, PageBlocks: 100}
		head.Size++
		body.Parts = append(body.Parts, record.PartRef{Number: n, Manifest: m})
		owners = append(owners, blockapi.Owner{Bucket: bucket, Key: "k", Version: version, Manifest: m.ID, Part: int32(n)})
	}

	value := &metaapi.Value{Head: head.Append(nil), Body: body.Append(nil, head.Checksum)}
	if _, err := rows.Put(t.Context(), record.ObjectKey(bucket, "k"), value); err != nil {
		t.Fatal(err)
	}
	return value, owners
}

// TestPartsAreVerifiedTogether checks that verifying all parts of an object reads the object's row
// once, and rewrites the row once before any part is declared unreferenced.
func TestPartsAreVerifiedTogether(t *testing.T) {
	const parts = 2000
	rows := &counted{Rows: metatest.NewRows()}
	value, owners := inParts(t, rows.Rows, parts)
	v := versions.NewVerifier(rows, time.Now)
	for i, j := range v.VerifyMany(t.Context(), owners) {
		if j.Err != nil || j.Verdict != blockapi.Alive {
			t.Fatalf("part %d: %+v", i+1, j)
		}
	}
	if rows.objects != 1 || rows.calls > 4 {
		t.Errorf("%d looks at the object, %d calls", rows.objects, rows.calls)
	}
	replaced, gone := owners[7], owners[8]
	replaced.Manifest, gone.Key = object.NewManifestID(), "other"
	rows.objects, rows.calls = 0, 0
	judged := v.VerifyMany(t.Context(), append(owners, replaced, gone))
	for i, j := range judged {
		want := blockapi.Alive
		if i >= parts {
			want = blockapi.Dead
		}
		if j.Err != nil || j.Verdict != want {
			t.Fatalf("owner %d: %+v", i, j)
		}
	}
	if rows.objects != 4 || rows.calls > 8 {
		t.Errorf("%d looks at the objects, %d calls", rows.objects, rows.calls)
	}

	head, err := record.DecodeObjectHead(value.Head)
	if err != nil {
		t.Fatal(err)
	}
	summary, err := record.DecodeObjectSummary(head, value.Body)
	if err != nil || summary.Parts != nil {
		t.Errorf("summary %+v, %v", summary, err)
	}
	if n := testing.AllocsPerRun(10, func() { _, _ = record.DecodeObjectSummary(head, value.Body) }); n > 10 {
		t.Errorf("a summary of %d parts takes %v allocations", parts, n)
	}
}

// BenchmarkParts measures two costs of an in-memory multipart object: decoding its row for a HEAD
// request, and verifying that all its parts are still referenced, in batches of the size that block
// nodes use.
func BenchmarkParts(b *testing.B) {
	const page = 512
	for _, parts := range []int{1, 100, 1000, 10_000} {
		rows := metatest.NewRows()
		value, owners := inParts(b, rows, parts)
		b.Run(fmt.Sprint("head/", parts), func(b *testing.B) {
			for b.Loop() {
				o, err := record.DecodeObject(value)
				if err != nil {
					b.Fatal(err)
				}
				if _, err := o.Summary(); err != nil {
					b.Fatal(err)
				}
			}
		})

		b.Run(fmt.Sprint("owners/", parts), func(b *testing.B) {
			v := versions.NewVerifier(rows, time.Now)
			for b.Loop() {
				for some := range slices.Chunk(owners, page) {
					if j := v.VerifyMany(b.Context(), some); j[0].Verdict != blockapi.Alive {
						b.Fatal(j[0])
					}
				}
			}
		})
	}
}
