package segment

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/freespace"
	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Options of a Log. Zero values mean the defaults.
type Options struct {
	// SegmentBytes is the size from which a new file is begun; 1 GiB. On a small
	// disk it is less: see fitted.
	SegmentBytes int64
	// ReserveBytes of free space that Append leaves; half of it is open to
	// AppendMoved. 1 GiB.
	ReserveBytes int64
	// KeepCached leaves what was written in the system's page cache, for data
	// that is likely to be read soon.
	KeepCached bool
	// NoSync makes Sync do nothing: a power loss then loses the last records, a
	// crash of the process does not. SyncAll is for before older ones are removed.
	NoSync bool
	// Ordered makes a record that Sync made durable stand for all that were
	// appended before it, in earlier files too: a file is synced before the next
	// one is begun. When a sync fails, or a half written record cannot be taken
	// back, the log takes no more records until it is opened again.
	Ordered bool
	// ZeroAhead keeps zeros written behind the last record, this many bytes when
	// they run out: a Sync that finds its file as long as before, and on the disk,
	// takes a third of the time. Each byte is written twice for it, so it is for
	// logs of small records that are synced often. No more than 1 MiB; 0 means
	// none. Without room for the zeros it does without.
	ZeroAhead int64
	// SlowSync is the duration from which a sync counts as slow: see Log.Slow. While syncs are slow and
	// small, zeros are written ahead in lane 0. 0 means that no disk is slow, and a negative value that
	// every disk is. It is not for Ordered logs.
	SlowSync time.Duration
	// OnSync learns how long each fsync took.
	OnSync func(time.Duration)
	// OnWriteError, unless nil, is called for each failed write or sync of records. It must not wait.
	OnWriteError func(dir string, err error)
	// First is the number after which those of new files begin, for several logs
	// whose numbers must not meet.
	First ID
	// ReadOnly begins no file, cuts none and takes no record: the files are only
	// read, and removed. A directory that is not there is an empty log.
	ReadOnly bool
	// Uncut leaves the last file as it is and begins another one: for who may not know
	// any more how far each holds remembered records.
	Uncut bool
	// KeepTorn leaves the torn end of the last file on disk, where SearchHeaders can inspect it. The
	// caller must call TruncateTorn before it appends.
	KeepTorn bool
	// Log gets what was found wrong in the files.
	Log *slog.Logger

	// OpenFile opens or creates a file; the operating system's by default.
	OpenFile func(path string, create bool) (File, error)
	// SyncDir makes the entries of a directory durable; atomicfile.Sync by default.
	SyncDir func(dir string) error
	// FreeBytes is the free space of the directory's file system; by default the
	// operating system is asked, though not for every record (package freespace).
	FreeBytes func(dir string) (int64, error)
}

func (o Options) withDefaults() Options {
	if o.SegmentBytes <= 0 {
		o.SegmentBytes = 1 << 30
	}
	if o.ReserveBytes <= 0 {
		o.ReserveBytes = 1 << 30
	}
	if o.OnSync == nil {
		o.OnSync = func(time.Duration) {}
	}
	o.ZeroAhead = min(o.ZeroAhead, int64(len(zeros)))
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.SyncDir == nil {
		o.SyncDir = atomicfile.Sync
	}
	if o.OpenFile == nil {
		o.OpenFile = func(path string, create bool) (File, error) {
			return openOS(path, create, o.ReadOnly, o.KeepCached)
		}
	}
	return o
}

// Log is the segments of one directory. Safe for concurrent use.
type Log struct {
	dir   string
	opts  Options
	space *freespace.Gauge
	// vitals and syncs are shared with the files.
	vitals vitals
	syncs  syncHistory
	// bytes is what all files take, diskBytes the size of their file system.
	bytes     atomic.Int64
	diskBytes int64

	// reading counts the running reads of large records. The next prefetchesLeft ones are prefetched.
	reading, prefetchesLeft atomic.Int64

	// intactAt is the time of the directory when all files were in it. It is Rescue's.
	intactAt time.Time
	// rescueErr says why files are not where they were; nil: they are.
	rescueErr atomic.Pointer[error]

	// solid says that the file system gives back whole files only; giving finds that out.
	solid  atomic.Bool
	giving sync.Once

	// appending is held while a record is written; it guards active and next.
	appending iolock.Mutex
	active    [MovedLane + 1]*file // by lane; nil until the next Append begins a file
	next      ID

	mu    sync.RWMutex // guards files
	files map[ID]*file
}

