// Package blockstream moves object content between the gateway and the block nodes. A Writer splits
// content into blocks, encrypts and stores them, and lists their hashes in a manifest. A reader
// fetches the blocks in order, with read-ahead. Writers and readers keep several blocks in flight,
// within memory budgets that all requests share. When a budget runs low, transfers that wait for a
// slow client move their block to the spool.
//
// The package does not read or write object rows: package objects commits the manifests.
package blockstream

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/spool"
	"hangar.example/hangar.git/services/internal/clientkey"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// Config holds the limits of a Pipeline. The fields are documented in objects.Config, which
// supplies their defaults. Only the fields While and Spool may be left unset.
type Config struct {
	BlockBytes              int64
	PageBlocks              int
	WriteWindow, ReadWindow int
	WriteMemory, ReadMemory int64
	Spool                   *spool.Dir
	ClaimAfter              time.Duration
	While                   func(context.Context, metaapi.RowKey) (_ context.Context, done func())
	Now                     func() time.Time
}

// Pipeline creates writers and readers, and holds the memory budgets that they share. It is safe
// for concurrent use.
type Pipeline struct {
	cfg     Config
	rows    metaapi.Rows
	blocks  blockapi.Store
	log     *slog.Logger
	buffers *buffers // memory of writers
	reads   *tokens  // memory of readers
	active  *activeReads
	// cached is reader.cached of the latest block, and a new reader's first guess.
	cached *atomic.Bool
}

// New returns a Pipeline that writes blocks to the given block store, and manifests and claims (see
// claim.go) to the given metadata store.
func New(rows metaapi.Rows, blocks blockapi.Store, log *slog.Logger, cfg Config) *Pipeline {
	return &Pipeline{
		cfg: cfg, rows: rows, blocks: blocks, log: log,
		buffers: newBuffers(blocks, cfg.WriteMemory, cfg.BlockBytes),
		reads:   newTokens(cfg.ReadMemory, cfg.BlockBytes),
		active:  &activeReads{reads: map[*activeRead]bool{}},
		cached:  new(atomic.Bool),
	}
}

// WithRows returns a Pipeline that shares the memory budgets of p, and uses the given rows for
// manifests and claims.
func (p *Pipeline) WithRows(rows metaapi.Rows) Pipeline {
	view := *p
	view.rows = rows
	return view
}

// InUse returns the number of blocks that writers and readers hold in the shared memory budgets.
func (p *Pipeline) InUse() int64 { return p.buffers.pool.Used() + p.reads.pool.Used() }

// overflow is the spool.Overflow of a memory budget. Transfers that wait for their clients may use
// half of a budget.
func (p *Pipeline) overflow(memory *tokens) (_ *spool.File, scarce bool) {
	scarce = memory.pool.Used() > memory.capacity/2
	if !scarce || p.cfg.Spool == nil {
		return nil, scarce
	}
	return p.cfg.Spool.Create(), true
}

// Cipher encrypts the blocks of one object. The zero value leaves them in plaintext.
type Cipher struct {
	*clientkey.Key
	// Shareable allows copies of an object to share the object's encrypted blocks.
	Shareable bool
}

// place returns the position to which the ciphertext of a block is bound. Blocks that copies of the
// object may share are bound only to the bytes of the manifest id that stay the same in a copy.
func (c Cipher) place(m object.ManifestID, index int64, last bool) clientkey.Place {
	if c.Shareable {
		m = record.ManifestPlace(m)
	}
	return clientkey.Place{Of: m, Index: index, Last: last}
}

// Page reads one page of a manifest. Errors: NotFound.
func (p *Pipeline) Page(ctx context.Context, bucket object.BucketID, id object.ManifestID, number int) (record.Page, error) {
	row, err := p.rows.Get(ctx, record.ManifestKey(bucket, id, number))
	if err != nil {
		return record.Page{}, err
	}
	if row.Value == nil {
		return record.Page{}, fault.New(fault.NotFound, "no page %d of manifest %s", number, id)
	}
	return record.DecodePage(row.Value.Body)
}

// PutPage writes one page of a manifest. Manifest ids are never reused, so no other write can
// conflict with the page.
func (p *Pipeline) PutPage(ctx context.Context, o blockapi.Owner, number int, page record.Page) error {
	head := record.ManifestHead{Key: o.Key, Version: o.Version, Part: int(o.Part), Written: p.cfg.Now().Truncate(time.Millisecond).UTC()}
	value := &metaapi.Value{
		Head: head.Append(nil),
		Body: page.Append(make([]byte, 0, 2+len(page.Hashes)+len(page.Data))),
	}
	_, err := p.rows.Put(ctx, record.ManifestKey(o.Bucket, o.Manifest, number), value)
	return err
}
