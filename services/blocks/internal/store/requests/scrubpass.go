package requests

import (
	"context"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/shared/blocks/segment"
)

// ScrubPass verifies blocks in disk order. Direct I/O has no read-ahead and would cost a hard disk a
// rotation per block. So the pass evicts each file from the page cache, and uses direct I/O only if
// pages stay. It is not safe for concurrent use.
type ScrubPass struct {
	scanner *bookkeeping.Scanner
	reader  *Reader
	evicted segment.ID // the last file whose eviction has succeeded
}

// NewScrubPass returns a pass that has evicted no file yet.
func NewScrubPass(scanner *bookkeeping.Scanner, reader *Reader) *ScrubPass {
	return &ScrubPass{scanner: scanner, reader: reader}
}

// Step is Scanner.Walk with the result of Reader.Verify for each block.
func (p *ScrubPass) Step(ctx context.Context, c *bookkeeping.Cursor, limit time.Duration, report func(storedBytes int64, err error) error) (more bool, err error) {
	if p.evicted != c.Segment && p.reader.storage.Volumes.EvictSegment(c.Segment) {
		p.evicted = c.Segment
	}
	return p.scanner.Walk(c, limit, func(e segment.Entry) error { return report(p.reader.verify(ctx, e.Hash, p.read)) })
}

func (p *ScrubPass) read(at segment.Location, buf []byte) error {
	if at.Segment == p.evicted {
		return p.reader.storage.Volumes.Read(at, buf)
	}
	return p.reader.storage.Volumes.ReadDirect(at, buf)
}