// Open opens the log in dir, creating the directory. durable says how far each
// file is known to hold remembered records: nothing before that end is ever
// cut. Unless Options.Uncut is set, the last file is verified from there, and truncated after its last
// intact record. A corrupt header ends that scan, and in an Ordered log so does corrupt data.
// Options.KeepTorn defers the truncation.
// Damage anywhere else is reported to Options.Log and found again by reads.
// Errors: Denied, Invalid (a newer format), StorageFull, Internal.
func Open(dir string, opts Options, durable map[ID]int64) (*Log, error) {
	l := &Log{
		dir: dir, opts: opts.withDefaults(), space: freespace.New(dir, opts.FreeBytes),
		next: opts.First + 1, files: make(map[ID]*file),
	}
	l.syncs.threshold = opts.SlowSync
	l.prefetchesLeft.Store(firstReads)
	if opts.OnWriteError != nil {
		l.vitals.report = func(err error) { opts.OnWriteError(dir, err) }
	}
	if opts.ReadOnly {
		if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
			return l, nil
		}
		return l.openFiles(durable)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fault.Wrap(fault.Denied, err, "create %s", dir)
	}
	// Makes a just created dir durable in its parent.
	if err := l.opts.SyncDir(filepath.Dir(dir)); err != nil {
		return nil, fault.Wrap(fault.Internal, err, "sync the parent of %s", dir)
	}
	return l.openFiles(durable)
}

