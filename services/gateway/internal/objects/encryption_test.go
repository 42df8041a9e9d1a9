package objects

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/services/internal/clientkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

func secret(t testing.TB, b byte) *clientkey.Key {
	t.Helper()
	k, err := clientkey.New(bytes.Repeat([]byte{b}, clientkey.Bytes))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// newEncryptedWorld returns a test fixture whose blocks are large enough for encrypted content.
func newEncryptedWorld(t testing.TB, change ...func(*testConfig)) *world {
	return newWorld(t, append([]func(*testConfig){func(c *testConfig) {
		c.BlockBytes, c.InlineBytes, c.WriteMemory, c.ReadMemory, c.MinPartBytes = 64<<10, 1000, 8<<20, 8<<20, 1
	}}, change...)...)
}

func (w *world) hide(t testing.TB, key string, data []byte, k *clientkey.Key) Info {
	t.Helper()
	info, err := w.Put(t.Context(), PutInput{Location: w.at(key), Body: summedBody(data, SHA256), Secret: k})
	if err != nil {
		t.Fatalf("put %d bytes: %v", len(data), err)
	}
	return info
}

func (w *world) reveals(t testing.TB, key string, k *clientkey.Key, want []byte) Info {
	t.Helper()
	got, info := w.read(t, GetInput{Location: w.at(key), Secret: k})
	if !bytes.Equal(got, want) || info.Size != int64(len(want)) {
		t.Fatalf("%s holds %d bytes, not the %d expected, or others", key, len(got), len(want))
	}
	return info
}

func TestEncryptedObjects(t *testing.T) {
	w, k := newEncryptedWorld(t), secret(t, 1)
	room := k.PlaintextCapacity(64 << 10)
	for _, n := range []int{0, 1, 999, 1000, 1001, room - 1, room, room + 1, 4 * room, 9*room + 7} {
		for _, sized := range []bool{true, false} {
			data, body := content0(n), summedBody(content0(n), SHA256)
			if !sized {
				body = unsizedBody(data)
			}

			put, err := w.Put(t.Context(), PutInput{Location: w.at("k"), Body: body, Secret: k})
			if err != nil {
				t.Fatal(err)
			}

			info := w.reveals(t, "k", k, data)
			if info.ETag != put.ETag || info.ETag == etag(bodyMD5(data), 0) || !bytes.Equal(info.Checksum.Value, put.Checksum.Value) || len(put.Checksum.Value) == 0 {
				t.Errorf("%d bytes: %+v, put said %+v", n, info, put)
			}
			if n == 0 {
				continue
			}

			for _, r := range [][2]int{{0, 0}, {n - 1, n - 1}, {n / 2, n - 1}, {max(0, n-room-1), n - 1}} {
				got, _ := w.read(t, GetInput{Location: w.at("k"), Secret: k, Range: &Range{int64(r[0]), int64(r[1])}})
				if !bytes.Equal(got, data[r[0]:r[1]+1]) {
					t.Errorf("%d bytes, %v: %d others", n, r, len(got))
				}
			}
		}
	}

	if info, err := w.Head(t.Context(), w.at("k")); err != nil || info.Checksum.Value != nil || info.Size == 0 {
		t.Errorf("without the key: %+v, %v", info, err)
	}
	if page, err := w.List(t.Context(), ListInput{Bucket: w.bucket, Limit: 9}); err != nil || require.Value(page.Object(0))(t).Size != int64(9*room+7) {
		t.Errorf("listed as %+v, %v", page, err)
	}
}

func bodyMD5(data []byte) [16]byte {
	b := bodyOf(data)
	_, _ = bytes.NewBuffer(nil).ReadFrom(b)
	return b.MD5()
}

func TestWrongEncryptionKeys(t *testing.T) {
	w, k := newEncryptedWorld(t), secret(t, 1)
	w.hide(t, "hidden", content0(10), k)
	w.put(t, "plain", content0(10))
	for _, c := range []struct {
		key  string
		k    *clientkey.Key
		kind fault.Kind
		says string
	}{
		{"hidden", nil, fault.Invalid, "was stored using a form of Server Side Encryption"},
		{"hidden", secret(t, 2), fault.Denied, "must provide the correct secret key"},
		{"plain", k, fault.Invalid, "not applicable to this object"},
	} {
		_, _, err := w.Get(t.Context(), GetInput{Location: w.at(c.key), Secret: c.k, If: ReadConditions{IfNoneMatch: "*"}})
		if !fault.Is(err, c.kind) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", c.key, err)
		}
		_, err = w.Copy(t.Context(), CopyInput{Source: w.at(c.key), Target: w.at("copy"), SourceSecret: c.k})
		if !fault.Is(err, c.kind) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("copy of %s: %v", c.key, err)
		}
	}
}

