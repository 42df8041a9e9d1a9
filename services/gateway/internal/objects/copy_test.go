package objects

import (
	"bytes"
	"errors"
	"testing"

	"hangar.example/hangar.git/services/gateway/internal/checksum"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

func TestCopy(t *testing.T) {
	for _, n := range edges() {
		w := newWorld(t)
		data := content0(n)
		source, err := w.Put(t.Context(), PutInput{
			Location: w.at("from"), Body: summedBody(data, CRC32), Metadata: Metadata{ContentType: "a/b"},
		})
		if err != nil {
			t.Fatal(err)
		}
		blocks := w.blocks.Len()
		if _, err := w.Copy(t.Context(), CopyInput{Source: w.at("from"), Target: w.at("to")}); err != nil {
			t.Fatalf("%d bytes: %v", n, err)
		}
		if w.blocks.Len() != blocks {
			t.Errorf("%d bytes: the copy has blocks of its own", n)
		}
		w.dropped(t, "from")
		got := w.wants(t, "to", data)
		if got.ETag != source.ETag || got.Version == source.Version || got.Metadata.ContentType != "a/b" ||
			!bytes.Equal(got.Checksum.Value, source.Checksum.Value) {
			t.Errorf("%d bytes: %+v", n, got)
		}
		w.checkRangesUnlessEmpty(t, "to", data)
	}
}

func (w *world) checkRangesUnlessEmpty(t *testing.T, key string, data []byte) {
	t.Helper()
	if len(data) > 0 {
		w.checkRanges(t, key, data)
	}
}

// dropped removes an object with its manifest rows.
func (w *world) dropped(t *testing.T, key string) {
	t.Helper()
	if _, err := w.Delete(t.Context(), w.at(key), WriteConditions{}); err != nil {
		t.Fatal(err)
	}
	w.pass(w.cfg.SweepAge)
	w.sweepAll(t)
}

func TestCopyOfAnUploadInParts(t *testing.T) {
	w := newWorld(t)
	id := w.create(t, "from")
	a, b := content0(3*testBlock*testPage+1), content0(4)
	parts := []CompletePart{w.part(t, "from", id, 2, a, ""), w.part(t, "from", id, 5, b, "")}
	if _, err := w.finishUpload("from", id, parts...); err != nil {
		t.Fatal(err)
	}
	blocks := w.blocks.Len()
	if _, err := w.Copy(t.Context(), CopyInput{Source: w.at("from"), Target: w.at("to"), Metadata: Metadata{ContentType: "new"}, ReplaceMetadata: true}); err != nil {
		t.Fatal(err)
	}
	if w.blocks.Len() != blocks {
		t.Error("the copy has blocks of its own")
	}
	w.dropped(t, "from")
	whole := append(bytes.Clone(a), b...)
	got := w.wants(t, "to", whole)
	if got.ETag != etagOf(whole) || got.PartCount != 0 || got.Metadata.ContentType != "new" || !sameSum(got.Checksum, sumOf(CRC64NVME, whole)) {
		t.Errorf("%+v", got)
	}
	if part, _ := w.read(t, GetInput{Location: w.at("to"), PartNumber: 1}); !bytes.Equal(part, whole) {
		t.Error("its only part differs")
	}
	w.checkRanges(t, "to", whole)
	// A copy of the copy knows all that it needs.
	w.blocks.FailWith(func(string) error { return errors.New("not needed") })
	if _, err := w.Copy(t.Context(), CopyInput{Source: w.at("to"), Target: w.at("to"), ReplaceMetadata: true}); err != nil {
		t.Fatal(err)
	}
	w.blocks.FailWith(nil)
	if again := w.wants(t, "to", whole); again.ETag != got.ETag {
		t.Errorf("%+v", again)
	}
}

// Copies have a checksum of the full object, by the algorithm that is asked for or
// the source's.
func TestChecksumsOfCopies(t *testing.T) {
	for _, c := range []struct {
		source     ChecksumAlgorithm
		full       bool
		asked, got ChecksumAlgorithm
	}{
		{"", false, "", CRC64NVME},
		{"", false, SHA1, SHA1},
		{SHA256, false, "", SHA256},
		{CRC32, false, "", CRC32},
		{CRC32, true, "", CRC32},
		{CRC32, true, CRC32C, CRC32C},
	} {
		for _, onto := range []string{"to", "from"} {
			w := newWorld(t)
			id := w.create(t, "from", func(in *CreateUploadInput) { in.Checksum, in.FullObject = c.source, c.full })
			parts := []CompletePart{w.part(t, "from", id, 1, content0(33), c.source), w.part(t, "from", id, 2, content0(4), c.source)}
			if _, err := w.finishUpload("from", id, parts...); err != nil {
				t.Fatal(err)
			}
			in := CopyInput{Source: w.at("from"), Target: w.at(onto), ReplaceMetadata: true, Checksum: c.asked}
			if _, err := w.Copy(t.Context(), in); err != nil {
				t.Fatal(err)
			}
			whole := append(content0(33), content0(4)...)
			if got := w.wants(t, onto, whole); got.ETag != etagOf(whole) || !sameSum(got.Checksum, sumOf(c.got, whole)) {
				t.Errorf("%+v onto %s: %+v", c, onto, got)
			}
		}
	}
}

func TestCopyOntoItself(t *testing.T) {
	for _, n := range edges() {
		w := newWorld(t)
		data := content0(n)
		before := w.put(t, "k", data)
		self := CopyInput{Source: w.at("k"), Target: w.at("k"), ReplaceMetadata: true}
		self.Metadata.User = map[string]string{"mtime": "1"}
		if _, err := w.Copy(t.Context(), self); err != nil {
			t.Fatal(err)
		}
		w.pass(w.cfg.SweepAge)
		w.sweepAll(t)
		after := w.wants(t, "k", data)
		if after.ETag != before.ETag || after.Metadata.User["mtime"] != "1" {
			t.Errorf("%+v", after)
		}
		self.ReplaceMetadata, self.Checksum = false, SHA1
		if _, err := w.Copy(t.Context(), self); err != nil {
			t.Fatal(err)
		}
		h := checksum.SHA1.New()
		h.Write(data)
		after = w.wants(t, "k", data)
		if !bytes.Equal(after.Checksum.Value, h.Sum(nil)) || after.Metadata.User["mtime"] != "1" {
			t.Errorf("%+v", after)
		}
		if len(w.hints) != 0 {
			t.Errorf("%d hints that a living object died", len(w.hints))
		}
	}
}

func TestCopyConditions(t *testing.T) {
	w := newWorld(t)
	info := w.put(t, "from", content0(100))
	w.put(t, "to", nil)
	for name, in := range map[string]CopyInput{
		"if-match":      {SourceIf: ReadConditions{IfMatch: "x"}},
		"if-none-match": {SourceIf: ReadConditions{IfNoneMatch: info.ETag}},
		"target":        {If: WriteConditions{IfNoneMatchAny: true}},
	} {
		in.Source, in.Target = w.at("from"), w.at("to")
		if _, err := w.Copy(t.Context(), in); !fault.Is(err, fault.Precondition) || errors.Is(err, ErrNotModified) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := w.Copy(t.Context(), CopyInput{Source: w.at("none"), Target: w.at("to")}); !errors.Is(err, ErrNoSuchKey) {
		t.Error(err)
	}
	w.wants(t, "to", nil)
}

// The source is replaced and its blocks are collected during the copy: the
// copy is of the new source.
func TestCopyOfAChangingSource(t *testing.T) {
	for _, onto := range []string{"to", "from"} {
		w := newWorld(t)
		w.put(t, "from", content0(100))
		done := false
		change := func() {
			if !done {
				done = true
				w.put(t, "from", content0(101))
			}
		}
		if onto == "to" {
			w.blocks.FailWith(func(op string) error {
				if op == "reference" && !done {
					done = true
					return fault.New(fault.NotFound, "collected")
				}
				return nil
			})
			w.rows.spoil(func(op string, key metaapi.RowKey) error {
				if done && op == "get" && key.Key == "from" {
					w.rows.spoil(nil)
					w.put(t, "from", content0(101))
				}
				return nil
			})
		} else {
			w.rows.spoil(func(op string, key metaapi.RowKey) error {
				if op == "update" {
					w.rows.spoil(nil)
					change()
				}
				return nil
			})
		}
		in := CopyInput{Source: w.at("from"), Target: w.at(onto), Metadata: Metadata{ContentType: "x"}, ReplaceMetadata: true}
		if _, err := w.Copy(t.Context(), in); err != nil {
			t.Fatal(err)
		}
		if info := w.wants(t, onto, content0(101)); info.Metadata.ContentType != "x" {
			t.Errorf("%+v", info)
		}
	}
}

func TestCopyOfLostContent(t *testing.T) {
	w := newWorld(t)
	w.put(t, "from", content0(100))
	w.blocks.FailWith(func(op string) error {
		if op == "reference" {
			return fault.New(fault.NotFound, "lost")
		}
		return nil
	})
	if _, err := w.Copy(t.Context(), CopyInput{Source: w.at("from"), Target: w.at("to")}); !fault.Is(err, fault.Corrupt) {
		t.Error(err)
	}
	w.wantsNone(t, "to")
	if len(w.hints) != copyAttempts {
		t.Errorf("%d hints", len(w.hints))
	}
}

func TestCopyLimit(t *testing.T) {
	w := newWorld(t)
	w.forge(t, "from", MaxPartBytes+1)
	_, err := w.Copy(t.Context(), CopyInput{Source: w.at("from"), Target: w.at("to")})
	if !fault.Is(err, fault.Invalid) {
		t.Error(err)
	}
}

// forge writes the row of a large object whose content is nowhere.
func (w *world) forge(t *testing.T, key string, size int64) {
	t.Helper()
	head := record.ObjectHead{Version: object.NewVersionID(), Size: size, Modified: w.clock(), Blocks: true, Manifests: true}
	body := record.ObjectBody{Kind: record.Paged, Manifest: w.manifest(object.NewManifestID(), size)}
	_, err := w.rows.Put(t.Context(), record.ObjectKey(w.bucket, key), objectValue(head, body.Append(nil, head.Checksum)))
	if err != nil {
		t.Fatal(err)
	}
}

// A bucket that is shut during a copy is not missing content.
func TestCopyIntoABucketThatIsShut(t *testing.T) {
	shut := fault.New(fault.NotFound, "no such bucket")
	asked := 0
	w := newWorld(t, func(c *testConfig) {
		c.MayWrite = func(object.BucketID) error {
			if asked++; asked > 1 {
				return shut
			}
			return nil
		}
	})
	w.put(t, "from", content0(50))
	_, err := w.Copy(t.Context(), CopyInput{Source: w.at("from"), Target: w.at("to")})
	if !errors.Is(err, shut) || !fault.Is(err, fault.NotFound) {
		t.Errorf("got %v", err)
	}
	if asked != 2 {
		t.Errorf("asked %d times", asked)
	}
}

// The copy of an upload of one part costs no reading.
func TestCopyOfASinglePart(t *testing.T) {
	for _, a := range []ChecksumAlgorithm{"", SHA256, CRC64NVME} {
		w := newWorld(t)
		id := w.create(t, "from", func(in *CreateUploadInput) { in.Checksum, in.FullObject = a, a == CRC64NVME })
		if _, err := w.finishUpload("from", id, w.part(t, "from", id, 3, content0(100), a)); err != nil {
			t.Fatal(err)
		}
		w.blocks.FailWith(func(op string) error {
			if op == "get" {
				return errors.New("asked for")
			}
			return nil
		})
		if _, err := w.Copy(t.Context(), CopyInput{Source: w.at("from"), Target: w.at("to")}); err != nil {
			t.Fatal(err)
		}
		w.blocks.FailWith(nil)
		if a == "" {
			a = CRC64NVME
		}
		if got := w.wants(t, "to", content0(100)); got.ETag != etagOf(content0(100)) || !sameSum(got.Checksum, sumOf(a, content0(100))) {
			t.Errorf("%+v", got)
		}
	}
}

// A copy that a condition forbids does not read its source first.
func TestForbiddenCopiesReadNothing(t *testing.T) {
	w := newWorld(t)
	id := w.create(t, "from")
	if _, err := w.finishUpload("from", id, w.part(t, "from", id, 1, content0(100), ""), w.part(t, "from", id, 2, nil, "")); err != nil {
		t.Fatal(err)
	}
	w.put(t, "to", nil)
	w.blocks.FailWith(func(string) error { return errors.New("asked for") })
	_, err := w.Copy(t.Context(), CopyInput{Source: w.at("from"), Target: w.at("to"), If: WriteConditions{IfNoneMatchAny: true}})
	if !errors.Is(err, ErrCondition) {
		t.Error(err)
	}
}
