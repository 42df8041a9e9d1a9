package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/blocks/internal/store/compaction"
	"hangar.example/hangar.git/services/blocks/internal/store/rebuild"
	"hangar.example/hangar.git/services/blocks/internal/store/requests"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// TestSimulation runs seeded workloads on a single replica with power loss at any point, process
// crashes, EIO, ENOSPC, flipped bits, and files and directories that vanish and return.
//
// Every acknowledged block must read back. The only exception is a block that the test has corrupted
// or taken away since its last upload: that one must be listed as missing, with its owners.
func TestSimulation(t *testing.T) {
	const recoveredThenCorrupted = 594
	for seed := range uint64(1000) {
		if testing.Short() && seed >= 24 && seed != recoveredThenCorrupted {
			continue
		}
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			newSimulation(t, seed).run()
		})
	}
}

// TestSimulationOfASlowDisk is TestSimulation with redo records and preallocation.
func TestSimulationOfASlowDisk(t *testing.T) {
	const partlyReplayedFileReturns = 834
	for seed := range uint64(1000) {
		if testing.Short() && seed >= 16 && seed != partlyReplayedFileReturns {
			continue
		}
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			newSimulation(t, seed, slowMainDirectory).run()
		})
	}
}

// slowMainDirectory makes a the main directory, and at first the only one that takes blocks.
func slowMainDirectory(s *simulation) {
	s.dir = s.path(0)
	s.opts.Segments.SlowSync = -1
	s.opts.Segments.SegmentBytes = 120_000
	require.NoError(s.t, s.open()) // a new directory cannot be drained
	s.close()
	s.use = [3]string{"", "=ro", "=ro"}
}

func (s *simulation) run() {
	for range 80 {
		s.step()
	}
	s.returnDisk()
	s.reboot(true)
	s.check()
}

type simObject struct {
	owner  blockapi.Owner
	blocks []blockapi.Block
}

func (o simObject) hashes() (all []object.Hash) {
	for _, b := range o.blocks {
		all = append(all, b.Hash)
	}
	return all
}

// unlisted is the use of a directory that is not configured.
const unlisted = "-"

// simulation is a store on a simDisk, and a model of its content.
type simulation struct {
	*world
	t    *testing.T
	rnd  *rand.Rand
	disk *simDisk
	idx  *simIndex
	logs bytes.Buffer
	// The data directories a, b and c are in `disks`. use holds their suffixes, such as "=ro".
	disks     string
	use       [3]string
	freeBytes int64

	objects []simObject // acknowledged, and not deleted
	staged  []simObject // not committed yet; they outlive restarts of the store
	// The blocks that may be unreadable.
	corrupted, absent map[object.Hash]bool
}

func newSimulation(t *testing.T, seed uint64, options ...func(*simulation)) *simulation {
	s := &simulation{
		world: &world{dir: t.TempDir(), verdicts: make(map[blockapi.Owner]blockapi.Verdict), close: func() {}},
		t:     t, rnd: rand.New(rand.NewPCG(seed, 2)), disks: t.TempDir(), disk: newSimDisk(t, seed), freeBytes: 1 << 40,
		corrupted: make(map[object.Hash]bool), absent: make(map[object.Hash]bool),
	}

	s.idx = &simIndex{disk: s.disk}
	s.opts = storage.Options{
		Node: testNode, Buffers: &blockcodec.Buffers{}, Grace: grace, Verifier: s.world, DeadShare: 0.2,
		Clock:   func() time.Duration { return time.Duration(s.clock.Load()) },
		Damaged: func() bool { return s.idx.distrusted },
		Segments: segment.Options{
			SegmentBytes: 40_000, ReserveBytes: 1, OpenFile: s.disk.openFile, SyncDir: s.disk.syncDir,
			FreeBytes: func(string) (int64, error) { return s.freeBytes, nil },
			Log:       slog.New(slog.NewTextHandler(&s.logs, nil)),
		},
	}

	for i := range s.use {
		require.NoError(s.t, os.Mkdir(s.path(i), 0o700))
	}
	s.pass(time.Hour)
	for _, apply := range options {
		apply(s)
	}
	require.NoError(s.t, s.open())
	t.Cleanup(func() { s.close() })
	return s
}