// openFiles opens the files that are there. Whoever fails closes the log.
func (l *Log) openFiles(durable map[ID]int64) (*Log, error) {
	ids, err := list(l.dir)
	if err != nil {
		return nil, fault.Wrap(fault.Denied, err, "read %s", l.dir)
	}
	if l.diskBytes, err = freespace.Size(l.dir); err != nil {
		return nil, fault.Wrap(fault.Denied, err, "the size of %s", l.dir)
	}
	l.opts.SegmentBytes = fitSegmentBytes(l.opts.SegmentBytes, l.diskBytes)
	for id := range durable {
		l.next = max(l.next, id+1)
	}
	if len(ids) == 0 {
		return l, nil
	}
	last := ids[len(ids)-1]
	l.next = max(l.next, last+1)
	var g errgroup.Group
	g.SetLimit(loadedAtOnce)
	for _, id := range ids[:len(ids)-1] {
		g.Go(func() error { return l.load(id, durable[id], false) })
	}
	err = g.Wait()
	if err == nil {
		err = l.load(last, durable[last], true)
	}
	if err == nil && !l.opts.KeepTorn {
		err = l.TruncateTorn()
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// loadedAtOnce is how many files are opened at the same time: a disk has many, and each
// is a wait for it.
const loadedAtOnce = 32

// load opens an existing file.
func (l *Log) load(id ID, durable int64, last bool) error {
	path := filepath.Join(l.dir, id.name())
	size, held, err := extent(path)
	if err != nil {
		return fault.Wrap(fault.Denied, err, "the size of %s", path)
	}
	f, err := l.opts.OpenFile(path, false)
	if err != nil {
		return fault.Wrap(fault.Denied, err, "open %s", path)
	}
	s := l.newFile(id, path, f, size, held)
	head := make([]byte, min(size, fileHeader))
	if _, err = f.ReadAt(head, 0); err == nil {
		err = parseFileHeader(id, head)
	}
	switch {
	case fault.Is(err, fault.Invalid):
		return errors.Join(fault.Wrap(fault.Invalid, err, "%s", path), f.Close())
	case err != nil && last && durable == 0 && size <= fileHeader && !l.opts.ReadOnly:
		// The crash came before the file was ready for its first record.
		return errors.Join(f.Close(), fault.Wrap(fault.Internal, os.Remove(path), "remove %s", path))
	case err != nil || size < durable:
		l.damaged(id, "segment file is damaged: it is kept, and its records are read where possible",
			slog.Int64("size", size), slog.Int64("remembered", durable), slog.Any("error", err))
		s.failed = fault.New(fault.Corrupt, "damaged")
	case last && !l.opts.ReadOnly && !l.opts.Uncut:
		if err := l.findTornEnd(s, max(durable, fileHeader), size); err != nil {
			return errors.Join(err, f.Close())
		}
		l.active[0] = s
	case l.opts.Uncut && !l.opts.ReadOnly && size > durable:
		// The caller may come to rely on records that a crashed process left in the page cache.
		if err := f.Sync(); err != nil {
			return errors.Join(fault.Wrap(fault.StorageFull, err, "sync %s", path), f.Close())
		}
	}
	l.mu.Lock()
	l.files[id] = s
	l.mu.Unlock()
	l.bytes.Add(s.written.Load() - s.holes.Load())
	return nil
}

func (l *Log) damaged(id ID, msg string, attrs ...slog.Attr) {
	attrs = append(attrs, slog.String("segment", id.name()))
	l.opts.Log.LogAttrs(context.Background(), slog.LevelError, msg, attrs...)
}

// Append writes b as a record, not yet durable: the caller Syncs before it
// remembers the Location. It does not keep b. The caller must Settle the
// Location once it is remembered or given up: until then the segment is Busy,
// so that nobody takes the record for dead. Errors: StorageFull, and nothing
// was written.
func (l *Log) Append(b blockapi.Block) (Location, error) { return l.append(0, b, l.opts.ReserveBytes) }

// AppendMoved is Append for records whose old place is freed later: it may use
// half of the reserve, so that a full disk can be compacted.
func (l *Log) AppendMoved(b blockapi.Block) (Location, error) {
	return l.append(0, b, l.opts.ReserveBytes/2)
}

// AppendUnreserved is Append for records that free space or are small enough to
// be let into the reserve: the caller has looked how much of it is left. Once
// the log is broken (ErrBroken) it is unknown whether the record was written.
func (l *Log) AppendUnreserved(b blockapi.Block) (Location, error) { return l.append(0, b, 0) }

// ErrBroken says that an Ordered log takes no more records until it is opened
// again. It comes as the cause of a StorageFull.
var ErrBroken = errors.New("the log refuses records until it is reopened")

// AppendMany is Append for several records at once: all of them are written, in
// as few system calls as they fit in, or none. Each must be settled.
func (l *Log) AppendMany(all []blockapi.Block) ([]Location, error) {
	return l.appendMany(all, l.opts.ReserveBytes)
}

// AppendUrgent is AppendMany for the records that the recovery from a full disk needs. It may use a
// part of the reserve, and leaves room for AppendMoved.
func (l *Log) AppendUrgent(all []blockapi.Block) ([]Location, error) {
	return l.appendMany(all, l.urgentReserve())
}

// WritableUrgently is Writable for AppendUrgent.
func (l *Log) WritableUrgently() error {
	if l.opts.ReadOnly {
		return l.Writable()
	}
	return l.room(l.urgentReserve())
}

func (l *Log) urgentReserve() int64 { return l.opts.ReserveBytes / 8 * 5 }

func (l *Log) appendMany(all []blockapi.Block, reserve int64) ([]Location, error) {
	if len(all) == 0 {
		return nil, nil
	}
	records := make([]Entry, len(all))
	if err := l.appendAll(0, all, records, reserve); err != nil {
		return nil, err
	}
	places := make([]Location, len(all))
	for i := range records {
		places[i] = records[i].Location
	}
	return places, nil
}

func (l *Log) append(lane Lane, b blockapi.Block, reserve int64) (Location, error) {
	var record [1]Entry
	if err := l.appendAll(lane, []blockapi.Block{b}, record[:], reserve); err != nil {
		return Location{}, err
	}
	return record[0].Location, nil
}

// appendAll writes blocks, of which there is one at least, and sets the record of
// each. Errors: as Append.
func (l *Log) appendAll(lane Lane, all []blockapi.Block, records []Entry, reserve int64) error {
	if l.opts.ReadOnly {
		return fault.New(fault.StorageFull, "%s accepts no new blocks", l.dir)
	}
	if err := l.rescueErr.Load(); err != nil && errors.Is(*err, errDirectoryGone) {
		return *err // the open file would take the record, and vanish with the process
	}
	size, stored := int64(0), int64(0)
	for i, b := range all {
		e := &records[i]
		*e = Entry{Hash: b.Hash, Encoding: b.Encoding, PlainBytes: b.PlainBytes}
		if e.StoredBytes, e.Checksum = int64(len(b.Data)), b.DataSum; e.Checksum == 0 {
			e.Checksum = Checksum(b.Data)
		}
		size, stored = size+e.RecordBytes(), stored+e.StoredBytes
	}
	if err := l.room(size + reserve); err != nil {
		return err
	}
	l.appending.Lock()
	defer l.appending.Unlock()
	s, err := l.current(lane, size)
	if err != nil {
		return err
	}
	start := s.written.Load()
	end := start
	for i := range records {
		records[i].Segment, records[i].Offset = s.id, end+recordHeader
		end = records[i].End()
	}
	l.vitals.begin(time.Now())
	err = s.write(records, all)
	if err == nil {
		l.pad(s, end)
		l.preallocate(s, end)
		l.writeBehind(s, end)
	}
	l.vitals.end(time.Now(), err)
	if err != nil {
		if cut := l.takeBack(s, start); cut != nil {
			s.spoil(cut)
			if l.opts.Ordered {
				err = errors.Join(ErrBroken, err)
			}
		}
		return fault.Wrap(fault.StorageFull, err, "write to %s", s.path)
	}
	s.written.Store(end)
	l.bytes.Add(size)
	s.unsettled.Add(int64(len(all)))
	l.vitals.writtenBytes.Add(stored)
	return nil
}

// zeros are what ZeroAhead writes.
var zeros [1 << 20]byte

// pad writes zeros behind the last record of s, which ends at end, once none are
// left. The caller holds appending. They are a gain and no more: where they
// cannot be written the next record lengthens the file, and meets the error if
// it lasts.
func (l *Log) pad(s *file, end int64) {
	ahead := min(l.opts.ZeroAhead, l.opts.SegmentBytes-end)
	if end <= s.zeroed || ahead <= 0 || l.opts.NoSync || l.room(ahead+l.opts.ReserveBytes) != nil {
		return
	}
	if _, err := s.f.WriteAt(zeros[:ahead], end); err == nil {
		s.zeroed = end + ahead
	}
}

// takeBack cuts off whatever of a record was half written at start. If not even
// that works, the file is left alone for ever. In an Ordered log it is also made
// certain that a power loss does not bring the record back.
func (l *Log) takeBack(s *file, start int64) error {
	err := s.f.Truncate(start)
	s.zeroed = start
	if err == nil && l.opts.Ordered && !l.opts.NoSync {
		err = s.f.Sync()
	}
	return err
}

// Settle ends what Append began.
func (l *Log) Settle(loc Location) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if s := l.files[loc.Segment]; s != nil {
		s.unsettled.Add(-1)
	}
}

// current returns the file that a record of n bytes goes to. The caller holds
// appending.
func (l *Log) current(lane Lane, n int64) (*file, error) {
	if s := l.active[lane]; s != nil {
		err := s.broken()
		if end := s.written.Load(); err == nil && (end == fileHeader || end+n <= l.opts.SegmentBytes) {
			return s, nil
		}
		if err := l.end(s, err); err != nil {
			return nil, err
		}
	}
	return l.begin(lane)
}

// end leaves a segment as one that is full, or broken by an error. The caller
// holds appending.
func (l *Log) end(s *file, broken error) error {
	if !l.opts.Ordered {
		l.trimPreallocated(s)
		return nil
	}
	err := broken
	if err == nil && !l.opts.NoSync {
		err = s.sync(s.written.Load())
	}
	if err == nil && s.padded {
		// Not synced: zeros that come back are passed over.
		err = s.f.Truncate(s.written.Load())
	}
	if err != nil {
		return fault.Wrap(fault.StorageFull, errors.Join(ErrBroken, err), "%s", s.path)
	}
	return nil
}

// begin makes a new file the one that records go to. The caller holds appending.
func (l *Log) begin(lane Lane) (*file, error) {
	l.active[lane] = nil // full or broken
	s, err := l.create(l.next)
	if err != nil {
		return nil, err
	}
	l.next++
	l.active[lane] = s
	l.bytes.Add(fileHeader)
	l.mu.Lock()
	l.files[s.id] = s
	l.mu.Unlock()
	return s, nil
}

// Seal ends the segment that records are appended to, if id is the one, as if it
// were full: it can be compacted then. Errors: StorageFull.
func (l *Log) Seal(id ID) error {
	l.appending.Lock()
	defer l.appending.Unlock()
	l.closeSideLane(id)
	s := l.active[0]
	if s == nil || s.id != id || s.written.Load() == fileHeader {
		return nil
	}
	if err := l.end(s, s.broken()); err != nil {
		return err
	}
	_, err := l.begin(0)
	return err
}

// create makes a file that is durable, entry in the directory included, before
// anything is written to it.
func (l *Log) create(id ID) (*file, error) {
	path := filepath.Join(l.dir, id.name())
	f, err := l.opts.OpenFile(path, true)
	if err != nil {
		return nil, fault.Wrap(fault.StorageFull, err, "create %s", path)
	}
	header := encodeFileHeader(id)
	_, err = f.WriteAt(header[:], 0)
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = l.opts.SyncDir(l.dir)
	}
	if err != nil {
		return nil, errors.Join(fault.Wrap(fault.StorageFull, err, "begin %s", path), f.Close(), os.Remove(path))
	}
	return l.newFile(id, path, f, fileHeader, fileHeader), nil
}

