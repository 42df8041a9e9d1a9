package archive

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	"hangar.example/hangar.git/shared/domain/fault"
)

// archived builds a tar archive from headers. Each file contains its own name.
func archived(t testing.TB, headers ...tar.Header) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, h := range headers {
		content := ""
		if h.Typeflag == tar.TypeReg {
			content = h.Name
		}
		h.Size, h.Mode = int64(len(content)), 0o600
		if err := w.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(w, content); err != nil {
			t.Fatal(err)
		}
	}

	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// names reads an archive to its end, and returns the names of its files.
func names(packed io.Reader) (string, error) {
	r, err := Open(context.Background(), packed)
	if err != nil {
		return "", err
	}
	defer r.Close()

	var all strings.Builder
	for {
		f, err := r.Next()
		if errors.Is(err, io.EOF) {
			return all.String(), nil
		}
		if err != nil {
			return all.String(), err
		}
		content, err := io.ReadAll(f)
		if err != nil {
			return all.String(), err
		}
		fmt.Fprintf(&all, "%s=%s%s ", f.Name, content, f.Headers["Content-Type"])
	}
}

func TestReadsEachCompression(t *testing.T) {
	plain := archived(t, tar.Header{Name: "./a", Typeflag: tar.TypeReg}, tar.Header{Name: "/d", Typeflag: tar.TypeDir}, tar.Header{Name: "./", Typeflag: tar.TypeDir},
		tar.Header{Name: "d/b", Typeflag: tar.TypeReg, PAXRecords: map[string]string{"minio.metadata.Content-Type": "!"}})
	for name, pack := range map[string]func(w io.Writer) io.WriteCloser{
		"none": func(w io.Writer) io.WriteCloser {
			return struct {
				io.Writer
				io.Closer
			}{w, io.NopCloser(nil)}
		},
		"gzip": func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
		"s2":   func(w io.Writer) io.WriteCloser { return s2.NewWriter(w) },
		"zstd": func(w io.Writer) io.WriteCloser {
			z, err := zstd.NewWriter(w)
			if err != nil {
				t.Fatal(err)
			}
			return z
		},
	} {
		var b bytes.Buffer
		w := pack(&b)
		if _, err := w.Write(plain); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if got, err := names(&b); err != nil || got != "a=./a d/= d/b=d/b! " {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestInvalidArchivesAreRefused(t *testing.T) {
	whole := archived(t, tar.Header{Name: "a", Typeflag: tar.TypeReg})
	for name, bad := range map[string][]byte{
		"no archive": bytes.Repeat([]byte("x"), 2000), "half of one": whole[:512], "half of a gzip": []byte("\x1f\x8b\x08"), "lz4": []byte("\x04\x22\x4d\x18"),
		"a link":    archived(t, tar.Header{Name: "a", Linkname: "b", Typeflag: tar.TypeSymlink}),
		"a way out": archived(t, tar.Header{Name: "a/../../b", Typeflag: tar.TypeReg}),
	} {
		if got, err := names(bytes.NewReader(bad)); !fault.Is(err, fault.Invalid) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}

	lost := fault.New(fault.Unavailable, "the connection is gone")
	if _, err := names(io.MultiReader(bytes.NewReader(whole[:512]), failing{lost})); !errors.Is(err, lost) {
		t.Errorf("a body that breaks off: %v", err)
	}
}

type failing struct{ error }

func (f failing) Read([]byte) (int, error) { return 0, f.error }

func FuzzNames(f *testing.F) {
	f.Add(archived(f, tar.Header{Name: "a", Typeflag: tar.TypeReg}))
	f.Fuzz(func(t *testing.T, packed []byte) {
		if got, err := names(bytes.NewReader(packed)); err != nil && !fault.Is(err, fault.Invalid) {
			t.Errorf("got %q, %v; want success or Invalid", got, err)
		}
	})
}
