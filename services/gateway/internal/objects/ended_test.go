package objects

import (
	"bytes"
	"crypto/md5"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/checksum"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

func sumOf(a ChecksumAlgorithm, data []byte) Checksum {
	h := checksum.Algorithm(a).New()
	h.Write(data)
	return Checksum{Algorithm: a, Value: h.Sum(nil)}
}

func sameSum(a, b Checksum) bool {
	return a.Algorithm == b.Algorithm && bytes.Equal(a.Value, b.Value) && a.Composite == b.Composite
}

// Some clients abort a multipart upload that is already complete, before they delete its object.
func TestAbortOfFinishedUpload(t *testing.T) {
	w := newWorld(t)
	aborted, completed := w.create(t, "k"), w.create(t, "k")
	part := w.part(t, "k", completed, 1, content0(30), "")
	if _, err := w.finishUpload("k", completed, part); err != nil {
		t.Fatal(err)
	}

	for range 2 {
		if err := w.AbortUpload(t.Context(), w.at("k"), aborted); err != nil {
			t.Errorf("abort: %v", err)
		}
		if err := w.AbortUpload(t.Context(), w.at("k"), completed); err != nil {
			t.Errorf("abort of a completed upload: %v", err)
		}
	}

	w.wants(t, "k", content0(30))
	clear(w.rows.gone) // tombstones are collected eventually
	if err := w.AbortUpload(t.Context(), w.at("k"), completed); err != nil {
		t.Errorf("abort of an upload that was completed long ago: %v", err)
	}
}

// Clients retry CompleteMultipartUpload after a timeout, while the first request is still running.
func TestConcurrentCompletions(t *testing.T) {
	w := newWorld(t)
	id := w.create(t, "k")
	parts := []CompletePart{w.part(t, "k", id, 1, content0(30), ""), w.part(t, "k", id, 2, content0(3), "")}
	const many = 5
	var infos [many]Info
	var wg sync.WaitGroup

	for i := range many {
		wg.Go(func() {
			var err error
			if infos[i], err = w.finishUpload("k", id, parts...); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	for _, info := range infos {
		if info.ETag != infos[0].ETag || !info.Modified.Equal(infos[0].Modified) || !sameSum(info.Checksum, infos[0].Checksum) {
			t.Errorf("%+v, and %+v", info, infos[0])
		}
	}
}

// An upload without a checksum algorithm reports a checksum only for the whole object.
func TestUploadWithoutAnAlgorithm(t *testing.T) {
	w := newWorld(t)
	source := w.put(t, "source", content0(70))
	id := w.create(t, "k")
	parts := []CompletePart{w.part(t, "k", id, 1, content0(30), ""), w.part(t, "k", id, 2, content0(20), SHA1)}
	copied, err := w.UploadPartCopy(t.Context(), PartCopyInput{Location: w.at("k"), Upload: id, Number: 3, Source: w.at("source")})
	if err != nil || copied.ETag != source.ETag || copied.Checksum.Algorithm != "" {
		t.Fatalf("got %+v, %v; want the source's ETag and no checksum", copied, err)
	}
	if parts[0].Checksum.Algorithm != "" || !sameSum(parts[1].Checksum, sumOf(SHA1, content0(20))) {
		t.Errorf("parts answered %+v", parts)
	}

	list, err := w.ListParts(t.Context(), ListPartsInput{Location: w.at("k"), Upload: id, Limit: 10})
	if err != nil || len(list.Parts) != 3 || list.Parts[1].Checksum.Algorithm != "" {
		t.Errorf("got %+v, %v; want 3 parts, the second without a checksum", list, err)
	}

	parts = append(parts, CompletePart{Number: 3, ETag: copied.ETag})
	wrong := slices.Clone(parts)
	wrong[1].Checksum = sumOf(SHA1, content0(21))
	if _, err := w.finishUpload("k", id, wrong...); !errors.Is(err, ErrInvalidPart) {
		t.Errorf("with a wrong checksum of a part: got %v, want %v", err, ErrInvalidPart)
	}

	whole := slices.Concat(content0(30), content0(20), content0(70))
	in := CompleteInput{Location: w.at("k"), Upload: id, Parts: parts, Size: -1, FullObject: new(bool)}
	if _, err := w.CompleteUpload(t.Context(), in); !fault.Is(err, fault.Invalid) {
		t.Errorf("with a type of checksum: %v", err)
	}

	info, err := w.finishUpload("k", id, parts...)
	if err != nil || !sameSum(info.Checksum, sumOf(CRC64NVME, whole)) {
		t.Errorf("got %+v, %v; want the CRC64NVME of the whole content", info.Checksum, err)
	}
}

// A gateway of an older release stores parts without the checksums from which the object's checksum
// is computed, so the object has no checksum.
func TestPartsOfAnOlderGateway(t *testing.T) {
	w := newWorld(t)
	id := w.create(t, "k")
	part := w.part(t, "k", id, 1, content0(30), "")
	key := record.PartKey(w.bucket, "k", id, 1)
	row, err := w.rows.Get(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}

	head, err := record.DecodePartHead(row.Value.Head)
	if err != nil {
		t.Fatal(err)
	}

	head.Checksum, head.Digest = record.NoChecksum, nil
	row.Value.Head = head.Append(nil)
	if _, err := w.rows.Put(t.Context(), key, row.Value); err != nil {
		t.Fatal(err)
	}

	info, err := w.finishUpload("k", id, part)
	if err != nil || info.Checksum.Algorithm != "" {
		t.Errorf("got %+v, %v; want no checksum", info.Checksum, err)
	}
	w.wants(t, "k", content0(30))
}

// A conditional CompleteMultipartUpload conflicts with a write to the same object key during the
// upload.
func TestConflictsOfConditionalUploads(t *testing.T) {
	type step func(t *testing.T, w *world)
	write := func(t *testing.T, w *world) { w.put(t, "k", content0(5)) }
	remove := func(t *testing.T, w *world) { w.remove(t, "k", WriteConditions{}) }
	removeIf := func(t *testing.T, w *world) { w.remove(t, "k", WriteConditions{IfMatch: "*"}) }
	nothing := func(*testing.T, *world) {}
	match := WriteConditions{IfMatch: etagOf(content0(5))}
	none := WriteConditions{IfNoneMatchAny: true}

	for name, c := range map[string]struct {
		before, during step
		cond           WriteConditions
		want           error
	}{
		"matches":                   {write, nothing, match, nil},
		"matches, written again":    {write, write, match, ErrConflict},
		"written for the first":     {nothing, write, match, ErrConflict},
		"another ETag":              {write, nothing, WriteConditions{IfMatch: "x"}, ErrCondition},
		"another ETag, by now":      {write, write, WriteConditions{IfMatch: "x"}, ErrCondition},
		"deleted":                   {write, remove, match, ErrNoSuchKey},
		"none":                      {nothing, nothing, none, nil},
		"none, was deleted before":  {remove, nothing, none, nil},
		"none, deleted":             {write, remove, none, ErrConflict},
		"none, deleted if it was":   {write, removeIf, none, nil},
		"none, but there is one":    {write, nothing, none, ErrCondition},
		"none, but there is by now": {nothing, write, none, ErrCondition},
		"no condition":              {write, write, WriteConditions{}, nil},
	} {
		w := newWorld(t)
		c.before(t, w)
		w.pass(time.Millisecond)
		id := w.create(t, "k")
		w.pass(time.Millisecond)
		c.during(t, w)
		part := w.part(t, "k", id, 1, content0(30), "")

		for range 2 { // a repeated completion fails in the same way
			in := CompleteInput{Location: w.at("k"), Upload: id, Parts: []CompletePart{part}, Size: -1, If: c.cond}
			if _, err := w.CompleteUpload(t.Context(), in); !errors.Is(err, c.want) {
				t.Errorf("%s: %v, want %v", name, err, c.want)
			}
		}
	}
}

// Requests that follow each other within one millisecond keep their order. The clock of synctest
// stands still unless the gateway waits.
func TestUploadsInQuickSuccession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, func(c *testConfig) { c.Now = time.Now })
		var started []object.VersionID
		for range 10 {
			started = append(started, w.create(t, "k"))
		}

		listing, err := w.ListUploads(t.Context(), ListUploadsInput{Bucket: w.bucket, Limit: 100})
		if err != nil {
			t.Fatal(err)
		}
		if !slices.EqualFunc(listing.Uploads, started, func(u Upload, id object.VersionID) bool { return u.ID == id }) {
			t.Errorf("listed %v, want the order %s", listing.Uploads, started)
		}

		last := started[len(started)-1]
		part := w.part(t, "k", last, 1, content0(30), "")
		w.put(t, "k", content0(5))
		in := CompleteInput{Location: w.at("k"), Upload: last, Parts: []CompletePart{part}, Size: -1, If: WriteConditions{IfMatch: "*"}}
		if _, err := w.CompleteUpload(t.Context(), in); !errors.Is(err, ErrConflict) {
			t.Errorf("completing after a later write: %v, want %v", err, ErrConflict)
		}
	})
}