// newFile wraps a durable file of the given size, of which held bytes are allocated on disk.
func (l *Log) newFile(id ID, path string, f File, size, held int64) *file {
	s := &file{id: id, path: path, f: f, padded: l.opts.ZeroAhead > 0, observe: l.opts.OnSync, vitals: &l.vitals, syncs: &l.syncs}
	s.durable = size
	s.written.Store(size)
	s.holes.Store(max(size-held, 0))
	s.users.Store(1)
	return s
}

// End is where the next record will begin at the earliest: all records so far
// are before it.
func (l *Log) End() (id ID, end int64) {
	l.appending.Lock()
	defer l.appending.Unlock()
	if l.active[0] == nil {
		return l.next, 0
	}
	return l.active[0].id, l.active[0].written.Load()
}

// Sync returns once the record at loc, and all written before it in the same
// file, are on stable storage. Errors: StorageFull: the record may be lost.
func (l *Log) Sync(loc Location) error {
	if l.opts.NoSync {
		return nil
	}
	s, err := l.acquire(loc.Segment)
	if err != nil {
		return err
	}
	return errors.Join(s.sync(loc.End()), s.release())
}

// SyncAll returns once all records that were appended are on stable storage, also with
// NoSync. Errors: StorageFull: some may be lost.
func (l *Log) SyncAll() error {
	for _, seg := range l.Segments() {
		s, err := l.acquire(seg.ID)
		if errors.Is(err, ErrGone) {
			continue
		}
		if err := errors.Join(s.sync(seg.End), s.release()); err != nil {
			return err
		}
	}
	return nil
}

