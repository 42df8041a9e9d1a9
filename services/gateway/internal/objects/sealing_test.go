package objects

import (
	"bytes"
	"crypto/md5"
	"errors"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/internal/clientkey"
	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// sealWorlds enables encryption at rest in every new test fixture.
var sealWorlds bool

func ring(t testing.TB, keys ...sealkey.Key) *seal.Ring {
	t.Helper()
	if len(keys) == 0 {
		return nil
	}
	var lines []sealkey.Line
	for _, k := range keys {
		lines = append(lines, sealkey.Line{ID: k.ID(), Key: &k})
	}
	opened := sealkey.Open(lines, nil)
	return seal.Follow(func() *sealkey.Ring { return opened })
}

// sealedBlock enables encryption in cfg, and returns the encryption overhead of a small block in
// bytes.
func sealedBlock(t testing.TB, cfg *Config) int64 {
	t.Helper()
	cfg.Seals = ring(t, sealkey.New())
	k := clientkey.Generate()
	return int64(k.CiphertextSize(1) - 1)
}

// The tests for plaintext objects also pass with encryption at rest.
func TestEncryptedObjectsBehaveLikePlaintext(t *testing.T) {
	sealWorlds = true
	defer func() { sealWorlds = false }()
	for name, f := range map[string]func(*testing.T){
		"put": TestPutThenGet, "copy onto itself": TestCopyOntoItself, "copy of parts": TestCopyOfAnUploadInParts, "changing source": TestCopyOfAChangingSource,
		"part copy": TestUploadPartCopy, "checksums of copies": TestChecksumsOfCopies, "checksums of uploads": TestChecksumsOfUploads,
		"conditions": TestWriteConditions, "read conditions": TestReadConditions, "list": TestListShowsWhatHeadDoes, "parts": TestListParts,
		"versions": TestVersions, "listed versions": TestVersionsAreListed, "conditions on versions": TestConditionsOnVersions,
		"completions": TestConcurrentCompletions, "repeated": TestCompletionIsFinishedByTheNext, "refused": TestCompleteRefuses, "lost": TestLostBlocks,
		"no algorithm": TestUploadWithoutAnAlgorithm,
	} {
		t.Run(name, f)
	}
}

// stored returns the contents of all rows and blocks.
func (w *world) stored(t *testing.T) []byte {
	t.Helper()
	var all bytes.Buffer
	for _, table := range []metaapi.Table{metaapi.Objects, metaapi.Uploads, metaapi.Parts, metaapi.Manifests, metaapi.Versions} {
		page, err := w.rows.Scan(t.Context(), metaapi.Range{Table: table, Bucket: w.bucket, Limit: metaapi.MaxScanLimit})
		if err != nil || page.More {
			t.Fatal(err)
		}
		for _, e := range page.Entries {
			row, err := w.rows.Get(t.Context(), metaapi.RowKey{Table: table, Bucket: w.bucket, Key: e.Key, Sub: e.Sub})
			if err != nil {
				t.Fatal(err)
			}
			all.Write(row.Value.Head)
			all.Write(row.Value.Body)
		}
	}

	for _, b := range w.blocks.Contents() {
		all.Write(b)
	}
	return all.Bytes()
}

func TestEncryptedObjectsLeakNoPlaintext(t *testing.T) {
	w := newEncryptedWorld(t, func(c *testConfig) { c.Seals = ring(t, sealkey.New()) })
	const mark = "nobody else may read this"
	small, large := []byte(mark), []byte(strings.Repeat(mark, 10_000))
	m := Metadata{ContentType: mark, User: map[string]string{"a": mark}}
	hidden := [][]byte{small}

	for key, data := range map[string][]byte{"small": small, "again": small, "large": large} {
		info, err := w.Put(t.Context(), PutInput{Location: w.at(key), Body: summedBody(data, SHA256), Metadata: m})
		if err != nil || !info.Sealed {
			t.Fatal(info.Sealed, err)
		}
		got := w.wants(t, key, data)
		if got.ETag != etagOf(data) || got.Metadata.User["a"] != mark || got.Metadata.ContentType != mark || !got.Sealed {
			t.Errorf("%s: %+v", key, got)
		}
		sum := md5.Sum(data)
		hidden = append(hidden, sum[:], got.Checksum.Value)
	}

	id := w.create(t, "parts", func(in *CreateUploadInput) { in.Metadata = m })
	parts := []CompletePart{w.part(t, "parts", id, 1, large, ""), w.part(t, "parts", id, 2, small, "")}
	look := func(when string) {
		t.Helper()
		all := w.stored(t)
		for i, b := range hidden {
			if bytes.Contains(all, b) {
				t.Errorf("%s: %d, %q, can be read", when, i, b)
			}
		}
	}

	look("before the completion")
	done, err := w.finishUpload("parts", id, parts...)
	if err != nil || !done.Sealed || done.ETag != multipartETag(large, small) {
		t.Fatal(done, err)
	}

	look("after it")
	if got := w.wants(t, "parts", slices.Concat(large, small)); got.Metadata.User["a"] != mark {
		t.Errorf("got %+v, want the upload's user metadata", got)
	}
}

// A gateway that lacks a master key still serves the objects that do not need that key, names the
// missing key in errors, and deletes nothing.
func TestMissingKey(t *testing.T) {
	old, next := sealkey.New(), sealkey.New()
	w := newEncryptedWorld(t, func(c *testConfig) { c.Seals = ring(t, old) })
	w.put(t, "k", content0(100_000))
	upload := w.create(t, "u")
	for _, keys := range [][]sealkey.Key{nil, {next}} {
		w.cfg.Seals = ring(t, keys...)
		for what, err := range map[string]error{
			"get": func() error { _, _, err := w.Get(t.Context(), GetInput{Location: w.at("k")}); return err }(),
			"copy": func() error {
				_, err := w.Copy(t.Context(), CopyInput{Source: w.at("k"), Target: w.at("c")})
				return err
			}(),
			"condition": func() error {
				_, err := w.Put(t.Context(), PutInput{Location: w.at("k"), Body: bodyOf(nil), If: WriteConditions{IfMatch: "x"}})
				return err
			}(),
			"part": func() error {
				_, err := w.UploadPart(t.Context(), PartInput{Location: w.at("u"), Upload: upload, Number: 1, Body: bodyOf(nil)})
				return err
			}(),
		} {
			if !errors.Is(err, seal.ErrNoKey) || !strings.Contains(err.Error(), old.ID().String()) {
				t.Errorf("%s: %v", what, err)
			}
		}

		page := require.Value(w.List(t.Context(), ListInput{Bucket: w.bucket, Limit: 9}))(t)
		if listed, err := page.Object(0); err != nil || listed.ETag != "" || listed.Size != 100_000 {
			t.Errorf("got %+v, %v; want 100000 bytes and no ETag", listed, err)
		}

		w.put(t, "other", content0(10))
		w.wants(t, "other", content0(10))
		if _, err := w.Delete(t.Context(), w.at("other"), WriteConditions{}); err != nil {
			t.Error(err)
		}
	}

	w.cfg.Seals = ring(t, next, old)
	w.wants(t, "k", content0(100_000))
	if _, err := w.Copy(t.Context(), CopyInput{Source: w.at("k"), Target: w.at("k"), ReplaceMetadata: true}); err != nil {
		t.Fatal(err)
	}
	w.cfg.Seals = ring(t, next) // the copy is encrypted with the first key
	w.wants(t, "k", content0(100_000))
}

// An encrypted data key and its metadata decrypt only for the object version that they were created
// for.
func TestMovedCiphertextIsDetected(t *testing.T) {
	w := newEncryptedWorld(t, func(c *testConfig) { c.Seals = ring(t, sealkey.New()) })
	for _, key := range []string{"a", "b"} {
		w.put(t, key, content0(10))
		w.put(t, key+"-large", content0(200_000))
	}

	value := func(key string) *metaapi.Value {
		row, err := w.rows.Get(t.Context(), record.ObjectKey(w.bucket, key))
		if err != nil {
			t.Fatal(err)
		}
		return row.Value
	}

	_, other := decoded(t, value("b-large"))
	for name, v := range map[string]*metaapi.Value{
		"the row of another object": value("b"),
		"a block of another object": func() *metaapi.Value {
			head, body := decoded(t, value("a-large"))
			copy(body.Hashes, other.Hashes[:32])
			return objectValue(head, body.Append(nil, head.Checksum))
		}(),
		"the blocks in another order": func() *metaapi.Value {
			head, body := decoded(t, value("a-large"))
			first := body.Hashes.At(0)
			copy(body.Hashes, body.Hashes[32:64])
			copy(body.Hashes[32:], first[:])
			return objectValue(head, body.Append(nil, head.Checksum))
		}(),
	} {
		if _, err := w.rows.Put(t.Context(), record.ObjectKey(w.bucket, "a-large"), v); err != nil {
			t.Fatal(err)
		}
		_, r, err := w.Get(t.Context(), GetInput{Location: w.at("a-large")})
		if err == nil {
			_, err = bytes.NewBuffer(nil).ReadFrom(r)
			r.Close()
		}
		if !fault.Is(err, fault.Corrupt) {
			t.Errorf("%s: %v", name, err)
		}
		w.put(t, "a-large", content0(200_000))
	}
}

func decoded(t *testing.T, v *metaapi.Value) (record.ObjectHead, record.ObjectBody) {
	t.Helper()
	o, err := record.DecodeObject(v)
	if err != nil {
		t.Fatal(err)
	}
	b, err := o.Body()
	if err != nil {
		t.Fatal(err)
	}
	b.Hashes = slices.Clone(b.Hashes)
	return o.ObjectHead, b
}

// CopyObject converts between plaintext, SSE-C and encryption at rest. A copy of an object that is
// encrypted at rest shares the original's blocks.
func TestCopiesOfEncryptedObjects(t *testing.T) {
	k := secret(t, 1)
	for _, n := range []int{10, 200_000} {
		w := newEncryptedWorld(t)
		data := content0(n)
		w.put(t, "plain", data)
		w.cfg.Seals = ring(t, sealkey.New())
		for i, step := range []struct {
			from, to       string
			source, target *clientkey.Key
		}{{"plain", "sealed", nil, nil}, {"sealed", "again", nil, nil}, {"again", "client", nil, k}, {"client", "back", k, nil}, {"plain", "plain", nil, nil}} {
			blocks := w.blocks.Len()
			info, err := w.Copy(t.Context(), CopyInput{Source: w.at(step.from), SourceSecret: step.source, Target: w.at(step.to), Secret: step.target, ReplaceMetadata: true})
			if err != nil {
				t.Fatal(step, err)
			}
			if got := w.reveals(t, step.to, step.target, data); info.Sealed != (step.target == nil) || got.Sealed != info.Sealed || got.ETag != info.ETag || info.Sealed && got.ETag != etagOf(data) {
				t.Errorf("%d bytes, %d: %+v", n, i, got)
			}
			if step.from == "sealed" && w.blocks.Len() != blocks {
				t.Error("the copy has blocks of its own")
			}
		}
		w.dropped(t, "sealed")
		w.wants(t, "again", data)
	}
}