func etagOf(data []byte) string { return etag(md5.Sum(data), 0) }

func (w *world) remove(t *testing.T, key string, cond WriteConditions) {
	t.Helper()
	if _, err := w.Delete(t.Context(), w.at(key), cond); err != nil {
		t.Fatal(err)
	}
}

// The object has nearly 48.8 TiB, but only its last bytes are really stored.
func TestTheLargestObject(t *testing.T) {
	w := newWorld(t)
	id := w.create(t, "k")
	digest := make([]byte, 8)
	parts := make([]CompletePart, MaxParts)
	for n := 1; n < MaxParts; n++ {
		head := record.PartHead{Manifest: w.manifest(record.NewManifestID(id, n), MaxPartBytes), Modified: w.clock(), Checksum: record.CRC64NVME, Digest: digest}
		if _, err := w.rows.Put(t.Context(), record.PartKey(w.bucket, "k", id, n), &metaapi.Value{Head: head.Append(nil)}); err != nil {
			t.Fatal(err)
		}
		parts[n-1] = CompletePart{Number: n, ETag: etag(head.MD5, 0)}
	}

	last := content0(50)
	parts[MaxParts-1] = w.part(t, "k", id, MaxParts, last, "")
	info, err := w.finishUpload("k", id, parts...)
	if want := int64(MaxParts-1)*MaxPartBytes + 50; err != nil || info.Size != want || info.PartCount != MaxParts {
		t.Fatalf("%d bytes, want %d, %v", info.Size, want, err)
	}

	for name, in := range map[string]GetInput{
		"last bytes": {Range: &Range{-1, 50}}, "last part": {PartNumber: MaxParts}, "to the end": {Range: &Range{info.Size - 50, -1}},
	} {
		in.Location = w.at("k")
		if got, _ := w.read(t, in); !bytes.Equal(got, last) {
			t.Errorf("%s: %d bytes differ", name, len(got))
		}
	}

	list, err := w.List(t.Context(), ListInput{Bucket: w.bucket, Limit: 1})
	if err != nil || require.Value(list.Object(0))(t).Size != info.Size {
		t.Errorf("got %+v, %v; want the object's size in the listing", list, err)
	}
}