func (s *simulation) path(disk int) string { return filepath.Join(s.disks, string(rune('a'+disk))) }

// open starts the store, and rebuilds a distrusted index as the service does.
func (s *simulation) open() error {
	var config []string
	for i, use := range s.use {
		if use == unlisted {
			continue
		}
		if use == "" {
			use = "=10GB"
		}
		name := s.path(i)
		if name == s.dir {
			name = volume.Main
		}
		config = append(config, name+use)
		s.disk.mount(volume.SegmentsOf(s.path(i)))
	}

	var err error
	s.opts.Directories, err = volume.Parse(strings.Join(config, ","))
	require.NoError(s.t, err)
	st, err := Open(s.dir, s.idx, s.opts)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- st.storage.Committer.Run(ctx) }()
	s.Store, s.close = st, sync.OnceFunc(func() {
		cancel()
		require.NoError(s.t, <-done)
		s.disk.whileHalted(func() { require.NoError(s.t, st.storage.Volumes.Close()) }) // a crash tidies nothing
	})
	if !s.idx.distrusted {
		return nil
	}

	rest := func(context.Context, time.Duration) error { return nil }
	lost := rebuild.Lost{
		Key: func([]byte) bool { return true }, RolledBack: true, Census: s,
		Replicated: func(blockapi.Leaf) bool { return false }, Sole: func(blockapi.Leaf) bool { return true },
	}
	if err = st.Rebuilder.Search(ctx, lost, rest); err == nil {
		err = st.Rebuilder.Reindex(ctx, lost, rest)
	}
	s.idx.distrusted = err != nil
	return err
}

// Owners implements blockapi.Census.
func (s *simulation) Owners(_ context.Context, visit func(blockapi.Owner, []object.Hash) error) error {
	for _, o := range s.objects {
		if err := visit(o.owner, o.hashes()); err != nil {
			return err
		}
	}
	return nil
}

func (s *simulation) stop(powerLoss bool) {
	s.t.Log("stop, power loss:", powerLoss)
	s.close()
	if powerLoss {
		s.disk.powerCycle()
	}
}

// boot starts the store. Sometimes the power fails during the first attempt.
func (s *simulation) boot() {
	if s.rnd.IntN(3) == 0 {
		s.disk.failAfter(s.rnd.IntN(12), errHalted)
		if err := s.open(); !s.disk.halted {
			require.NoError(s.t, err)
		}
		s.stop(true)
	}
	s.disk.failAfter(0, nil)
	require.NoError(s.t, s.open())
}

func (s *simulation) reboot(powerLoss bool) {
	s.stop(powerLoss)
	s.boot()
}

// step runs one operation, often with a fault, or one accident.
func (s *simulation) step() {
	if s.rnd.IntN(6) == 0 {
		accidents := []func(){s.corrupt, s.corrupt, s.loseDisk, s.returnDisk, s.toggleDrain, s.misplaceFile, s.removeOpenFiles, s.toggleSpace}
		i := s.rnd.IntN(len(accidents))
		s.t.Log("accident", i)
		accidents[i]()
		return
	}

	operations := []func() error{
		s.uploadNew, s.uploadNew, s.uploadAgain, s.stage, s.stage, s.commit, s.refill, s.copy, s.delete, s.delete, s.compact, s.compact,
	}
	i := s.rnd.IntN(len(operations))
	failure := []error{nil, nil, nil, errHalted, errHalted, syscall.EIO, syscall.ENOSPC}[s.rnd.IntN(7)]
	s.disk.failAfter(s.rnd.IntN(1<<s.rnd.IntN(6)), failure)
	err := operations[i]()
	s.t.Logf("operation %d with fault %v: %v", i, failure, err)
	if failure == nil {
		require.NoError(s.t, err)
	}

	if s.disk.halted || errors.Is(failure, errHalted) {
		s.reboot(s.rnd.IntN(4) > 0)
		if s.rnd.IntN(2) == 0 { // not always, because reads reveal corruption to the store
			s.check()
		}
	}
	s.disk.failAfter(0, nil)
}

