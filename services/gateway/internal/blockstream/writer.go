package blockstream

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

// Writer stores the content of one object or part as blocks. If the list of block hashes does not
// fit into the object's row, the Writer stores the list in separate manifest rows. A bounded number
// of blocks is in flight while the next block is read, so memory use does not depend on the size of
// the content.
//
// A Writer is not safe for concurrent use. The last method call must be Stop.
type Writer struct {
	p         *Pipeline
	ctx       context.Context
	cancel    context.CancelCauseFunc
	stopWatch func()      // stops watching for an outage
	begun     atomic.Bool // a block is stored, so a brief outage no longer cancels the writer
	owner     blockapi.Owner
	upload    blockapi.Upload // nil if each block is made durable by itself
	cipher    Cipher
	room      int            // bytes of content that fit into a block
	slots     chan struct{}  // one element for each block in flight
	first     chan struct{}  // lets one block be in flight without a slot in the shared semaphore buffers.extra
	inFlight  sync.WaitGroup // blocks and pages being written
	hashing   sync.WaitGroup // blocks that have not been hashed yet

	mu   sync.Mutex
	page record.Hashes // hashes since the last full page; guarded by mu

	size  int64
	pages int // manifest rows written so far

	claimMu    iolock.Mutex
	renewed    time.Time   // last renewal of the claim, or the start of the writer; guarded by claimMu
	claimed    bool        // a claim may exist; guarded by claimMu
	claimTimer *time.Timer // renews the claim on the blocks while a slow link stalls the writer; guarded by claimMu
}

// NewWriter returns a Writer for the blocks of the given object version or part. NewWriter
// generates the manifest id in owner.Manifest.
func (p *Pipeline) NewWriter(ctx context.Context, owner blockapi.Owner, c Cipher) *Writer {
	owner.Manifest = record.NewManifestID(owner.Version, int(owner.Part))
	while, done := ctx, func() {}
	if p.cfg.While != nil {
		while, done = p.cfg.While(ctx, record.ObjectKey(owner.Bucket, owner.Key))
	}

	ctx, cancel := context.WithCancelCause(ctx)
	now := p.cfg.Now()
	w := &Writer{
		p: p, ctx: ctx, cancel: cancel, owner: owner,
		cipher: c, room: c.PlaintextCapacity(int(p.cfg.BlockBytes)),
		slots:   make(chan struct{}, p.cfg.WriteWindow),
		first:   make(chan struct{}, 1),
		renewed: now,
	}

	forget := context.AfterFunc(while, func() {
		if !w.begun.Load() {
			cancel(context.Cause(while))
		}
	})

	w.stopWatch = func() { forget(); done() }
	w.claimMu.Lock()
	defer w.claimMu.Unlock()
	w.claimTimer = time.AfterFunc(p.cfg.ClaimAfter, w.renewPeriodically)
	return w
}

// Owner identifies the object version and the manifest that reference the written blocks.
func (w *Writer) Owner() blockapi.Owner { return w.owner }

// Size returns the number of bytes of content that the writer has read or shared.
func (w *Writer) Size() int64 { return w.size }

// ErrTooLarge means that the content exceeds the limit given to WriteAll.
var ErrTooLarge = errors.New("content too large")

// WriteInline stores small content (see Input.Whole) in the first manifest row instead of a block.
// Call WriteInline instead of WriteAll and Finish.
func (w *Writer) WriteInline(ctx context.Context, in Input) (record.Manifest, error) {
	defer in.Discard(ctx)
	data, err := w.cipher.Seal(in.buf, in.n, w.cipher.place(w.owner.Manifest, 0, true))
	if err != nil {
		return record.Manifest{}, err
	}
	w.size = int64(in.n)
	return w.manifest(), w.p.PutPage(ctx, w.owner, 0, record.Page{Data: data})
}

// WriteAll reads the input to its end and starts writing its blocks. Errors: ErrTooLarge, or the
// unchanged read error of the input.
func (w *Writer) WriteAll(in Input, limit int64) error {
	r := in.rest
	buf := in.buf
	n := in.n
	ended := in.ended
	if uploader, ok := w.p.blocks.(blockapi.Uploader); ok && !ended {
		w.upload = uploader.NewUpload(w.owner)
	}

	for {
		w.size += int64(n)
		if w.size > limit {
			w.p.buffers.recycle(w.ctx, buf)
			return ErrTooLarge
		}
		if n == 0 {
			w.p.buffers.recycle(w.ctx, buf)
		} else if err := w.add(buf, n, ended); err != nil {
			return err
		}

		if ended {
			return nil
		}
		var err error
		if buf, n, ended, err = w.p.receive(w.ctx, r, w.room); errors.Is(err, context.Canceled) {
			return w.failure(err)
		} else if err != nil {
			return err
		}
	}
}

