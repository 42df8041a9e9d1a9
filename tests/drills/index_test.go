package drills

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestLostIndexOfBlocks checks that lost entries of the block index are rebuilt from the segment
// files, and that deleted objects stay deleted.
func TestLostIndexOfBlocks(t *testing.T) {
	t.Parallel()
	s, f := startSingle(t)
	f.some("before")
	s.Stop()
	index := filepath.Join(s.Dir, "blocks", "index")
	old := filepath.Join(t.TempDir(), "index")
	CopyFolder(t, index, old)
	s.Restart()

	for _, d := range []struct {
		what string
		do   func()
	}{
		{"the log is gone", func() { Remove(t, index, "*.mem") }},
		{"the index is an old one", func() { CopyFolder(t, old, index) }},
		{"the index is gone", func() { require.NoError(t, os.RemoveAll(index)) }},
	} {
		f.some(d.what)
		f.remove(d.what + "/2")
		s.Kill()
		d.do()
		s.Restart()
		f.hold(d.what) // a read of a block that is not indexed yet is retried
		require.Until(t, "the repair ends", func() bool {
			var status struct{ Warnings []string }
			s.AdminCall("GET", "/v2/GetClusterStatus", nil, &status)
			return len(status.Warnings) == 0
		})
		f.hold(d.what + ", and it is mended")
	}
}

// TestLostIndexInACluster checks that a block node rebuilds a lost index from its own segment files
// instead of fetching the blocks again. A node that lost a segment file must fetch the blocks of
// that file.
func TestLostIndexInACluster(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, "--meta", "3", "--blocks", "3", "--gateways", "1", "--restart", "3s")
	f := &facts{t: t, s3: func() string { return c.S3[0] }, admin: func() string { return c.Admin }}
	f.some("before")
	var nodes []harness.ClusterProcess
	for _, p := range c.Processes {
		if p.Service == "blocks" {
			nodes = append(nodes, p)
		}
	}

	for i, lost := range []string{"index", "segments/0000000000000001.seg"} {
		node, folder := nodes[i], filepath.Join(c.Dir, nodes[i].Name)
		segments := filepath.Join(folder, "segments")
		before := bytesIn(t, segments)
		c.Signal(node.Name, syscall.SIGKILL)
		require.NoError(t, os.RemoveAll(filepath.Join(folder, lost)))
		f.some(lost)
		f.hold("a node has lost " + lost)
		require.Until(t, "the repair ends", func() bool {
			var health struct{ Warnings map[string][]string }
			said, err := ask(t.Context(), "http://"+node.Ops+"/health")
			return err == nil && json.Unmarshal([]byte(said), &health) == nil && len(health.Warnings) == 0
		})

		if lost != "index" {
			require.Until(t, "copy of the lost blocks", func() bool { return bytesIn(t, segments) >= before })
		} else if grown := bytesIn(t, segments) - before; grown > 600_000 { // 400,000 bytes are new objects
			t.Errorf("%d bytes of blocks were fetched again", grown)
		}
	}
	f.hold("everything is mended")
}

// bytesIn returns the total size of the segment files in a folder, without the zeros that are
// preallocated while the disk is slow.
func bytesIn(t *testing.T, folder string) (n int64) {
	t.Helper()
	files, err := os.ReadDir(folder)
	require.NoError(t, err)
	for _, file := range files {
		if data, err := os.ReadFile(filepath.Join(folder, file.Name())); err == nil { // the file may have just been removed
			n += int64(len(bytes.TrimRight(data, "\x00")))
		}
	}
	return n
}
