package drills

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// flip is one bit of a stored file.
type flip struct {
	file, position string
	offset         int
}

var fileNumbers = regexp.MustCompile(`[0-9a-f]*[0-9][0-9a-f]*`)

// kind names a flip without the numbers in its file name.
func (f flip) kind() string { return fileNumbers.ReplaceAllString(f.file, "N") + ": " + f.position }

// positionsIn returns an offset for each kind of position in a file.
func positionsIn(name string, data []byte) map[string]int {
	used := len(bytes.TrimRight(data, "\x00")) // logs are preallocated
	if used == 0 {
		return nil
	}

	at := map[string]int{"first byte": 0, "first third": used / 3, "middle": used / 2, "last byte": used - 1}
	switch filepath.Ext(name) {
	case ".sst":
		indexEnd := len(data) - 8 - int(binary.BigEndian.Uint32(data[len(data)-4:]))
		indexStart := indexEnd - int(binary.BigEndian.Uint32(data[indexEnd:]))
		maps.Copy(at, map[string]int{"index": (indexStart + indexEnd) / 2, "index length": indexEnd + 3, "index checksum": len(data) - 5})
		// A block ends with the length of its checksum, which Snappy mostly stores literally.
		if i := bytes.Index(data[indexStart/2:indexStart], []byte{0, 0, 0, 6}); i >= 0 {
			at["block checksum"] = indexStart/2 + i - 1
			at["block checksum length"] = indexStart/2 + i + 3
		}
	case ".seg":
		at["segment number"] = 23
		for record, start := range map[string]int{"first record": bytes.Index(data, []byte("HBLK")), "last record": bytes.LastIndex(data, []byte("HBLK"))} {
			for field, offset := range map[string]int{"magic": 0, "encoding": 5, "hash": 8, "length": 47, "checksum": 48, "header checksum": 56, "data": 60} {
				if start >= 0 {
					at[record+" "+field] = start + offset
				}
			}
		}
	}
	return at
}

// flipsOf returns one flip of each kind in a data directory, in the largest file of its kind.
func flipsOf(t *testing.T, dir string) map[string]flip {
	flips, sizes := make(map[string]flip), make(map[string]int)
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(filepath.Join(dir, name))
		for position, offset := range positionsIn(name, data) {
			if f := (flip{name, position, offset}); len(data) > sizes[f.kind()] {
				flips[f.kind()], sizes[f.kind()] = f, len(data)
			}
		}
		return err
	}))
	return flips
}

// apply flips the bit, and keeps the file's size and time, as bit rot does.
func (f flip) apply(t *testing.T, dir string) {
	path := filepath.Join(dir, f.file)
	modified := require.Value(os.Stat(path))(t).ModTime()
	Rewrite(t, path, func(data []byte) []byte {
		data[f.offset] ^= 1
		return data
	})
	require.NoError(t, os.Chtimes(path, time.Time{}, modified))
}

// storeEveryKind stores objects in rows, bodies and blocks, in two rounds with a restart in between,
// so that outdated values lie in older tables. It returns the content by key, "" for a deleted one.
func storeEveryKind(t *testing.T, s *harness.Server) map[string]string {
	want := make(map[string]string)
	for round := range 2 {
		c := harness.SDK(s.S3)
		for i := range 60 {
			key, content := smallKey(i), smallContent(100*round+i)
			switch i % 20 {
			case 1:
				content = largeContent(100*round + i)[:3000]
			case 2:
				content = largeContent(100*round + i)
			}
			put(t, c, key, content)
			want[key] = content
		}

		deleted := fmt.Sprintf("deleted/%d", round)
		put(t, c, deleted, "content")
		if round == 0 {
			s.Stop()
			s.Restart()
		}
		require.Value(c.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: aws.String(harness.Bucket), Key: &deleted}))(t)
		want[deleted] = ""
	}
	return want
}

// requireRightOrError reads and lists all objects. Each result must be right, or an error that does not
// claim absence.
func requireRightOrError(t *testing.T, c *s3.Client, want map[string]string) {
	var live []string
	for _, key := range slices.Sorted(maps.Keys(want)) {
		got, err := Get(t.Context(), c, key)
		absent := err != nil && strings.HasPrefix(bucketmodel.ErrorCode(err), "NoSuch")
		if (err == nil || absent) && got != want[key] {
			t.Errorf("%s: got %d bytes and the error %v, want its %d bytes or a failure", key, len(got), err, len(want[key]))
		}
		if want[key] != "" {
			live = append(live, key)
		}
	}

	page, err := c.ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: aws.String(harness.Bucket)})
	if err != nil {
		return // a missing bucket has failed the reads already
	}
	var listed []string
	for _, o := range page.Contents {
		listed = append(listed, *o.Key)
	}
	if !slices.Equal(listed, live) {
		t.Errorf("listing: got %d keys, want %d or a failure", len(listed), len(live))
	}
}