// check asserts the invariant.
func (s *simulation) check() {
	s.t.Helper()
	for _, o := range s.objects {
		for _, want := range o.blocks {
			h := want.Hash
			if s.absent[h] && !s.isListed(h, o.owner) {
				s.mustRead(want) // an absent block is listed before anybody reads it
			}
			if _, err := s.Get(s.t.Context(), h); err == nil || !s.corrupted[h] && !s.absent[h] {
				s.mustRead(want)
			} else if !fault.Is(err, fault.Corrupt) || !s.isListed(h, o.owner) {
				s.t.Fatalf("block %s is unreadable and not listed: %v", h, err)
			}
		}
	}

	if strings.Contains(s.logs.String(), "segment file is damaged") {
		s.t.Fatalf("a file header or an indexed record was not durable: %s", &s.logs)
	}
	sums(s.t, s.world)
	if wrong, err := s.Auditor.RecountLive(s.t.Context(), nil); wrong > 0 || err != nil {
		s.t.Fatalf("the usage of %d segments is wrong: %v", wrong, err)
	}
}

func (s *simulation) mustRead(want blockapi.Block) {
	s.t.Helper()
	if got, err := s.Get(s.t.Context(), want.Hash); err != nil || !bytes.Equal(got.Data, want.Data) {
		s.t.Fatalf("acknowledged block %s does not read back: %v", want.Hash, err)
	}
}

func (s *simulation) isListed(h object.Hash, owner blockapi.Owner) bool {
	known, err := s.Inventory.Describe(h, 1000)
	require.NoError(s.t, err)
	return slices.Contains(s.missing(s.t), h) && slices.Contains(known.Owners, owner)
}

func (s *simulation) newBlocks(count, size int) (blocks []blockapi.Block) {
	for range count {
		plain := make([]byte, size)
		rand.NewChaCha8(blockcodec.Hash(fmt.Append(nil, s.rnd.Uint64()))).Read(plain)
		blocks = append(blocks, blocktest.BlockOf(plain))
	}
	return blocks
}

func (s *simulation) uploadNew() error {
	return s.upload(s.newBlocks(1+s.rnd.IntN(4), 100+s.rnd.IntN(12_000)))
}

// uploadAgain uploads the content of an object again, preferably one that is corrupt.
func (s *simulation) uploadAgain() error {
	for _, o := range s.objects {
		if s.rnd.IntN(10) == 0 || slices.ContainsFunc(o.hashes(), func(h object.Hash) bool { return s.corrupted[h] }) {
			return s.upload(o.blocks)
		}
	}
	return nil
}

func (s *simulation) upload(blocks []blockapi.Block) error {
	o := simObject{blocktest.Owner(), blocks}
	for _, b := range blocks {
		if err := s.Put(s.t.Context(), epoch, o.owner, b); err != nil {
			return err
		}
	}
	s.acknowledge(o)
	return nil
}

// stage continues all unfinished uploads, and may begin another one. It ignores errors, like a
// writer whose retry has succeeded: Commit must notice every loss by itself.
func (s *simulation) stage() (err error) {
	if len(s.staged) < 3 {
		s.staged = append(s.staged, simObject{owner: blocktest.Owner()})
	}
	for i, b := range s.newBlocks(len(s.staged), 9000) {
		s.staged[i].blocks = append(s.staged[i].blocks, b)
		err = errors.Join(err, s.Stager.Stage(s.t.Context(), epoch, s.staged[i].owner, b))
	}
	return err
}