// add starts writing a block, and takes ownership of buf. For encrypted content, the parameter
// `last` must be true for the final block and for no other.
func (w *Writer) add(buf []byte, n int, last bool) error {
	err := w.RenewClaim()
	if err == nil && w.page.Len() == w.p.cfg.PageBlocks {
		err = w.flush()
	}

	var taken chan struct{}
	if err == nil {
		taken, err = w.acquireSlot()
	}
	if err != nil {
		w.p.buffers.recycle(w.ctx, buf)
		return err
	}

	w.mu.Lock()
	at := len(w.page)
	w.page = append(w.page, make([]byte, len(object.Hash{}))...)
	w.mu.Unlock()

	place := w.cipher.place(w.owner.Manifest, int64(w.pages*w.p.cfg.PageBlocks+at/len(object.Hash{})), last)
	w.hashing.Add(1)
	w.inFlight.Go(func() {
		hashed := sync.OnceFunc(w.hashing.Done)
		defer hashed() // also if the write fails before hashing
		defer func() { <-taken; <-w.slots }()

		data, err := w.cipher.Seal(buf, n, place)
		if err != nil {
			w.p.buffers.recycle(w.ctx, buf)
			w.cancel(err)
			return
		}

		err = w.writeBlock(data, func(hash object.Hash) {
			w.mu.Lock()
			copy(w.page[at:], hash[:])
			w.mu.Unlock()
			hashed()
		})

		w.p.buffers.release(w.ctx)
		if err != nil {
			w.cancel(err)
			return
		}
		w.begun.Store(true)
	})
	return nil
}

func (w *Writer) writeBlock(data []byte, named func(object.Hash)) error {
	if w.upload != nil {
		return w.upload.Write(w.ctx, data, named)
	}
	return w.p.blocks.Write(w.ctx, w.owner, data, named)
}

// acquireSlot waits until another block may be in flight. Afterwards the caller must receive from
// both w.slots and the returned channel.
func (w *Writer) acquireSlot() (chan struct{}, error) {
	select {
	case w.slots <- struct{}{}:
	case <-w.ctx.Done():
		return nil, w.failure(w.ctx.Err())
	}

	select {
	case w.first <- struct{}{}:
		return w.first, nil
	default:
	}

	select { // cancellation ends the write that occupies w.first, so this select cannot hang
	case w.first <- struct{}{}:
		return w.first, nil
	case w.p.buffers.extra <- struct{}{}:
		return w.p.buffers.extra, nil
	}
}

// failure returns the cause of the cancellation, such as a failed block write, if the writer has
// been canceled. Otherwise failure returns err.
func (w *Writer) failure(err error) error {
	if w.ctx.Err() != nil {
		return context.Cause(w.ctx)
	}
	return err
}

// drain waits until all writes are durable. The wait can be long on a slow link, so drain then checks
// that the blocks are still protected from garbage collection.
func (w *Writer) drain() error {
	w.inFlight.Wait()
	if err := w.failure(nil); err != nil {
		return err
	}
	if w.upload != nil {
		if err := w.upload.Commit(w.ctx); err != nil {
			return w.failure(err)
		}
	}
	return w.RenewClaim()
}

// flush starts writing the current page of block hashes as a manifest row, concurrently with the
// blocks that the page lists. No reader can find the page before the page and its blocks are
// stored.
func (w *Writer) flush() error {
	w.hashing.Wait()
	if err := w.failure(nil); err != nil {
		return err
	}
	page, number := record.Page{Hashes: w.page}, w.pages
	w.page = nil
	w.pages++
	w.inFlight.Go(func() {
		if err := w.p.PutPage(w.ctx, w.owner, number, page); err != nil {
			w.cancel(err)
		}
	})
	return nil
}

// Finish waits until all blocks and manifest rows are stored. If the list of block hashes fits into
// one row and the parameter `paged` is false, Finish returns the list instead of writing a manifest
// row.
func (w *Writer) Finish(paged bool) (m record.Manifest, hashes record.Hashes, err error) {
	if err := w.RenewClaim(); err != nil {
		return m, nil, err
	}
	if w.pages > 0 || paged {
		if err := w.flush(); err != nil {
			return m, nil, err
		}
	}
	return w.manifest(), w.page, w.drain()
}

// manifest returns the manifest of the written blocks, with their plaintext sizes.
func (w *Writer) manifest() record.Manifest {
	return record.Manifest{ID: w.owner.Manifest, Size: w.size, BlockBytes: int64(w.room), PageBlocks: w.p.cfg.PageBlocks}
}

// Stop cancels the writes in flight and waits for them. Stop reports whether the writer may have
// left a claim row and manifest rows. The caller is responsible for cleaning up these rows and the
// blocks.
func (w *Writer) Stop() (claimed, paged bool) {
	w.cancel(context.Canceled)
	w.stopWatch()
	w.inFlight.Wait()
	w.claimMu.Lock()
	defer w.claimMu.Unlock()
	w.claimTimer.Stop()
	return w.claimed, w.pages > 0
}
