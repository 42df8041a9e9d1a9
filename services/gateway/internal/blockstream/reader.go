package blockstream

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/spool"
	"hangar.example/hangar.git/services/internal/clientkey"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

// Source is the stored content of an object version.
type Source struct {
	Bucket  object.BucketID
	Version object.VersionID
	Body    record.ObjectBody
	Cipher  Cipher
	// OwnMemory gives the reader a small memory budget of its own instead of the shared one.
	OwnMemory bool
}

// ownBlocks is the budget of a reader with Source.OwnMemory, in blocks.
const ownBlocks = 3

// ErrTampered means that encrypted content failed authentication. It is wrapped in a Corrupt fault.
var ErrTampered = errors.New("it was modified, truncated or moved after it was stored")

func errDecrypt(err error) error {
	return fault.Wrap(fault.Corrupt, errors.Join(ErrTampered, err), "encrypted content")
}

// content locates an object's bytes: either inline data, or a sequence of manifests.
type content struct {
	Cipher
	bucket    object.BucketID
	data      []byte // of an inline object
	manifests []record.Manifest
	// hashes lists the blocks of the only manifest, if the object's row holds that list.
	hashes record.Hashes
}

func contentOf(src Source) content {
	b := &src.Body
	c := content{Cipher: src.Cipher, bucket: src.Bucket}
	switch b.Kind {
	case record.Inline:
		c.data = b.Data
	case record.Listed, record.Paged:
		c.manifests, c.hashes = []record.Manifest{b.Manifest}, b.Hashes
	case record.InParts:
		c.manifests = make([]record.Manifest, len(b.Parts))
		for i, p := range b.Parts {
			c.manifests[i] = p.Manifest
		}
	}
	return c
}

// inline decrypts content that is stored in a row.
func (c *content) inline(data []byte, at clientkey.Place) ([]byte, error) {
	if c.Key == nil {
		return data, nil
	}
	plain, err := c.OpenCopy(data, at) // the row's memory is shared, so do not decrypt in place
	if err != nil {
		return nil, errDecrypt(err)
	}
	return plain, nil
}

// Open returns a reader for length bytes from offset, which must lie within the content. It fetches
// the first block before it returns, so that a missing block is reported before the response has
// begun.
func (p *Pipeline) Open(ctx context.Context, src Source, offset, length int64) (io.ReadCloser, error) {
	c := contentOf(src)
	if c.manifests == nil || length == 0 {
		if length == 0 {
			return inlineReader{bytes.NewReader(nil)}, nil
		}
		data, err := c.inline(c.data, clientkey.Place{Of: src.Version, Last: true})
		if err != nil {
			return nil, err
		}
		return inlineReader{bytes.NewReader(data[offset : offset+length])}, nil
	}
	offset -= src.Body.Skipped
	for len(c.manifests) > 0 && offset >= c.manifests[0].Size {
		offset -= c.manifests[0].Size
		c.manifests = c.manifests[1:]
	}
	memory := p.reads
	if src.OwnMemory {
		memory = newTokens(ownBlocks, 1)
	}
	ctx, cancel := context.WithCancel(ctx)
	r := &reader{p: p, memory: memory, ctx: ctx, cancel: cancel, content: c, skip: offset, unrequested: length, width: min(minWidth, p.cfg.ReadWindow),
		ended: p.BeginRead(src.Version)}
	r.cached = p.cached.Load()
	r.slow = 2*memory.pool.Used() >= memory.capacity // no read-ahead until the client's speed is known
	if err := r.advance(); err != nil {
		return nil, err // advance has released everything
	}
	return r, nil
}

// inlineReader reads content that is in memory.
type inlineReader struct{ *bytes.Reader }

func (inlineReader) Close() error { return nil }

// reader yields a range of an object's content in order, and fetches a few blocks ahead. Read,
// WriteTo and Close must not be called concurrently.
type reader struct {
	p           *Pipeline
	memory      *tokens
	ctx         context.Context
	cancel      context.CancelFunc
	ended       func()        // unregisters the read: see BeginRead
	content                   // the manifests not yet requested completely
	skip        int64         // offset of the next request in manifests[0]
	unrequested int64         // bytes not yet requested
	list        manifestPage  // the page of hashes in use
	ahead       *manifestPage // the next page, which is being prefetched
	window      []*fetch      // requested blocks, in order
	started     chan struct{} // closed once the last background fetch has begun
	width       int           // target length of window: see adapt
	slow        bool          // the next block is requested without read-ahead
	diskBound   bool          // the last block was delayed as by a hard disk
	cached      bool          // the last block came as fast as from the page cache of this machine
	current     *fetch        // the block that the caller is reading
	rest        []byte        // the unread bytes of current
	err         error         // returned by all further reads
}

