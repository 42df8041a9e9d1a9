//go:build unix

package alerts

import (
	"bytes"
	"crypto/rand"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// startWithDataDisk starts a server that stores its blocks in a directory of their own.
func startWithDataDisk(t *testing.T, in *inbox) (s *harness.Server, disk string) {
	disk = filepath.Join(t.TempDir(), "disk")
	require.NoError(t, os.Mkdir(disk, 0o700))
	return harness.Start(t, append(in.env, "HANGAR_BLOCKS_DATA_DIRS="+disk)...), disk
}

func upload(t *testing.T, s *harness.Server, body []byte) error {
	_, err := harness.SDK(s.S3).PutObject(t.Context(), &s3.PutObjectInput{Bucket: new(harness.Bucket), Key: new("photo"), Body: bytes.NewReader(body)})
	return err
}

func randomBody() []byte {
	body := make([]byte, 100_000)
	rand.Read(body)
	return body
}

// uploadAndCorrupt stores an object, corrupts its block and lets a scrub find that.
func uploadAndCorrupt(t *testing.T, s *harness.Server, body []byte) {
	require.NoError(t, upload(t, s, body))
	s.Stop()
	segments, err := glob.In(s.Dir, "blocks", "segments", "*.seg")
	require.NoError(t, err)
	for _, path := range segments {
		data, err := os.ReadFile(path)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, bytes.ReplaceAll(data, body[:64], make([]byte, 64)), 0o600))
	}
	s.Restart()
	hangar(t, s.Admin, 0, "repair", "scrub", "start", "--wait")
}

func TestLostData(t *testing.T) {
	t.Parallel()
	in, body := newInbox(t), randomBody()
	s := harness.Start(t, in.env...)
	uploadAndCorrupt(t, s, body)
	drill{problem: "lost-data", exit: 1, status: http.StatusOK, repair: func() { require.NoError(t, upload(t, s, body)) }}.run(in, s.Admin)
}

func TestDataDiskDisappears(t *testing.T) {
	t.Parallel()
	in := newInbox(t)
	s, disk := startWithDataDisk(t, in)
	require.NoError(t, upload(t, s, randomBody()))
	require.NoError(t, os.Rename(disk, disk+".unplugged"))
	// An idle server lets its disks sleep, and notices the failure at the next write.
	t.Log("upload without the disk:", upload(t, s, randomBody()))
	drill{problem: "disk-failing", exit: 1, status: http.StatusOK, repair: func() {
		s.Stop()
		require.NoError(t, os.Rename(disk+".unplugged", disk))
		s.Restart()
	}}.run(in, s.Admin)
}
