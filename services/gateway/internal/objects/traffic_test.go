package objects

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/checksum"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

// meteredBlocks counts the bytes that are read from and written to a block store.
type meteredBlocks struct {
	*blocktest.Store
	read, written atomic.Int64
}

// meter makes the world's later operations use a meteredBlocks.
func (w *world) meter() *meteredBlocks {
	m := &meteredBlocks{Store: w.blocks}
	w.use(New(w.rows, m, slog.New(slog.DiscardHandler), w.storage.cfg))
	return m
}

func (m *meteredBlocks) Get(ctx context.Context, h object.Hash) ([]byte, error) {
	plain, err := m.Store.Get(ctx, h)
	m.read.Add(int64(len(plain)))
	return plain, err
}

func (m *meteredBlocks) GetRange(ctx context.Context, h object.Hash, r blockapi.Range) ([]byte, int64, error) {
	m.read.Add(r.Length)
	return m.Store.GetRange(ctx, h, r)
}

func (m *meteredBlocks) Write(ctx context.Context, owner blockapi.Owner, buf []byte, named func(object.Hash)) error {
	m.written.Add(int64(len(buf)))
	return m.Store.Write(ctx, owner, buf, named)
}

// putInParts stores data with composite CRC32 checksums, or with a single PUT if there are no sizes.
func (w *world) putInParts(t *testing.T, key string, data []byte, sizes ...int) {
	t.Helper()
	if len(sizes) == 0 {
		w.put(t, key, data)
		return
	}

	id := w.create(t, key, func(in *CreateUploadInput) { in.Checksum = CRC32 })
	var parts []CompletePart
	for i, size := range sizes {
		parts = append(parts, w.part(t, key, id, i+1, data[:size], CRC32))
		data = data[size:]
	}
	require.Value(w.finishUpload(key, id, parts...))(t)
}

// copyAsPart makes the object "copy" from a range of "source", which must have the content want.
func (w *world) copyAsPart(t *testing.T, r Range, a ChecksumAlgorithm, want []byte) {
	t.Helper()
	id := w.create(t, "copy", func(in *CreateUploadInput) { in.Checksum = a })
	in := PartCopyInput{Location: w.at("copy"), Upload: id, Number: 1, Source: w.at("source"), Range: &r}
	part := require.Value(w.UploadPartCopy(t.Context(), in))(t)
	info := require.Value(w.finishUpload("copy", id, CompletePart{1, part.ETag, part.Checksum}))(t)
	if tag := fmt.Sprintf("%x", md5.Sum(want)); part.ETag != tag || part.Checksum.Algorithm != a {
		t.Fatalf("%v: got the ETag %s with %q, want %s with %q", r, part.ETag, part.Checksum.Algorithm, tag, a)
	}

	got := part.Checksum
	if a == "" {
		got = info.Checksum
	}
	sum := checksum.Algorithm(got.Algorithm).New()
	sum.Write(want)
	if !bytes.Equal(got.Value, sum.Sum(nil)) {
		t.Fatalf("%v: got the checksum %x, want %x", r, got.Value, sum.Sum(nil))
	}
}

func TestPartCopyMovesOnlyWhatItNeeds(t *testing.T) {
	data := content0(200)
	parts := []int{96, 40, 64} // blocks have 16 bytes
	for name, c := range map[string]struct {
		parts []int
		Range
		algorithm     ChecksumAlgorithm
		read, written int64
	}{
		"a single PUT":               {nil, Range{0, 199}, "", 200, 0},
		"the only part":              {[]int{200}, Range{0, 199}, CRC32, 0, 0},
		"whole blocks":               {nil, Range{16, 175}, "", 160, 0},
		"up to the end":              {nil, Range{160, 199}, "", 40, 0},
		"ends within a block":        {nil, Range{16, 82}, "", 67, 3},
		"begins within a block":      {nil, Range{1, 64}, "", 64, 64},
		"one part":                   {parts, Range{96, 135}, CRC32, 0, 0},
		"one part, another checksum": {parts, Range{136, 199}, "", 64, 0},
		"two parts":                  {parts, Range{0, 135}, CRC32, 136, 0},
		"past a short block":         {parts, Range{0, 199}, CRC32, 200, 72},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.putInParts(t, "source", data, c.parts...)
			m := w.meter()

			w.copyAsPart(t, c.Range, c.algorithm, data[c.First:c.Last+1])
			if m.read.Load() != c.read || m.written.Load() != c.written {
				t.Errorf("read %d and wrote %d bytes, want %d and %d", m.read.Load(), m.written.Load(), c.read, c.written)
			}
			w.wants(t, "copy", data[c.First:c.Last+1])
		})
	}
}