func (s *simulation) commit() error {
	err := s.stage()
	i := s.rnd.IntN(len(s.staged))
	o := s.staged[i]
	s.staged = slices.Delete(s.staged, i, i+1)
	missing, failed := s.Stager.Commit(s.t.Context(), epoch, o.owner, o.hashes())
	if failed == nil && len(missing) == 0 {
		s.acknowledge(o)
	}
	if errors.Is(failed, syscall.EIO) || errors.Is(failed, syscall.ENOSPC) {
		return err // the failed sync of an earlier operation also loses the blocks staged in that file
	}
	return errors.Join(err, failed)
}

func (s *simulation) refill() error {
	o := simObject{blocktest.Owner(), s.newBlocks(4, 5000)}
	err := s.Writer.TakeMany(s.t.Context(), func(take requests.TakeFunc) error {
		for _, b := range o.blocks {
			take(s.t.Context(), o.owner, b) // TakeMany must report the error too
		}
		return nil
	})
	if err == nil {
		s.acknowledge(o)
	}
	return err
}

func (s *simulation) acknowledge(o simObject) {
	s.objects = append(s.objects, o)
	for _, h := range o.hashes() {
		delete(s.corrupted, h)
		delete(s.absent, h)
	}
}

func (s *simulation) copy() error {
	if len(s.objects) == 0 {
		return nil
	}

	o := simObject{blocktest.Owner(), s.objects[s.rnd.IntN(len(s.objects))].blocks}
	missing := s.missing(s.t)
	refused, err := s.Reference(s.t.Context(), epoch, o.owner, o.hashes())
	if err != nil {
		return err
	}
	if want := slices.DeleteFunc(o.hashes(), func(h object.Hash) bool { return !slices.Contains(missing, h) }); !slices.Equal(refused, want) {
		s.t.Fatalf("a copy was refused the blocks %v, want %v", refused, want)
	}
	if len(refused) == 0 {
		s.objects = append(s.objects, o)
	}
	return nil
}

func (s *simulation) delete() error {
	if len(s.objects) == 0 {
		return nil
	}
	i := s.rnd.IntN(len(s.objects))
	o := s.objects[i].owner
	s.objects = slices.Delete(s.objects, i, i+1)
	s.kill(o)
	err := s.Collector.SuspectReleased(s.t.Context(), blockapi.Released{Bucket: o.Bucket, Key: o.Key, Version: o.Version})
	s.pass(2 * grace)
	return errors.Join(err, s.Collector.Collect(s.t.Context()))
}

func (s *simulation) compact() error {
	err := errors.Join(s.Compactor.Compact(s.t.Context()), s.Balancer.Drain(s.t.Context()))
	_, rebalancing := s.Balancer.Rebalance(s.t.Context(), compaction.Rebalanced{})
	return errors.Join(err, rebalancing)
}

// locate returns where a block is stored. The path is empty if the file is not in use.
func (s *simulation) locate(h object.Hash) (path string, at segment.Location) {
	known, _, err := s.storage.Find(h)
	require.NoError(s.t, err)
	for _, d := range s.storage.Volumes.Statuses() {
		if d.Slot == volume.SlotOf(known.Segment) && s.storage.Volumes.Has(known.Segment) {
			path = segment.Path(volume.SegmentsOf(d.Path), known.Segment)
		}
	}
	return path, known.Location
}

func (s *simulation) randomBlock() object.Hash {
	if len(s.objects) == 0 {
		return object.Hash{}
	}
	blocks := s.objects[s.rnd.IntN(len(s.objects))].blocks
	return blocks[s.rnd.IntN(len(blocks))].Hash
}

