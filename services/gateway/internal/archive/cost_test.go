package archive

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"hangar.example/hangar.git/internal/test/fuzztest"
	"hangar.example/hangar.git/shared/domain/fault"
)

// drain reads all files of an archive, and returns the size of their contents.
func drain(ctx context.Context, packed []byte) (size int64, err error) {
	r, err := Open(ctx, bytes.NewReader(packed))
	if err != nil {
		return 0, err
	}
	defer r.Close()

	for {
		f, err := r.Next()
		if errors.Is(err, io.EOF) {
			return size, nil
		}
		if err != nil {
			return size, err
		}
		n, err := io.Copy(io.Discard, f)
		size += n
		if err != nil {
			return size, err
		}
	}
}

func compressed(t testing.TB, plain []byte) []byte {
	t.Helper()
	z, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	return z.EncodeAll(plain, nil)
}

// headers returns the tar headers of a file without its content.
func headers(t testing.TB, h tar.Header) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := tar.NewWriter(&b).WriteHeader(&h); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// paxHeader returns a PAX header without a following file.
func paxHeader(t testing.TB, records map[string]string) []byte {
	t.Helper()
	all := headers(t, tar.Header{Name: "a", PAXRecords: records})
	return all[:len(all)-512]
}

// sparseFile returns an archive with a file that consists of one hole.
func sparseFile(t testing.TB, size int) []byte {
	t.Helper()
	// The tar writer drops GNU.sparse records, so the records are written under a misspelled name
	// that is corrected afterwards.
	pax := paxHeader(t, map[string]string{"GNU.spArse.size": fmt.Sprint(size), "GNU.spArse.numblocks": "1", "GNU.spArse.map": "0,0"})
	return append(bytes.ReplaceAll(pax, []byte("spArse"), []byte("sparse")), headers(t, tar.Header{Name: "a"})...)
}

func TestWorkIsBoundedByBytesReceived(t *testing.T) {
	megabyteOfZeros := compressed(t, make([]byte, 1<<20))
	many := map[string]string{}
	for i := range maxFileHeaders + 1 {
		many[fmt.Sprint("minio.metadata.", i)] = "v"
	}

	for name, c := range map[string]struct {
		packed []byte
		want   string
	}{
		"long name":           {compressed(t, headers(t, tar.Header{Name: strings.Repeat("a", 1_000_000)})), "exceed 64 KiB"},
		"long GNU name":       {compressed(t, headers(t, tar.Header{Name: strings.Repeat("a", 1_000_000), Format: tar.FormatGNU})), "exceed 64 KiB"},
		"endless PAX headers": {bytes.Repeat(compressed(t, bytes.Repeat(paxHeader(t, map[string]string{"a.b": "c"}), 1000)), 1000), "exceed 64 KiB"},
		"many headers":        {headers(t, tar.Header{Name: "a", PAXRecords: many}), "more than 1024 headers"},
		"zeros":               {append(compressed(t, headers(t, tar.Header{Name: "a", Size: 1 << 30})), bytes.Repeat(megabyteOfZeros, 1<<10)...), "expands"},
		"sparse file":         {sparseFile(t, 1<<30), "expands"},
	} {
		size, err := drain(t.Context(), c.packed)
		if !fault.Is(err, fault.Invalid) || !strings.Contains(err.Error(), c.want) || size > 2*freeBytes {
			t.Errorf("%s: %d bytes, %.200v", name, size, err)
		}
	}

	// A large file does not count against the header limit, even if the caller skips its content.
	r, err := Open(t.Context(), bytes.NewReader(append(headers(t, tar.Header{Name: "a", Size: 1 << 20}), make([]byte, 1<<20+1024)...)))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()

	_, first := r.Next()
	if _, second := r.Next(); first != nil || !errors.Is(second, io.EOF) {
		t.Errorf("a skipped file: %v, then %v", first, second)
	}
}

func TestReadingEndsWithTheRequest(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := drain(ctx, archived(t, tar.Header{Name: "a", Typeflag: tar.TypeReg})); !fault.Is(err, fault.Canceled) {
		t.Errorf("got %v", err)
	}
}

// FuzzTarCost reads uncompressed archives under a tight CPU and memory budget.
func FuzzTarCost(f *testing.F) {
	file := string(headers(f, tar.Header{Name: "a"}))
	pax := string(paxHeader(f, map[string]string{"minio.metadata.a": "b"}))
	seeds := []fuzztest.Seed{{Head: file, Unit: file}, {Head: file, Unit: pax, Tail: file}, {Head: file, Unit: pax + file}, {Head: string(sparseFile(f, 1<<30))}}
	fuzztest.Run(f, fuzztest.Budget{}, seeds, func(t *testing.T, plain []byte) {
		if !bytes.HasPrefix(plain, []byte("a\x00")) && !bytes.HasPrefix(plain, []byte("Pax")) {
			t.Skip("possibly compressed")
		}
		wantValidOrInvalid(t, plain)
	})
}

// FuzzCompressedCost reads compressed archives, with a budget that covers the decompressors'
// windows and the allowed expansion.
func FuzzCompressedCost(f *testing.F) {
	// "hello\n", compressed by bzip2.
	const bzip2Stream = "BZh91AY&SY\xc1\xc0\x80\xe2\x00\x00\x01A\x00\x00\x10\x02D\xa0\x000\xcd\x00\xc3F)\x97\x17rE8P\x90\xc1\xc0\x80\xe2"
	const emptyGzip = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03\x03\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	seeds := []fuzztest.Seed{
		{Unit: bzip2Stream}, {Unit: emptyGzip}, {Unit: "\xff\x06\x00\x00S2sTwO"},
		{Unit: string(compressed(f, paxHeader(f, map[string]string{"a.b": "c"})))},
		{Head: string(compressed(f, headers(f, tar.Header{Name: "a", Size: 1 << 30}))), Unit: string(compressed(f, make([]byte, 1<<20)))},
	}
	budget := fuzztest.Budget{Alloc: 8 * freeBytes, AllocPerByte: 8 * maxRatio, CPU: 2 * time.Second, CPUPerByte: 50 * time.Microsecond}
	fuzztest.Run(f, budget, seeds, wantValidOrInvalid)
}

func wantValidOrInvalid(t *testing.T, packed []byte) {
	if _, err := drain(t.Context(), packed); err != nil && !fault.Is(err, fault.Invalid) {
		t.Error(err)
	}
}
