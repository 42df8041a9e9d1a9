package loss

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// sourcesMaxAge is how long the list of sources is reused while the same processes run.
const sourcesMaxAge = time.Minute

// sourceList caches the sources of all storage nodes.
type sourceList struct {
	mu      iolock.Mutex // guards all fields
	all     []salvage.Source
	hosts   []fleet.Node
	fetched time.Time
}

// Sources lists the directories of former nodes that the running nodes offer. If some nodes fail, it
// returns the sources of the others, and an error.
func (f *Finder) Sources(ctx context.Context) ([]salvage.Source, error) { return f.listSources(ctx, 0) }

func (f *Finder) listSources(ctx context.Context, maxAge time.Duration) ([]salvage.Source, error) {
	hosts := slices.DeleteFunc(slices.Clone(f.Fleet.Cached()), func(n fleet.Node) bool {
		return !n.Up || !slices.Contains(ops.StorageServices, n.Service)
	})

	cache := &f.sources
	cache.mu.Lock()
	defer cache.mu.Unlock()
	sameProcess := func(a, b fleet.Node) bool { return a.ID == b.ID && a.Started.Equal(b.Started) }
	if time.Since(cache.fetched) < maxAge && slices.EqualFunc(hosts, cache.hosts, sameProcess) {
		return cache.all, nil
	}

	ask, cancel := context.WithTimeout(ctx, statesTimeout)
	defer cancel()
	found := make([][]salvage.Source, len(hosts))
	var g errgroup.Group
	for i, host := range hosts {
		g.Go(func() (err error) {
			found[i], err = salvage.List(ask, f.Caller, host.Node)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return slices.Concat(found...), err
	}

	cache.all = slices.Concat(found...)
	cache.hosts = hosts
	cache.fetched = time.Now()
	return cache.all, nil
}

// Progress grows while content is being fetched from sources.
func (f *Finder) Progress() int64 { return f.progress.Load() }

// fromSources calls take for the sources of rows or of blocks, until one has restored the content.
// Content is immutable and a version references it, so this needs no operator. A source that cannot be
// reached counts as absent, like a disk that has not returned.
func (f *Finder) fromSources(ctx context.Context, rows bool, take func(salvage.Source) (found bool, err error)) (restored bool, err error) {
	all, err := f.listSources(ctx, sourcesMaxAge)
	if err != nil {
		f.Log.WarnContext(ctx, "cannot ask every node for former data", "error", err)
	}

	for _, source := range all {
		if source.HasRows != rows {
			continue
		}
		switch found, err := take(source); {
		case found && err == nil:
			return true, nil
		case found:
			return false, err
		case err != nil && ctx.Err() == nil:
			f.Log.WarnContext(ctx, "cannot read former data", "error", err)
		}
	}
	return false, ctx.Err()
}

func (c checker) restoreBlock(ctx context.Context, owner blockapi.Owner, h object.Hash) (bool, error) {
	return c.fromSources(ctx, false, func(source salvage.Source) (bool, error) {
		plain, err := source.Block(ctx, h, func() { c.progress.Add(1) })
		if err != nil || blockcodec.Hash(plain) != h {
			return false, err
		}
		_, err = c.Blocks.Put(ctx, owner, plain)
		if err == nil {
			c.progress.Add(1)
		}
		return true, err
	})
}

// restoreContentRow restores the row that has a version's content apart from its object. It skips a copy
// from before a re-encryption, and never replaces a row of the store.
func (c checker) restoreContentRow(ctx context.Context, at versions.Location, head *record.ObjectHead) (bool, error) {
	key := record.ContentOf(at.Bucket, at.Key, head.Version)
	return c.fromSources(ctx, true, func(source salvage.Source) (bool, error) {
		row, err := source.Get(ctx, key)
		if err != nil || row.Value == nil || row.BodyLost {
			return false, err
		}
		former, _, err := record.DecodeContent(row.Value)
		if err != nil || former.Version != head.Version || former.Seal != head.Seal {
			return false, err
		}

		_, err = c.Rows.Update(ctx, key, func(current metaapi.Row) (*metaapi.Value, error) { return cmp.Or(current.Value, row.Value), nil })
		if err == nil {
			c.progress.Add(1)
			c.Log.InfoContext(ctx, "restored the content of a version from former data", "source", source.String())
		}
		return true, err
	})
}

// RestoreContent brings the manifests and blocks of a version into the store, before its row is
// written. Errors: Corrupt if neither the store nor a source has them; Unavailable or StorageFull without
// a write quorum of block nodes.
func (f *Finder) RestoreContent(ctx context.Context, at versions.Location, v *versions.Found) error {
	c := f.strict()
	c.reference = true
	return c.checkBody(ctx, at, v)
}

// RestorePage checks a page of the store's versions, which restores their lost content from the sources.
// The first cursor is empty, and so is the one after the last page.
func (f *Finder) RestorePage(ctx context.Context, cursor string) (next string, err error) {
	page, err := f.strict().listScanned(ctx, strings.TrimPrefix(cursor, scanCursor))
	if err == nil && len(page.Errors) > 0 {
		err = fault.New(fault.Unavailable, "%s", page.Errors[0])
	}
	return page.Next, err
}

// ReadAll reads every block of every version, and restores unreadable ones from the sources. It fails
// at the first version that stays unreadable.
func (f *Finder) ReadAll(ctx context.Context) error {
	c := f.strict()
	c.readAll = true
	var at position
	for !at.Done {
		items, next, err := c.checkBatch(ctx, at, batchSize)
		for _, it := range items {
			err = cmp.Or(err, it.err)
		}
		if err != nil {
			return err
		}
		at = next
	}
	return nil
}