// ErrGone says that a segment is no longer there: the record has moved, and the
// index knows where.
var ErrGone = errors.New("segment has been removed")

func (l *Log) acquire(id ID) (*file, error) {
	l.mu.RLock()
	s := l.files[id]
	l.mu.RUnlock()
	if s == nil || !s.acquire() {
		return nil, ErrGone
	}
	return s, nil
}

// Read fills buf, of length loc.StoredBytes, with a record's data and checks
// it. Errors: ErrGone, Corrupt, Internal.
func (l *Log) Read(loc Location, buf []byte) error {
	s, err := l.acquire(loc.Segment)
	if err != nil {
		return err
	}
	l.vitals.read.Add(int64(len(buf)))
	return errors.Join(l.readAhead(s, loc, buf), s.release())
}

// Has reports whether there is a segment.
func (l *Log) Has(id ID) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.files[id] != nil
}

// Open opens the file of a record for somebody else, who can only read there. What
// the file holds at loc is not checked. Errors: ErrGone, Internal.
func (l *Log) Open(loc Location) (*os.File, error) {
	s, err := l.acquire(loc.Segment)
	if err != nil {
		return nil, err
	}
	if f, ok := s.f.(cachedFile); ok && loc.StoredBytes <= prefetchFrom {
		f.Prefetch(loc.Offset, loc.StoredBytes) // sendfile reads in pieces, and would start the kernel's read-ahead
	}
	s.prefetch(loc)
	f, err := os.Open(s.path)
	l.vitals.read.Add(loc.StoredBytes)
	return f, errors.Join(fault.Wrap(fault.Internal, err, "open a segment"), s.release())
}