// startsOrRefuses launches the server, and reports whether it serves. It may refuse with an error.
func startsOrRefuses(t *testing.T, s *harness.Server) bool {
	p := s.Launch(nil, "server")
	require.Until(t, "the server serves or exits", func() bool { return p.Ready() || p.Exited() }, require.Within(time.Minute))
	if strings.Contains(p.Output(), "goroutine ") {
		t.Errorf("the server crashed:\n%s", p.Output())
	}
	return p.Ready()
}

// quickFlips are the kinds that a run without HANGAR_LONG tries.
var quickFlips = []string{
	"meta/rows/N.sst: block checksum length",
	"blocks/index/N.sst: index",
	"meta/bodies/N.seg: last record length",
	"blocks/segments/N.seg: last record data",
}

// TestFlippedBitGivesNoWrongRead flips one bit at each kind of position in each kind of file of a single
// server, after a shutdown and after a crash.
func TestFlippedBitGivesNoWrongRead(t *testing.T) {
	t.Parallel()
	for _, end := range harness.Size([]string{"stopped"}, []string{"stopped", "killed"}) {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			s := harness.Start(t)
			want := storeEveryKind(t, s)
			if end == "killed" {
				s.Kill()
			} else {
				s.Stop()
			}
			intact := filepath.Join(t.TempDir(), "intact")
			CopyFolder(t, s.Dir, intact)

			flips := flipsOf(t, intact)
			for _, kind := range harness.Size(quickFlips, slices.Sorted(maps.Keys(flips))) {
				t.Run(strings.ReplaceAll(kind, "/", " "), func(t *testing.T) {
					f, ok := flips[kind]
					if !ok {
						t.Fatal("the store has no such position")
					}
					CopyFolder(t, intact, s.Dir)
					f.apply(t, s.Dir)

					defer s.Kill()
					serves := startsOrRefuses(t, s)
					if !serves && filepath.Ext(f.file) == ".sst" {
						serves = startsOrRefuses(t, s)
						if !serves {
							t.Fatalf("a corrupt table has stopped the server twice:\n%s", s.Output())
						}
					}
					if serves {
						requireRightOrError(t, harness.SDK(s.S3, once), want)
					}
				})
			}
		})
	}
}

func TestNodeIsNotReadyWhileItRestoresRows(t *testing.T) {
	t.Parallel()
	cluster := harness.StartCluster(t, "--meta", "3", "--blocks", "3", "--gateways", "1", "--restart", "100ms")
	storeSmall(t, harness.SDK(cluster.S3[0]))
	nodes := slices.DeleteFunc(slices.Clone(cluster.Processes), func(p harness.ClusterProcess) bool { return p.Service != "meta" })
	node, others := nodes[0], nodes[1:]
	probe := func(path string, want int) func() error {
		return func() error {
			return harness.CheckStatus(t.Context(), http.DefaultClient, "http://"+node.Ops+path, want)
		}
	}

	rows := filepath.Join(cluster.Dir, node.Name, "rows")
	cluster.Signal(node.Name, syscall.SIGKILL) // the restart flushes the node's memtable to table files
	require.Until(t, "tables", func() bool { _, size := findTable(rows); return size > 0 })
	require.Eventually(t, "the node is ready", probe("/health?strict", http.StatusOK))
	cluster.Reload()
	resume := func() {
		for _, other := range others {
			cluster.Signal(other.Name, child.Resume)
		}
	}
	defer resume()
	for _, other := range others {
		cluster.Signal(other.Name, child.Pause)
	}
	CorruptTable(t, rows)
	cluster.Signal(node.Name, syscall.SIGKILL)

	require.Eventually(t, "the node serves, and reports the corruption", func() error {
		health, err := ask(t.Context(), "http://"+node.Ops+"/health")
		return cmp.Or(err, require.That(strings.Contains(health, "rows cannot be read"), "got %s", health), probe("/health", http.StatusOK)())
	})
	require.NoError(t, probe("/health?strict", http.StatusServiceUnavailable)())

	resume()
	require.Eventually(t, "the node is ready again", probe("/health?strict", http.StatusOK))
}
