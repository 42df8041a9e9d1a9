package objects

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/internal/liveset"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
	"hangar.example/hangar.git/shared/runtime/work"
)

// collector tells the block nodes which versions are garbage or still being read, and deletes the
// manifest rows of dead versions.
type collector struct {
	*storage
	verifier *versions.Verifier
	hints    chan hint
}

// Bounds of the queues of hints. A hint that finds no room is dropped: the
// block service finds the dead owner by itself, and Sweep the manifest rows.
const (
	maxHints   = 4096
	maxWaiting = 1 << 15
)

// hint says that a version, or one manifest of it, has probably died.
type hint struct {
	blockapi.Released
	// manifests says that it has manifest rows.
	manifests bool
	// parts says that it was uploaded in parts.
	parts bool
}

// prefix is what the keys of the manifest rows that may have died begin with.
// Other parts of an upload than the one that is meant may still be written.
func (h hint) prefix() string {
	if h.Manifest.IsZero() {
		return record.ManifestPrefix(h.Version)
	}
	return string(h.Manifest[:])
}

func (s *collector) hint(h hint) {
	select {
	case s.hints <- h:
	default:
	}
}

// replaced hints at the versions whose heads a write of version now replaced.
func (s *collector) replaced(at Location, now object.VersionID, w metaapi.Written) {
	for _, b := range w.Replaced {
		head, err := record.DecodeObjectHead(b)
		if err == nil && head.Version != now { // one that cannot be read is the reader's to report
			s.released(at, &head, isSettled(w, b))
		}
	}
}

// released hints that a version has died; settled says that nobody can bring it back.
func (s *collector) released(at Location, head *record.ObjectHead, settled bool) {
	if head.Blocks || head.Manifests {
		s.hint(hint{
			Released:  blockapi.Released{Bucket: at.Bucket, Key: at.Key, Version: head.Version, Settled: settled, Prefixes: head.Prefixes},
			manifests: head.Manifests, parts: head.Parts > 0,
		})
	}
}

// isSettled reports whether nobody can bring back a value that a write replaced.
func isSettled(w metaapi.Written, head []byte) bool {
	return slices.ContainsFunc(w.Settled, func(b []byte) bool { return bytes.Equal(b, head) })
}

// unsettle takes back that versions are settled whose uploads are not known to be gone.
// As long as one is there, after a crash, the object may be made again.
func (s *collector) unsettle(ctx context.Context, hints []hint) {
	ctx, done := context.WithTimeout(ctx, cleanupTime)
	defer done()
	var uploads []metaapi.RowKey
	var of []int
	for i, h := range hints {
		if h.Settled && h.parts {
			uploads, of = append(uploads, record.UploadKey(h.Bucket, h.Key, h.Version)), append(of, i)
		}
	}
	if len(uploads) == 0 {
		return
	}
	for i, got := range s.rows.GetMany(ctx, uploads) {
		hints[of[i]].Settled = got.Err == nil && got.Value == nil
	}
}

// waiting is a hint whose manifest rows may be looked at once due.
type waiting struct {
	due    time.Time
	bucket object.BucketID
	prefix string
}

// Run passes garbage hints to the block nodes, deletes the manifest rows of dead versions and
// reports long reads, until ctx ends.
func (s *collector) Run(ctx context.Context) error {
	var sweeps sync.WaitGroup
	defer sweeps.Wait()
	due := make(chan waiting, maxWaiting)
	for range sweptAtOnce {
		sweeps.Go(func() { s.sweepWaiting(ctx, due) })
	}

	var jobs errgroup.Group
	jobs.Go(func() error { return s.reportLongReads(ctx) })
	jobs.Go(func() error { return s.passHints(ctx, due) })
	return jobs.Wait()
}

const (
	// hintsAtOnce is how many hints are passed on together at most.
	hintsAtOnce = 256
	// hintPause is between two times that hints are passed on, unless there are that many.
	// A block node may get a message each time. Hints that wait are lost with a process that
	// is killed, and then the space of their objects is free a day later.
	hintPause = 10 * time.Millisecond
)

// gather waits for a hint and returns it with those that come until then. When ctx has ended it
// returns what is there, at last nothing.
func (s *collector) gather(ctx context.Context, until time.Time) (hints []hint) {
	select {
	case h := <-s.hints:
		hints = append(hints, h)
	case <-ctx.Done():
	}
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	for len(hints) < hintsAtOnce {
		select {
		case h := <-s.hints:
			hints = append(hints, h)
		case <-ctx.Done():
			if len(s.hints) == 0 {
				return hints
			}
		}
	}
	return hints
}

// passHints passes hints on, and leaves to others what has to wait.
func (s *collector) passHints(ctx context.Context, due chan<- waiting) error {
	for next := (time.Time{}); ; next = time.Now().Add(hintPause) {
		hints := s.gather(ctx, next)
		if len(hints) == 0 {
			return nil
		}
		s.unsettle(ctx, hints)
		released := make([]blockapi.Released, len(hints))
		for i, h := range hints {
			released[i] = h.Released
		}
		s.blocks.Release(context.WithoutCancel(ctx), released...)
		for _, h := range hints {
			if !h.manifests {
				continue
			}
			// A second more than the grace, so that the youngest row is past it.
			select {
			case due <- waiting{s.wallClock().Add(s.cfg.Grace + time.Second), h.Bucket, h.prefix()}:
			default: // Sweep finds them
			}
		}
	}
}