func TestRangesAtAllBoundaries(t *testing.T) {
	data := content0(137)
	bounds := []int64{0, 1, 15, 16, 17, 64, 80, 96, 100, 116, 132, 133, 137}
	for _, parts := range [][]int{nil, {80, 20, 32, 5}} { // the last part is inline
		w := newWorld(t)
		w.putInParts(t, "source", data, parts...)
		m := w.meter()

		for i, first := range bounds {
			for _, end := range bounds[i+1:] {
				r := Range{first, end - 1}
				w.copyAsPart(t, r, CRC32, data[first:end])
				w.wants(t, "copy", data[first:end])

				m.read.Store(0)
				_, body, err := w.Get(t.Context(), GetInput{Location: w.at("source"), Range: &r})
				require.NoError(t, err)
				got := require.Value(io.ReadAll(body))(t)
				if !bytes.Equal(got, data[first:end]) || m.read.Load() > end-first {
					t.Fatalf("%v: got %x after reading %d bytes, want %x", r, got, m.read.Load(), data[first:end])
				}
			}
		}
	}
}

// referenceHook runs a function before the first call of Reference.
type referenceHook struct {
	blockapi.Store
	before func()
	called atomic.Bool
}

func (h *referenceHook) Reference(ctx context.Context, owner blockapi.Owner, hashes []object.Hash) error {
	if !h.called.Swap(true) {
		h.before()
	}
	return h.Store.Reference(ctx, owner, hashes)
}

func TestPartCopyOfAVanishingSource(t *testing.T) {
	old, replacement := content0(48), content0(50)
	copyDuring := func(change func(*world)) (PartInfo, error) {
		w := newWorld(t)
		w.put(t, "source", old)
		w.viaBlocks.Store = &referenceHook{Store: w.blocks, before: func() {
			change(w)
			w.blocks.Lose(blockcodec.Hash(old[32:]))
		}}
		return w.UploadPartCopy(t.Context(), PartCopyInput{Location: w.at("copy"), Upload: w.create(t, "copy"), Number: 1, Source: w.at("source")})
	}

	if _, err := copyDuring(func(*world) {}); !fault.Is(err, fault.Corrupt) {
		t.Errorf("a lost block: got %v, want Corrupt", err)
	}

	_, err := copyDuring(func(w *world) { require.Value(w.rows.Put(t.Context(), record.ObjectKey(w.bucket, "source"), nil))(t) })
	if !errors.Is(err, ErrNoSuchKey) {
		t.Errorf("a deleted source: got %v, want ErrNoSuchKey", err)
	}

	part, err := copyDuring(func(w *world) { w.put(t, "source", replacement) })
	if want := fmt.Sprintf("%x", md5.Sum(replacement)); err != nil || part.ETag != want {
		t.Errorf("a replaced source: got %q, %v; want %q", part.ETag, err, want)
	}
}

// Replication sends the ETag of a part as its Content-MD5, so the target would refuse any other value.
func TestPartCopyDoesNotInheritAForeignETag(t *testing.T) {
	w := newWorld(t)
	data := content0(48)
	w.put(t, "source", data)

	// CopyObject leaves such a row if its source was imported from an SSE-KMS object.
	key := record.ObjectKey(w.bucket, "source")
	value := *require.Value(w.rows.Get(t.Context(), key))(t).Value
	head := require.Value(record.DecodeObjectHead(value.Head))(t)
	head.MD5 = [16]byte{1}
	value.Head = head.Append(nil)
	require.Value(w.rows.Put(t.Context(), key, &value))(t)

	w.copyAsPart(t, Range{0, 47}, "", data)
}
