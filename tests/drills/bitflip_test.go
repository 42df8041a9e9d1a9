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
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/sealkey"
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

// recordFields has an offset in each field of a segment's record: see docs/format/blocks.md.
var recordFields = map[string]int{
	"magic": 0, "format": 4, "encoding": 5, "hash": 8, "plain length": 43, "length": 47, "checksum": 48, "header checksum": 56, "data": 60,
}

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
		maps.Copy(at, map[string]int{"segment format": 9, "segment number": 23, "segment checksum": 28})
		records := map[string]int{
			"first record": bytes.Index(data, []byte("HBLK")),
			"last record":  bytes.LastIndex(data, []byte("HBLK")),
			"redo record":  bytes.LastIndex(data, []byte("hangar redo")) - recordFields["hash"],
		}
		for record, start := range records {
			for field, offset := range recordFields {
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
	var reads sync.WaitGroup // without a quorum, each takes seconds to fail
	defer reads.Wait()

	var live []string
	for _, key := range slices.Sorted(maps.Keys(want)) {
		reads.Go(func() {
			got, err := Get(t.Context(), c, key)
			absent := err != nil && strings.HasPrefix(bucketmodel.ErrorCode(err), "NoSuch")
			if (err == nil || absent) && got != want[key] {
				t.Errorf("%s: got %d bytes and the error %v, want its %d bytes or a failure", key, len(got), err, len(want[key]))
			}
		})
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
	"data/meta/rows/N.sst: block checksum length",
	"data/blocks/index/N.sst: index",
	"data/meta/bodies/N.seg: last record length",
	"data/blocks/segments/N.seg: last record data",
}

// flipStore is a way to make a store. Together, they have every kind of file.
type flipStore struct {
	name string
	// settings may create directories in root, which also has the data directory.
	settings func(t *testing.T, root string) []string
	end      func(*harness.Server)
}

var flipStores = []flipStore{
	{name: "stopped", end: (*harness.Server).Stop},
	{name: "killed", end: (*harness.Server).Kill},
	{ // a keyring, signed records, redo records, and the files of a machine that others may join
		name: "encrypted",
		settings: func(t *testing.T, _ string) []string {
			return []string{"HANGAR_SEAL_KEY=" + sealkey.New().Text(), "HANGAR_BLOCKS_SLOW_DISK=on", "HANGAR_CLUSTER_ADDR=" + harness.FreeAddr(t)}
		},
		end: func(s *harness.Server) {
			s.Hangar("invite")
			s.Kill()
		},
	},
	{
		name: "mirror",
		settings: func(t *testing.T, root string) []string {
			disks := []string{filepath.Join(root, "disk1"), filepath.Join(root, "disk2")}
			for _, disk := range disks {
				require.NoError(t, os.Mkdir(disk, 0o700))
			}
			return []string{"HANGAR_DISKS=" + strings.Join(disks, ",")}
		},
		end: (*harness.Server).Stop,
	},
}

// forEachFlip runs check in a subtest for each kind of flip in the directory part of root, or without
// HANGAR_LONG for quickFlips. All other files of root are intact each time.
func forEachFlip(t *testing.T, root, part string, check func(*testing.T, flip)) {
	intact := filepath.Join(t.TempDir(), "intact")
	CopyFolder(t, root, intact)

	flips := flipsOf(t, filepath.Join(intact, part))
	for _, kind := range harness.Size(quickFlips, slices.Sorted(maps.Keys(flips))) {
		t.Run(strings.ReplaceAll(kind, "/", " "), func(t *testing.T) {
			f, ok := flips[kind]
			if !ok {
				t.Fatal("the store has no such position")
			}
			CopyFolder(t, intact, root)
			f.apply(t, filepath.Join(root, part))
			check(t, f)
		})
	}
}

// TestFlippedBitGivesNoWrongRead flips one bit at each kind of position in each kind of file of a server.
func TestFlippedBitGivesNoWrongRead(t *testing.T) {
	t.Parallel()
	for _, store := range harness.Size(flipStores[:1], flipStores) {
		t.Run(store.name, func(t *testing.T) {
			t.Parallel()
			root := filepath.Join(t.TempDir(), "root")
			require.NoError(t, os.Mkdir(root, 0o700))
			env := []string{"XDG_STATE_HOME=" + filepath.Join(root, "state")}
			if store.settings != nil {
				env = append(env, store.settings(t, root)...)
			}
			s := harness.StartOn(t, filepath.Join(root, "data"), env...)
			want := storeEveryKind(t, s)
			store.end(s)

			forEachFlip(t, root, ".", func(t *testing.T, f flip) {
				defer s.Kill()
				serves := startsOrRefuses(t, s)
				if !serves && filepath.Ext(f.file) == ".sst" {
					t.Fatalf("a corrupt table has stopped the server:\n%s", s.Output())
				}
				if serves {
					requireRightOrError(t, harness.SDK(s.S3, once), want)
				}
			})
		})
	}
}

func TestFlippedBitInASnapshotGivesNoWrongRead(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	root := t.TempDir()
	s := harness.StartOn(t, filepath.Join(root, "data"), "HANGAR_META_SNAPSHOT_DIR="+filepath.Join(root, "snapshots"))
	want := storeEveryKind(t, s)
	s.Hangar("meta", "snapshot")
	s.Stop()
	Remove(t, s.Dir, "meta")
	snapshot := Glob(t, root, "snapshots/2*")[0]
	restore := func() (string, error) {
		return harness.TryCommand(t, nil, harness.Bin(t, "hangar"), "meta", "restore", "--from", snapshot, "--to", filepath.Join(s.Dir, "meta"))
	}

	restored := 0
	forEachFlip(t, root, require.Value(filepath.Rel(root, snapshot))(t), func(t *testing.T, _ flip) {
		defer s.Kill()
		if output, err := restore(); err != nil {
			t.Logf("the restore is refused: %v\n%s", err, output)
			return
		}
		if startsOrRefuses(t, s) {
			restored++
			requireRightOrError(t, harness.SDK(s.S3, once), want)
		}
	})
	if restored == 0 {
		t.Error("no snapshot was restored, although some flips are harmless")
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