// Check reads the header of the record that e describes, and compares: Corrupt
// when it says otherwise. Errors besides: ErrGone, Internal.
func (l *Log) Check(e Entry) error {
	s, err := l.acquire(e.Segment)
	if err != nil {
		return err
	}
	var h [recordHeader]byte
	start := e.Offset - recordHeader
	err = readFull(s, h[:], start)
	if err == nil {
		var found Entry
		if found, err = parseHeader(s.id, start, h[:]); err == nil && found != e {
			err = fault.New(fault.Corrupt, "the record is not the expected one")
		}
		err = fault.Wrap(fault.KindOf(err), err, "%s at %d", s.path, start)
	}
	return errors.Join(err, s.release())
}

// Info describes a segment.
type Info struct {
	ID ID
	// Bytes is the size of all its records, End where the last of them ends.
	Bytes, End int64
	// Busy says that records may still be appended, or were appended and are
	// not settled. What is not busy never becomes so again.
	Busy bool
	// Active says that records are appended to it.
	Active bool
	// Idle says that it is active in a lane other than 0, with all records settled. Such a
	// segment may never fill up.
	Idle bool
	// Unsettled says that it has records which the index may not know yet.
	Unsettled bool
	// HeldBytes is what it takes on the disk, without what was given back.
	HeldBytes int64
}

// Segments lists the files, oldest first.
func (l *Log) Segments() []Info {
	infos := l.infos()
	slices.SortFunc(infos, func(a, b Info) int { return cmp.Compare(a.ID, b.ID) })
	return infos
}

// infos describes the files in no order: writers wait meanwhile, and there may be many.
func (l *Log) infos() []Info {
	l.appending.Lock()
	defer l.appending.Unlock()
	l.mu.RLock()
	defer l.mu.RUnlock()
	infos := make([]Info, 0, len(l.files))
	for id, s := range l.files {
		end, holes := s.written.Load(), s.holes.Load()
		if l.solid.Load() {
			holes = 0 // whatever the file says
		}
		lane, unsettled := slices.Index(l.active[:], s), s.unsettled.Load() > 0
		infos = append(infos, Info{
			ID: id, Bytes: end - fileHeader, End: end, HeldBytes: end - fileHeader - holes,
			Busy: lane >= 0 || unsettled, Active: lane >= 0, Idle: lane > 0 && !unsettled, Unsettled: unsettled,
		})
	}
	return infos
}

// Scan calls visit for each record of a segment in order, without reading its
// data. It returns Corrupt when it came upon something that is no record, after
// having visited all before it, or the error of visit.
func (l *Log) Scan(id ID, visit func(Entry) error) error { return l.ScanFrom(id, 0, visit) }

// ScanFrom is Scan from the end of a record on, 0 for all.
func (l *Log) ScanFrom(id ID, from int64, visit func(Entry) error) error {
	s, err := l.acquire(id)
	if err != nil {
		return err
	}
	_, err = scan(s, max(from, fileHeader), s.written.Load(), visit)
	return errors.Join(err, s.release())
}

// Remove deletes a segment that is not busy. Reads in progress end undisturbed.
func (l *Log) Remove(id ID) error {
	l.mu.Lock()
	s := l.files[id]
	if s == nil {
		l.mu.Unlock()
		return ErrGone
	}
	delete(l.files, id)
	l.mu.Unlock()
	l.bytes.Add(s.holes.Load() - s.written.Load())
	return fault.Wrap(fault.Internal, errors.Join(os.Remove(s.path), s.release()), "remove %s", s.path)
}

// Close closes all files. Callers have ended everything else first.
func (l *Log) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var errs []error
	for _, s := range l.files {
		l.trimPreallocated(s)
		errs = append(errs, s.release())
	}
	clear(l.files)
	return errors.Join(errs...)
}