// An encrypted block decrypts only at its original position in the object.
func TestMovedBlocksAreNoticed(t *testing.T) {
	w, k := newEncryptedWorld(t), secret(t, 1)
	room := k.PlaintextCapacity(64 << 10)
	row := func(key string) (record.ObjectHead, record.ObjectBody) {
		row, err := w.rows.Get(t.Context(), record.ObjectKey(w.bucket, key))
		if err != nil {
			t.Fatal(err)
		}

		o, err := record.DecodeObject(row.Value)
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

	w.hide(t, "a", content0(3*room), k)
	w.hide(t, "b", content0(3*room), k)
	w.hide(t, "small", content0(9), k)
	w.hide(t, "other", content0(9), k)
	_, other := row("b")
	_, small := row("other")

	for name, damage := range map[string]func(*record.ObjectHead, *record.ObjectBody){
		"two blocks in the other order": func(_ *record.ObjectHead, b *record.ObjectBody) {
			first := b.Hashes.At(0)
			copy(b.Hashes, b.Hashes[32:64])
			copy(b.Hashes[32:], first[:])
		},
		"a block of another object": func(_ *record.ObjectHead, b *record.ObjectBody) { copy(b.Hashes, other.Hashes[:32]) },
		"the last block cut off": func(h *record.ObjectHead, b *record.ObjectBody) {
			h.Size, b.Manifest.Size, b.Hashes = int64(2*room), int64(2*room), b.Hashes[:64]
		},
		"the content of another row": func(h *record.ObjectHead, b *record.ObjectBody) {
			lock := b.Metadata.Lock
			*b = small
			if h.Size != 9 {
				h.Size, h.Blocks = 9, false
			}
			b.Metadata.Lock = lock
		},
	} {
		head, body := row("a")
		damage(&head, &body)
		value := objectValue(head, body.Append(nil, head.Checksum))
		if _, err := w.rows.Put(t.Context(), record.ObjectKey(w.bucket, "damaged"), value); err != nil {
			t.Fatal(err)
		}

		_, r, err := w.Get(t.Context(), GetInput{Location: w.at("damaged"), Secret: k})
		if err == nil {
			_, err = bytes.NewBuffer(nil).ReadFrom(r)
			r.Close()
		}
		if !fault.Is(err, fault.Corrupt) || !errors.Is(err, blockstream.ErrTampered) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCopiesBetweenKeys(t *testing.T) {
	keys := []*clientkey.Key{nil, secret(t, 1), secret(t, 2)}
	for _, n := range []int{0, 10, 200_000} {
		for from, source := range keys {
			for to, target := range keys {
				for _, onto := range []string{"from", "to"} {
					w := newEncryptedWorld(t)
					data := content0(n)
					before := w.hide(t, "from", data, source)
					in := CopyInput{Source: w.at("from"), SourceSecret: source, Target: w.at(onto), Secret: target}
					if onto == "to" {
						in.Metadata, in.ReplaceMetadata = Metadata{ContentType: "x", Lock: "no use"}, true
					}

					info, err := w.Copy(t.Context(), in)
					if err != nil {
						t.Fatalf("%d bytes from key %d to %d: %v", n, from, to, err)
					}

					got := w.reveals(t, onto, target, data)
					if got.ETag != info.ETag || !bytes.Equal(got.Checksum.Value, before.Checksum.Value) || got.Checksum.Algorithm != SHA256 ||
						got.Metadata.Encrypted() != (target != nil) || (got.Metadata.ContentType == "x") != (onto == "to") {
						t.Errorf("%d bytes from key %d to %d: %+v", n, from, to, got)
					}
				}
			}
		}
	}
}

// Copying an object onto itself, with its content rewritten, does not overwrite a concurrent
// change.
func TestEncryptingCopyKeepsConcurrentWrite(t *testing.T) {
	w, k := newEncryptedWorld(t), secret(t, 1)
	w.put(t, "k", content0(100))
	w.rows.spoil(func(op string, _ metaapi.RowKey) error {
		if op == "update" {
			w.rows.spoil(nil)
			w.put(t, "k", content0(101))
		}
		return nil
	})
	if _, err := w.Copy(t.Context(), CopyInput{Source: w.at("k"), Target: w.at("k"), Secret: k}); err != nil {
		t.Fatal(err)
	}
	w.reveals(t, "k", k, content0(101))
}

// Tags that a CopyObject request replaces are not mistaken for a concurrent change.
func TestEncryptingWithOtherTags(t *testing.T) {
	w, k := newEncryptedWorld(t), secret(t, 1)
	w.put(t, "k", content0(100))
	tags := []Tag{{Key: "a", Value: "b"}}
	info, err := w.Copy(t.Context(), CopyInput{Source: w.at("k"), Target: w.at("k"), Secret: k, Attributes: Attributes{Tags: tags}, ReplaceTags: true})
	if err != nil || !slices.Equal(info.Tags, tags) {
		t.Fatalf("got %v, %v; want the same tags", info.Tags, err)
	}
	w.reveals(t, "k", k, content0(100))
}

func TestEncryptedUploads(t *testing.T) {
	k := secret(t, 1)
	for _, a := range []ChecksumAlgorithm{"", SHA256, CRC32} {
		w := newEncryptedWorld(t)
		id := w.create(t, "k", func(in *CreateUploadInput) { in.Secret, in.Checksum, in.FullObject = k, a, a == CRC32 })
		var whole []byte
		var parts []CompletePart
		for n, size := range []int{200_000, 10, 1, 70_000} {
			info, err := w.UploadPart(t.Context(), PartInput{Location: w.at("k"), Upload: id, Number: n + 1, Body: summedBody(content0(size), a), Secret: k})
			if err != nil {
				t.Fatal(err)
			}
			parts = append(parts, CompletePart{Number: n + 1, ETag: info.ETag, Checksum: info.Checksum})
			whole = append(whole, content0(size)...)
		}

		w.hide(t, "source", whole, secret(t, 2))
		info, err := w.UploadPartCopy(t.Context(), PartCopyInput{
			Location: w.at("k"), Upload: id, Number: 5, Source: w.at("source"), SourceSecret: secret(t, 2), Secret: k, Range: &Range{5, 99_999}})
		if err != nil {
			t.Fatal(err)
		}

		parts = append(parts, CompletePart{Number: 5, ETag: info.ETag, Checksum: info.Checksum})
		whole = append(whole, whole[5:100_000]...)
		w.wrongPartKeys(t, "k", id, k)
		for _, with := range []*clientkey.Key{nil, k} {
			page, err := w.ListParts(t.Context(), ListPartsInput{Location: w.at("k"), Upload: id, Limit: 9, Secret: with})
			told := len(page.Parts) == 5 && bytes.Equal(page.Parts[0].Checksum.Value, parts[0].Checksum.Value) && page.Parts[0].Checksum.Value != nil
			if err != nil || told != (with != nil && a != "") {
				t.Errorf("%q listed with key %v: %+v, %v", a, with, page, err)
			}
		}

		in := CompleteInput{Location: w.at("k"), Upload: id, Parts: parts, Size: int64(len(whole))}
		if _, err = w.CompleteUpload(t.Context(), in); (err == nil) != (a == "") {
			t.Errorf("%q completed without the key: %v", a, err)
		}

		in.Secret = k
		done, err := w.CompleteUpload(t.Context(), in) // a repeated completion, if the upload has no checksums
		if err != nil {
			t.Fatal(err)
		}

		got := w.reveals(t, "k", k, whole)
		if got.ETag != done.ETag || !bytes.Equal(got.Checksum.Value, done.Checksum.Value) || (got.Checksum.Value == nil) != (a == "") {
			t.Errorf("%q: %+v, completion said %+v", a, got, done)
		}

		if a == CRC32 {
			if plain := w.hide(t, "plain", nil, nil); plain.Checksum.Value == nil {
				t.Error("no checksum of plain content")
			}
			sum := summedBody(whole, CRC32)
			_, _ = bytes.NewBuffer(nil).ReadFrom(sum)
			if !bytes.Equal(got.Checksum.Value, sum.Checksum().Value) {
				t.Errorf("the checksum of the whole is %x", got.Checksum.Value)
			}
		}

		data, info2 := w.read(t, GetInput{Location: w.at("k"), PartNumber: 4, Secret: k})
		if !bytes.Equal(data, content0(70_000)) || a == SHA256 && !bytes.Equal(info2.Part.Checksum.Value, parts[3].Checksum.Value) {
			t.Errorf("%q: part 4 is of %d bytes: %+v", a, len(data), info2.Part)
		}
		if _, err := w.Copy(t.Context(), CopyInput{Source: w.at("k"), SourceSecret: k, Target: w.at("copy")}); err != nil {
			t.Fatal(err)
		}
		w.wants(t, "copy", whole)
	}
}

// wrongPartKeys uploads parts with SSE-C keys that differ from the multipart upload's SSE-C key.
func (w *world) wrongPartKeys(t *testing.T, key string, id [16]byte, k *clientkey.Key) {
	t.Helper()
	plain := w.create(t, key)
	for _, c := range []struct {
		id   [16]byte
		k    *clientkey.Key
		says string
	}{
		{id, nil, "requested encryption"},
		{id, secret(t, 9), "did not match the ones used originally"},
		{plain, k, "did not request encryption"},
	} {
		_, err := w.UploadPart(t.Context(), PartInput{Location: w.at(key), Upload: c.id, Number: 9, Body: bodyOf(nil), Secret: c.k})
		if !fault.Is(err, fault.Invalid) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("want %q, got %v", c.says, err)
		}
	}
}

// The checksums of an SSE-C upload are stored masked, so only a completion with the key can repeat them.
func TestEncryptedUploadWithoutAnAlgorithm(t *testing.T) {
	k, w := secret(t, 1), newEncryptedWorld(t)
	id := w.create(t, "k", func(in *CreateUploadInput) { in.Secret = k })
	part, err := w.UploadPart(t.Context(), PartInput{Location: w.at("k"), Upload: id, Number: 1, Body: summedBody(content0(9), CRC32), Secret: k})
	if err != nil {
		t.Fatal(err)
	}

	in := CompleteInput{Location: w.at("k"), Upload: id, Parts: []CompletePart{{Number: 1, ETag: part.ETag, Checksum: part.Checksum}}, Size: -1}
	if _, err := w.CompleteUpload(t.Context(), in); err == nil || errors.Is(err, ErrInvalidPart) {
		t.Errorf("without the key: got %v, want a request for the key", err)
	}
	in.Secret = k
	if _, err := w.CompleteUpload(t.Context(), in); err != nil {
		t.Fatal(err)
	}
	w.reveals(t, "k", k, content0(9))
}