// sweptAtOnce is how many versions' manifest rows are looked at at the same time.
const sweptAtOnce = 8

// sweepWaiting looks at manifest rows once they are due, which they are in order.
func (s *collector) sweepWaiting(ctx context.Context, due <-chan waiting) {
	for {
		select {
		case <-ctx.Done():
			return
		case w := <-due:
			// The wait is bounded, because the clock may have been set back.
			if patience.Sleep(ctx, min(w.due.Sub(s.wallClock()), s.cfg.Grace+time.Second)) != nil {
				return
			}
			s.sweepPrefix(ctx, w)
		}
	}
}

func (s *collector) sweepPrefix(ctx context.Context, w waiting) {
	for after, more := "", true; more; {
		var err error
		after, more, err = s.sweep(ctx, w.bucket, w.prefix, after, s.cfg.Grace, nil)
		if err != nil {
			s.log.WarnContext(ctx, "cannot remove the manifest rows of a deleted version; a sweep will remove them", "error", err)
			return
		}
	}
}

// Sweep looks at a page of a bucket's manifest rows, from after on (empty to
// begin), and removes those whose owner is dead. It returns where to go on.
// One that ends early loses nothing; it is meant for a background worker.
// It skips the versions in live, which may be nil.
func (s *collector) Sweep(ctx context.Context, bucket object.BucketID, after string, live *liveset.Set) (next string, more bool, err error) {
	return s.sweep(ctx, bucket, "", after, s.cfg.SweepAge, live)
}

func (s *collector) sweep(ctx context.Context, bucket object.BucketID, prefix, after string, age time.Duration, live *liveset.Set) (string, bool, error) {
	const pageRows = 500
	page, err := s.rows.Scan(ctx, metaapi.Range{
		Table: metaapi.Manifests, Bucket: bucket, Prefix: prefix,
		FromKey: after, FromExcluded: after != "", Limit: pageRows,
	})
	if err != nil {
		return after, false, err
	}
	if s.cfg.Cluster.KeepManifests() { // only now, because the scan may have waited for a recovery
		return after, false, nil
	}

	var owners []blockapi.Owner // old ones, each once: pages of one manifest are neighbours
	var rows []metaapi.Change
	var of []int
	for _, e := range page.Entries {
		owner, written, err := manifestOwner(bucket, e)
		if err != nil {
			return after, false, err
		}
		after = e.Key
		if s.cfg.Clock.Confirmed().Sub(written) < age || live.Has(owner) {
			continue
		}
		if n := len(owners); n == 0 || owners[n-1] != owner {
			owners = append(owners, owner)
		}
		rows = append(rows, metaapi.Change{
			Key: metaapi.RowKey{Table: metaapi.Manifests, Bucket: bucket, Key: e.Key},
			Decide: func(now metaapi.Row) (*metaapi.Value, error) {
				if now.Value != nil && !bytes.Equal(now.Value.Head, e.Head) { // a restore has written it again
					return now.Value, nil
				}
				return nil, nil
			},
		})
		of = append(of, len(owners)-1)
	}
	judged := s.verifier.VerifyMany(ctx, owners)
	var dead []metaapi.Change
	for i, row := range rows {
		switch j := judged[of[i]]; {
		case j.Err != nil:
			return after, false, j.Err
		case j.Verdict == blockapi.Dead:
			dead = append(dead, row)
		}
	}
	for _, c := range s.rows.UpdateMany(ctx, dead) {
		if c.Err != nil {
			return after, false, c.Err
		}
	}
	return after, page.More, nil
}

func manifestOwner(bucket object.BucketID, e metaapi.Entry) (blockapi.Owner, time.Time, error) {
	id, _, err := record.ParseManifestKey(e.Key)
	if err != nil {
		return blockapi.Owner{}, time.Time{}, err
	}
	head, err := record.DecodeManifestHead(e.Head)
	return blockapi.Owner{
		Bucket: bucket, Key: head.Key, Version: head.Version, Manifest: id, Part: int32(head.Part),
	}, head.Written, err
}

// reportLongReads periodically tells the block nodes which versions are still being read, so that
// they keep the blocks. It returns when ctx ends.
func (s *collector) reportLongReads(ctx context.Context) error {
	return s.cfg.Jobs.Repeat(ctx, "long-reads", work.Schedule{Period: blockapi.ReadingEvery}, func(ctx context.Context) error {
		if versions := s.streams.LongReads(); len(versions) > 0 {
			s.blocks.Reading(ctx, versions)
		}
		return nil
	})
}

// replacedPart hints at the manifests of the part rows that were replaced.
func (s *collector) replacedPart(at Location, upload object.VersionID, now object.ManifestID, w metaapi.Written) {
	for _, b := range w.Replaced {
		old, err := record.DecodePartHead(b)
		if err != nil || old.Manifest.ID == now {
			continue // a head that cannot be read is the reader's to report
		}
		s.hint(hint{
			Released: blockapi.Released{
				Bucket: at.Bucket, Key: at.Key, Version: upload, Manifest: old.Manifest.ID, Settled: isSettled(w, b),
			},
			manifests: true,
		})
	}
}