// manifestPage is one page of a manifest. Its other fields are valid once ready is done.
type manifestPage struct {
	manifest object.ManifestID
	number   int
	page     record.Page
	err      error
	ready    sync.WaitGroup
}

// position is the state from which a reader derives its next request.
type position struct {
	manifests         []record.Manifest
	skip, unrequested int64
}

// fetch is a requested block. Its content and err are valid once arrived is done.
type fetch struct {
	from      position // of the reader before this request
	requested time.Time
	took      time.Duration
	hash      object.Hash
	place     clientkey.Place
	plain     []byte
	lo, hi    int64 // the wanted byte range of plain
	size      int64 // of the whole block, according to the manifest
	foundSize int64 // of the whole block, as it was read
	err       error
	inline    bool // plain comes from a manifest row, and holds no token
	arrived   sync.WaitGroup
	inFlight  atomic.Bool
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		if err := r.advance(); err != nil {
			return 0, err
		}
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// WriteTo implements io.WriterTo, without copying the blocks.
func (r *reader) WriteTo(w io.Writer) (total int64, err error) {
	for {
		if len(r.rest) > 0 {
			n, err := r.writeBlock(w)
			total += int64(n)
			if err != nil {
				return total, err
			}
		}
		if err := r.advance(); err == io.EOF { //nolint:errorlint // ours, never wrapped
			return total, nil
		} else if err != nil {
			return total, err
		}
	}
}

// slowBlock is the time per block above which a client gains nothing from read-ahead.
const slowBlock = 10 * time.Second

// writeBlock writes the rest of the current block to w. If the block goes to the spool, the reader
// holds no memory until the client has caught up.
func (r *reader) writeBlock(w io.Writer) (n int, err error) {
	began, spooled := time.Now(), false
	client, canSpool := w.(spool.Writer)
	if canSpool {
		n, spooled, err = client.WriteOrSpool(r.rest, func() (*spool.File, bool) { return r.p.overflow(r.memory) })
	} else {
		n, err = w.Write(r.rest)
	}
	r.rest = r.rest[n:]
	if spooled {
		r.release()
		if err = client.Drain(); err != nil {
			return n, r.finish(err)
		}
	}
	r.slow = spooled || time.Since(began) > slowBlock
	return n, err
}

// Close cancels the fetches in flight and releases the reader's memory.
func (r *reader) Close() error {
	_ = r.finish(io.ErrClosedPipe) // the error of later reads, not of Close
	return nil
}

// finish cancels the fetches in flight and releases all memory. It returns the reader's final
// error, which is err unless the reader had ended before.
func (r *reader) finish(err error) error {
	r.cancel()
	r.ended()
	r.err = cmp.Or(r.err, err)
	r.release()
	return r.err
}

// release frees the current block and the read-ahead. The next request repeats the read-ahead.
func (r *reader) release() {
	if len(r.window) > 0 {
		from := r.window[0].from
		r.manifests, r.skip, r.unrequested = from.manifests, from.skip, from.unrequested
	}
	r.rest = nil
	r.drop(r.current)
	r.current = nil
	for _, f := range r.window {
		f.arrived.Wait()
		r.drop(f)
	}
	r.window = nil
	if r.ahead != nil {
		r.ahead.ready.Wait()
	}
}

// drop releases the memory of a fetched block.
func (r *reader) drop(f *fetch) {
	if f == nil || f.inline {
		return
	}
	if f.plain != nil {
		r.p.blocks.Recycle(f.plain)
	}
	r.memory.release(r.ctx)
}

// advance sets rest to the next piece of content. It returns io.EOF at the end.
func (r *reader) advance() error {
	if r.err != nil {
		return r.err
	}
	r.drop(r.current)
	r.current = nil
	r.adapt()
	for len(r.window) < r.width && r.unrequested > 0 {
		more, err := r.requestNext()
		if err != nil {
			return r.finish(err)
		}
		if !more {
			break
		}
	}
	if len(r.window) == 0 {
		return r.finish(io.EOF)
	}
	f := r.window[0]
	r.window = r.window[1:]
	began := time.Now()
	f.arrived.Wait()
	r.diskBound = time.Since(began) >= diskWait && time.Since(f.requested) < congestedFetch
	r.cached = f.took < cachedFetch
	r.p.cached.Store(r.cached)
	r.current = f
	if f.err == nil && f.foundSize != f.size {
		f.err = fault.New(fault.Corrupt, "block %s has %d bytes, its list says %d", f.hash, f.foundSize, f.size)
	}
	if f.err != nil {
		return r.finish(f.err)
	}
	r.rest = f.plain[f.lo:f.hi]
	return nil
}

// requestNext requests the next block, and reports whether it did. If the window is not empty, it
// gives up instead of waiting for memory.
func (r *reader) requestNext() (bool, error) {
	for r.manifests[0].Size == 0 {
		r.manifests = r.manifests[1:]
	}
	m := r.manifests[0]
	block := r.skip / m.BlockBytes
	list, err := r.pageOf(m, int(block/int64(m.PageBlocks)))
	if err != nil {
		return false, err
	}
	f := &fetch{lo: r.skip % m.BlockBytes, size: min(m.BlockBytes, m.Size-block*m.BlockBytes)}
	f.from = position{r.manifests, r.skip, r.unrequested}
	f.place = r.place(m.ID, block, block == m.Blocks()-1)
	if list.page.Data != nil {
		f.inline, f.lo, f.size = true, r.skip, m.Size
		if f.plain, err = r.inline(list.page.Data, r.place(m.ID, 0, true)); err != nil {
			return false, err
		}
		f.foundSize = int64(len(f.plain))
	} else if i := int(block % int64(m.PageBlocks)); i < list.page.Hashes.Len() {
		f.hash = list.page.Hashes.At(i)
	} else {
		return false, fault.New(fault.Corrupt, "manifest %s lacks block %d", m.ID, block)
	}
	if !f.inline && len(r.window) > 0 {
		if !r.memory.try(r.ctx) {
			return false, nil
		}
	} else if !f.inline {
		if err := r.memory.acquire(r.ctx); err != nil {
			return false, err
		}
	}
	n := min(f.size-f.lo, r.unrequested)
	f.hi = f.lo + n
	r.unrequested -= n
	r.skip += n
	if r.skip == m.Size {
		r.manifests, r.skip = r.manifests[1:], 0
	}
	r.send(f)
	return true, nil
}

// send fetches a block: synchronously if no other will be requested meanwhile, and otherwise in the background.
func (r *reader) send(f *fetch) {
	alone := len(r.window) == 0 && (r.unrequested == 0 || r.width == 1)
	f.requested = time.Now()
	r.window = append(r.window, f)
	switch {
	case f.inline:
	case alone:
		r.get(f)
	default:
		f.inFlight.Store(true)
		// Go runs the newest goroutine first, which would make a hard disk seek backwards.
		previous, started := r.started, make(chan struct{})
		r.started = started
		f.arrived.Go(func() {
			if previous != nil {
				<-previous
			}
			close(started)
			r.get(f)
			f.inFlight.Store(false)
		})
	}
}

// get fetches the wanted bytes of a block. An encrypted block is fetched whole, because only the
// gateway can authenticate it.
func (r *reader) get(f *fetch) {
	began := time.Now()
	defer func() { f.took = time.Since(began) }()

	if ranged, ok := r.p.blocks.(blockapi.RangeStore); ok && r.Key == nil && f.hi-f.lo < f.size {
		f.plain, f.foundSize, f.err = ranged.GetRange(r.ctx, f.hash, blockapi.Range{Offset: f.lo, Length: f.hi - f.lo})
		f.lo, f.hi = 0, f.hi-f.lo
		return
	}

	f.plain, f.err = r.p.blocks.Get(r.ctx, f.hash)
	if f.err == nil && r.Key != nil {
		plain, err := r.Open(f.plain, f.place)
		if err != nil {
			f.err = errDecrypt(err)
			return
		}
		f.plain = plain
	}
	f.foundSize = int64(len(f.plain))
}

// pageOf returns a page of a manifest, and starts prefetching the next one.
func (r *reader) pageOf(m record.Manifest, number int) (*manifestPage, error) {
	if r.hashes != nil {
		r.list.page.Hashes = r.hashes
		return &r.list, nil
	}
	if r.list.manifest == m.ID && r.list.number == number {
		return &r.list, nil
	}
	next := r.ahead
	if next == nil || next.manifest != m.ID || next.number != number {
		next = &manifestPage{manifest: m.ID, number: number}
		r.load(next)
	}
	next.ready.Wait()
	r.ahead = nil
	if next.err != nil {
		return nil, next.err
	}
	r.list.manifest, r.list.number, r.list.page = next.manifest, next.number, next.page
	r.readAhead(m, number)
	return &r.list, nil
}

// readAhead starts prefetching the manifest page that follows the given one, if the range needs it.
func (r *reader) readAhead(m record.Manifest, number int) {
	end := min(m.Size, int64(number+1)*int64(m.PageBlocks)*m.BlockBytes)
	if r.unrequested <= end-r.skip {
		return
	}
	next := &manifestPage{manifest: m.ID, number: number + 1}
	if end == m.Size {
		rest := r.manifests[1:]
		for len(rest) > 0 && rest[0].Size == 0 {
			rest = rest[1:]
		}
		if len(rest) == 0 {
			return
		}
		next.manifest, next.number = rest[0].ID, 0
	}
	r.ahead = next
	next.ready.Go(func() { r.load(next) })
}

func (r *reader) load(l *manifestPage) {
	l.page, l.err = r.p.Page(r.ctx, r.bucket, l.manifest, l.number)
}
