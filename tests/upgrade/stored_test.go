package upgrade

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/tests/harness"
)

// fixture returns the paths of a release's packed data directory and of its API responses.
func fixture(commit string) (packed, responses string) {
	return "testdata/" + commit + ".tar.gz", "testdata/" + commit + ".json"
}

// The type `said` holds a release's API responses about its stored data.
type said struct {
	Facts facts `json:"facts"`
	// Load holds the writes that were acknowledged before the server was killed: see store.load.
	Load map[string]int `json:"load"`
}

// TestReleasedDataOpens checks that a data directory left by a killed server of an earlier
// release opens with all its data, on the first start and again on the second.
func TestReleasedDataOpens(t *testing.T) {
	t.Parallel()
	for _, commit := range []string{first, release11, previous} {
		t.Run(commit, func(t *testing.T) { openFixture(t, commit) })
	}
}

func openFixture(t *testing.T, commit string) {
	packed, responses := fixture(commit)
	var want said
	b, err := os.ReadFile(responses)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(b, &want); err != nil {
		t.Fatal(err)
	}
	if len(want.Facts) < 30 || len(want.Load) < 10 {
		t.Fatalf("%s has %d facts and a load of %d", responses, len(want.Facts), len(want.Load))
	}

	dir := filepath.Join(t.TempDir(), "data")
	if err := unpack(packed, dir); err != nil {
		t.Fatal(err)
	}

	ctx := harness.Context(t)
	server := harness.StartOn(t, dir)
	s := &store{t: t, s3: server.S3, k2v: server.K2V, admin: server.Admin}
	for _, start := range []string{"the first", "the second"} {
		for _, wrong := range want.Facts.differences(s.look(ctx)) {
			t.Errorf("%s start: %s", start, wrong)
		}
		s.compareLoad(ctx, want.Load)
		s.awaitLevel(ctx, newest) // the control state now has the current format
		server.Kill()
		server.Restart()
	}
	s.goOn(ctx)
}

func (s *store) compareLoad(ctx context.Context, load map[string]int) {
	s.t.Helper()
	c := s.client()
	for key, size := range load {
		out, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: aws.String(harness.Bucket), Key: &key})
		if err != nil {
			s.t.Errorf("%s: %v", key, err)
			continue
		}
		b, err := io.ReadAll(out.Body)
		if err = errors.Join(err, out.Body.Close()); err != nil || sha256.Sum256(b) != sha256.Sum256(body(size, size)) {
			s.t.Errorf("%s is %d bytes and not as it was: %v", key, len(b), err)
		}
	}
}

// newest is the feature level that an upgraded cluster must reach.
const newest = int(feature.Newest)

func (s *store) awaitLevel(ctx context.Context, want int) {
	s.t.Helper()
	require.Eventually(s.t, fmt.Sprint("feature level ", want), func() error {
		var status struct {
			Level    int      `json:"featureLevel"`
			Outdated []string `json:"outdated"`
		}
		s.call("GET", "GetClusterStatus", nil, &status)
		return require.That(status.Level == want, "got %d; outdated: %v", status.Level, status.Outdated)
	}, require.During(ctx))
}

// goOn completes a multipart upload that the earlier release began.
func (s *store) goOn(ctx context.Context) {
	s.t.Helper()
	c := s.client()
	in := &s3.ListPartsInput{Bucket: aws.String(harness.Bucket), Key: aws.String("unfinished")}
	uploads, err := c.ListMultipartUploads(ctx, &s3.ListMultipartUploadsInput{Bucket: in.Bucket})
	if err != nil || len(uploads.Uploads) != 1 {
		s.t.Fatalf("got %+v, %v; want one upload", uploads, err)
	}

	in.UploadId = uploads.Uploads[0].UploadId
	parts, err := c.ListParts(ctx, in)
	if err != nil {
		s.t.Fatal(err)
	}

	var done types.CompletedMultipartUpload
	for _, p := range parts.Parts {
		done.Parts = append(done.Parts, types.CompletedPart{PartNumber: p.PartNumber, ETag: p.ETag, ChecksumSHA256: p.ChecksumSHA256})
	}

	if _, err := c.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: in.Bucket, Key: in.Key, UploadId: in.UploadId, MultipartUpload: &done}); err != nil {
		s.t.Fatal(err)
	}
	now := s.look(ctx)
	if f := (facts{"parts": now["object "+*in.Bucket+"/parts"]}); !bytes.Contains(now["object "+*in.Bucket+"/unfinished"], []byte(`"size":5255225`)) || f["parts"] == nil {
		s.t.Errorf("completed: %s", now["object "+*in.Bucket+"/unfinished"])
	}
}

// TestMakeStored writes the testdata of TestReleasedDataOpens with the release whose seven-digit commit
// hash is in HANGAR_TEST_MAKE_STORED.
func TestMakeStored(t *testing.T) {
	t.Parallel()
	commit := os.Getenv("HANGAR_TEST_MAKE_STORED")
	if commit == "" {
		t.Skip("HANGAR_TEST_MAKE_STORED is not set")
	}

	packed, responses := fixture(commit)
	ctx := harness.Context(t)
	dir := filepath.Join(t.TempDir(), "data")
	p := startRelease(t, filepath.Join(released(t, commit), "hangar"), dir)
	s := &store{t: t, s3: p.S3, k2v: p.K2V, admin: p.Admin}
	s.fill(ctx)
	if commit != first {
		s.fillVersions(ctx)
	}

	out := said{Facts: s.look(ctx)}
	during, stop := context.WithCancel(ctx)
	time.AfterFunc(time.Second/3, func() { p.Kill(); stop() }) // kills the server under load
	out.Load = s.load(during)
	b, err := json.MarshalIndent(out, "", " ")
	if err == nil {
		err = os.WriteFile(responses, append(b, '\n'), 0o644)
	}
	if err = errors.Join(err, pack(dir, packed)); err != nil {
		t.Fatal(err)
	}
}

func pack(dir, file string) (err error) {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	z, err := gzip.NewWriterLevel(f, gzip.BestCompression)
	if err != nil {
		return err
	}

	w := tar.NewWriter(z)
	if err := w.AddFS(os.DirFS(dir)); err != nil {
		return err
	}
	return errors.Join(w.Close(), z.Close())
}

// unpack extracts a tar.gz file into dir. The files are written as sparse files, because the
// databases preallocate space.
func unpack(file, dir string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()

	z, err := gzip.NewReader(f)
	if err != nil {
		return err
	}

	r := tar.NewReader(z)
	for {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		path := filepath.Join(dir, filepath.FromSlash(h.Name))
		if h.FileInfo().IsDir() {
			err = os.MkdirAll(path, 0o700)
		} else {
			err = write(r, path, h.FileInfo().Mode(), h.Size)
		}
		if err != nil {
			return err
		}
	}
}

func write(r io.Reader, path string, mode fs.FileMode, size int64) (err error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}

	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	page, nothing := make([]byte, 64<<10), make([]byte, 64<<10)
	at := int64(0)
	for {
		n, err := io.ReadFull(r, page)
		if n > 0 && !bytes.Equal(page[:n], nothing[:n]) {
			if _, err := f.WriteAt(page[:n], at); err != nil {
				return err
			}
		}

		at += int64(n)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return f.Truncate(size)
		}
		if err != nil {
			return err
		}
	}
}
