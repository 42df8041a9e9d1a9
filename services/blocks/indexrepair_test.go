package blocks_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestCorruptIndexIsRepaired checks that a single node recovers a corrupt index from its segments and
// the metadata, wherever the corruption is.
func TestCorruptIndexIsRepaired(t *testing.T) {
	t.Parallel()
	nats, ctl, dir := rpctest.NATS(t), newControl(), t.TempDir()
	id, err := blocks.Identify(dir)
	if err != nil {
		t.Fatal(err)
	}

	ctl.set(ringOf(1, id))
	n := start(t, nats, nil, ctl, dir)
	c := client(t, nats, nil, ctl)
	stored := make(map[object.Hash][]byte)
	ctl.owners = make(map[object.Hash]blockapi.Owner)
	older := t.TempDir()

	for i := range 300 {
		if i == 200 { // a copy of the open index looks like the index after a crash
			if err := os.CopyFS(older, os.DirFS(filepath.Join(dir, "index"))); err != nil {
				t.Fatal(err)
			}
		}
		plain := blocktest.Random(1000 + i)
		owner := blocktest.Owner()
		h, err := c.Put(t.Context(), owner, plain)
		if err != nil {
			t.Fatal(err)
		}
		stored[h], ctl.owners[h] = plain, owner
	}

	for _, at := range []float64{0.1, 0.6, 0.9, 0, inLog, noLog, emptyLog, noIndex, oldIndex} {
		killed := t.TempDir()
		if err := os.CopyFS(killed, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		if err := n.stop(); err != nil {
			t.Fatal(err)
		}
		if at < 0 {
			dir = killed
		}

		switch at {
		case noIndex, oldIndex:
			index := filepath.Join(dir, "index")
			err := os.RemoveAll(index)
			if at == oldIndex && err == nil {
				err = os.CopyFS(index, os.DirFS(older))
			}
			if err != nil {
				t.Fatal(err)
			}
		default:
			damage(t, dir, at)
		}

		n = start(t, nats, nil, ctl, dir)
		require.Eventually(t, fmt.Sprintf("the corruption at %v is repaired", at), func() error {
			missing := 0
			for h, plain := range stored {
				if got, err := c.Get(t.Context(), h); err != nil || !bytes.Equal(got, plain) {
					missing++
				}
			}
			warnings := n.telemetry.Health.Check(t.Context()).Warnings
			return require.That(missing == 0 && len(warnings) == 0, "%d of %d blocks are missing, with warnings %v", missing, len(stored), warnings)
		})

		operator := nodeapi.Remote{Caller: rpctest.Connect(t, nats, rpc.Options{}), Service: "blocks", Node: id}
		for h, owner := range ctl.owners {
			if info, err := operator.BlockInfo(t.Context(), h.String()); err != nil || len(info.Owners) != 1 || info.Owners[0].Key != owner.Key {
				t.Fatalf("damage at %v: a block is kept for %+v, %v", at, info.Owners, err)
			}
		}
	}
}

// These constants select a fault in the index of a killed node, and take the place of a position in
// a table file. In three faults, the memtable log is corrupt in the middle, missing, or all zeros.
// In the other two, the whole index is missing or is replaced by an older copy.
const (
	inLog = -1 - iota
	noLog
	emptyLog
	noIndex
	oldIndex
)

// damage overwrites 64 bytes in the largest table file of the index. The position is given as a
// fraction of the file's size. The position 0 truncates the file to half its size. The special
// positions inLog, noLog and emptyLog affect the memtable log instead.
func damage(t *testing.T, dir string, at float64) {
	t.Helper()
	files := "*.sst"
	switch at {
	case inLog, noLog, emptyLog:
		files = "*.mem"
	}

	tables, err := glob.In(dir, "index", files)
	if err != nil || len(tables) == 0 {
		t.Fatal(tables, err)
	}

	var largest string
	var size int64
	for _, path := range tables {
		if info, err := os.Stat(path); err == nil && info.Size() > size {
			largest, size = path, info.Size()
		}
	}

	switch at {
	case noLog:
		if err := os.Remove(largest); err != nil {
			t.Fatal(err)
		}
		return
	case emptyLog:
		if err := os.WriteFile(largest, make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
		return
	case 0:
		if err := os.Truncate(largest, size/2); err != nil {
			t.Fatal(err)
		}
		return
	case inLog:
		b, err := os.ReadFile(largest)
		if err != nil {
			t.Fatal(err)
		}
		at = float64(len(bytes.TrimRight(b, "\x00"))) / 2 / float64(size)
	}

	f, err := os.OpenFile(largest, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	if _, err := f.WriteAt(bytes.Repeat([]byte{0xa5, 0x17}, 32), int64(at*float64(size))); err != nil {
		t.Fatal(err)
	}
}

// TestBlocksOfALostFile checks that a block is reported as lost if its only copy was in a missing
// segment file. The warning survives a restart, and ends when the content is stored again.
func TestBlocksOfALostFile(t *testing.T) {
	t.Parallel()
	nats, ctl, dir := rpctest.NATS(t), newControl(), t.TempDir()
	id, err := blocks.Identify(dir)
	if err != nil {
		t.Fatal(err)
	}

	ctl.set(ringOf(1, id))
	n := start(t, nats, nil, ctl, dir)
	c := client(t, nats, nil, ctl)
	plain, owner := blocktest.Random(5000), blocktest.Owner()
	h, err := c.Put(t.Context(), owner, plain)
	if err != nil {
		t.Fatal(err)
	}

	ctl.owners = map[object.Hash]blockapi.Owner{h: owner}
	if err := n.stop(); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, "segments", "0000000000000001.seg")); err != nil {
		t.Fatal(err)
	}

	await := func(want string) {
		t.Helper()
		require.Eventually(t, fmt.Sprintf("the warning %q", want), func() error {
			got := fmt.Sprint(n.telemetry.Health.Check(t.Context()).Warnings)
			return require.That(got == "map[]" && want == "" || want != "" && strings.Contains(got, want), "got %s", got)
		})
	}

	for range 2 {
		n = start(t, nats, nil, ctl, dir)
		await("data is lost")
		if _, err := c.Get(t.Context(), h); err == nil {
			t.Fatal("it is still there")
		}
		if err := n.stop(); err != nil {
			t.Fatal(err)
		}
	}

	n = start(t, nats, nil, ctl, dir)
	if _, err := c.Put(t.Context(), blocktest.Owner(), plain); err != nil {
		t.Fatal(err)
	}

	await("")
	if got, err := c.Get(t.Context(), h); err != nil || !bytes.Equal(got, plain) {
		t.Error(len(got), err)
	}
}