func (s *simulation) corrupt() {
	h := s.randomBlock()
	if path, at := s.locate(h); path != "" {
		require.NoError(s.t, s.storage.Buffer.Flush()) // a replay cannot tell corruption from a torn write
		s.disk.flipBit(path, at.Offset+s.rnd.Int64N(at.StoredBytes))
		s.corrupted[h] = true
		delete(s.absent, h) // the store may have recovered an absent block from an older copy
	}
}

// takeAway stops the machine, and moves a file or directory out of its reach.
func (s *simulation) takeAway(path string) {
	for _, o := range s.objects {
		for _, h := range o.hashes() {
			if at, _ := s.locate(h); strings.HasPrefix(at, path) {
				s.absent[h] = true
			}
		}
	}
	s.stop(true)
	require.NoError(s.t, os.Rename(path, filepath.Join(s.disks, "unplugged")))
}

func (s *simulation) bringBack(path string) {
	s.stop(true)
	require.NoError(s.t, os.Rename(filepath.Join(s.disks, "unplugged"), path))
	clear(s.absent)
}

func (s *simulation) loseDisk() {
	if i := 1 + s.rnd.IntN(2); !slices.Contains(s.use[:], "=lost") {
		s.takeAway(s.path(i))
		s.use[i] = "=lost"
		s.boot()
		s.check()
	}
}

func (s *simulation) returnDisk() {
	if i := slices.Index(s.use[:], "=lost"); i >= 0 {
		s.bringBack(s.path(i))
		s.use[i] = ""
		s.boot()
	}
}

// misplaceFile runs the store for a while without one of its segment files.
func (s *simulation) misplaceFile() {
	path, _ := s.locate(s.randomBlock())
	if path == "" || slices.Contains(s.use[:], "=lost") {
		return
	}
	s.takeAway(path)
	s.boot()
	s.check()
	require.NoError(s.t, s.compact())
	s.bringBack(path)
	s.boot()
	require.NoError(s.t, s.compact())
	s.check()
}

// removeOpenFiles deletes a directory of segments under the running store, which restores it.
func (s *simulation) removeOpenFiles() {
	dir := volume.SegmentsOf(s.path(0))
	if runtime.GOOS == "windows" || len(s.disk.list(dir)) == 0 { // Windows keeps a directory with open files
		return
	}
	require.NoError(s.t, os.RemoveAll(dir))
	s.disk.dirs[dir] = &simDir{}
	require.NoError(s.t, s.storage.Volumes.Rescue())
}

func (s *simulation) toggleDrain() {
	i := 1 + s.rnd.IntN(2)
	s.use[i] = map[string]string{"": "=ro", "=ro": "", "=lost": "=lost"}[s.use[i]]
	s.reboot(false)
}

// toggleSpace switches between an empty disk and a nearly full one, on which holes are punched.
func (s *simulation) toggleSpace() { s.freeBytes = 1<<40 + 100<<20 - s.freeBytes }

// After a process crash, records may exist only in the page cache. A rebuild of the index relies on
// every record that it finds, so opening the log must make them durable.
func TestRecordsFoundAfterACrashAreDurable(t *testing.T) {
	for seed := range uint64(12) {
		dir := filepath.Join(t.TempDir(), "segments")
		disk := newSimDisk(t, seed)
		disk.mount(dir)
		run := func(use func(*segment.Log) error) {
			l, err := segment.Open(dir, segment.Options{ReserveBytes: 1, OpenFile: disk.openFile, SyncDir: disk.syncDir, Uncut: seed%2 == 0}, nil)
			if err == nil {
				err = errors.Join(use(l), l.Close())
			}
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}

		var at segment.Location
		read := func(l *segment.Log) error { return l.Read(at, make([]byte, at.StoredBytes)) }
		run(func(l *segment.Log) (err error) {
			at, err = l.Append(blocktest.BlockOf(blocktest.Random(1000)))
			return err
		})
		run(read)
		disk.powerCycle()
		run(read)
	}
}
