// Command fill quickly creates a large store for benchmarks. It writes many small objects directly
// into the database of a stopped metadata node that holds all partitions. One object in a hundred
// is dated a year ago, and the rest are dated now. With -blocks, the objects refer to the blocks that
// the fill command of the block service writes, and a tenth of them have a version id.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/internal/synthetic"
	"hangar.example/hangar.git/services/meta/internal/bodies"
	"hangar.example/hangar.git/services/meta/internal/journal"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/services/meta/internal/snapshot"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	stored "hangar.example/hangar.git/shared/rows/record"
)

func main() {
	dir := flag.String("data", "", "the node's data directory")
	bucket := flag.String("bucket", "", "the bucket's id")
	objects := flag.Int("objects", 1_000_000, "how many objects to write")
	blocks := flag.Bool("blocks", false, "write objects with a block instead of inline objects")
	oldEvery := flag.Int("old-every", 100, "date one in so many objects a year ago")
	flag.Parse()
	id, err := object.ParseBucketID(*bucket)
	if err == nil {
		err = fill(*dir, content{bucket: id, objects: *objects, oldEvery: max(*oldEvery, 1), blocks: *blocks})
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// content describes the objects to write.
type content struct {
	bucket            object.BucketID
	objects, oldEvery int
	blocks            bool
}

func fill(dir string, c content) error {
	base, err := badgerkv.Open(filepath.Join(dir, snapshot.RowsDir), badgerkv.Options{MemTableBytes: 64 << 20, CacheBytes: 64 << 20, NoSync: true})
	if err != nil {
		return err
	}
	store, err := journal.Open(filepath.Join(dir, snapshot.BodiesDir), base, journal.Options{Segments: segment.Options{SegmentBytes: 256 << 20, NoSync: true}})
	if err != nil {
		return errors.Join(err, base.Close())
	}
	return errors.Join(write(store, c), store.Close(), base.Close())
}

// write opens the table on store and writes the objects.
func write(store *journal.Store, c content) error {
	var bits uint8
	err := store.View(func(r kv.Reader) error {
		b, _, err := r.Get(record.BitsKey())
		if err != nil {
			return err
		}
		d, err := record.DecodeDivision(b)
		bits = d.Born
		return err
	})
	if err != nil {
		return err
	}

	writer := kv.NewCommitter(store)
	log, err := bodies.New(store, writer, bodies.Options{DeadShare: 0.5, Log: slog.Default()})
	if err != nil {
		return err
	}

	rows, err := table.Open(store, writer, log, bits, 1)
	if err != nil {
		return err
	}

	writing, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- writer.Run(writing) }()
	err = put(writing, rows, c)
	stop()
	return errors.Join(err, <-ended)
}

// put writes the objects in batches of a few thousand.
func put(ctx context.Context, rows *table.Table, c content) error {
	const writers, atOnce = 4, 4000
	began := time.Now()
	clock := register.NewClock(register.NewNode(), time.Now)
	writing, running := errgroup.WithContext(ctx)
	writing.SetLimit(writers)

	for first := 0; first < c.objects && running.Err() == nil; first += atOnce {
		writing.Go(func() (err error) {
			var batch []metaapi.RowRequest
			add := func(key metaapi.RowKey, value *metaapi.Value) {
				tag := clock.Next(register.Tag{})
				request := register.Request{Kind: register.Apply, Epoch: rows.Epoch(), Row: register.Row{Tag: tag, Op: tag, Value: value}}
				batch = append(batch, metaapi.RowRequest{Key: key, Request: request})
			}
			for i := first; i < min(first+atOnce, c.objects); i++ {
				c.addRows(i, began, add)
			}

			for _, r := range rows.HandleMany(ctx, batch) {
				err = errors.Join(err, r.Err)
			}
			if first%1_000_000 == 0 {
				fmt.Printf("%d objects after %v\n", first, time.Since(began).Round(time.Second))
			}
			return err
		})
	}
	return writing.Wait()
}

// addRows adds the rows of one object.
func (c content) addRows(number int, now time.Time, add func(metaapi.RowKey, *metaapi.Value)) {
	yearAgo := now.AddDate(-1, 0, 0)
	modified := now
	if number%c.oldEvery == 0 {
		modified = yearAgo
	}

	o := synthetic.New(c.bucket, number)
	key := stored.ObjectKey(c.bucket, o.Owner.Key)
	if !c.blocks {
		add(key, small(modified))
		return
	}

	row := o.Row(modified)
	if number%10 == 5 {
		row.Attributes = stored.Attributes{Serial: uint64(modified.UnixMicro()), Named: true, Apart: true}
		add(stored.ContentOf(c.bucket, key.Key, row.Version), stored.NewContent(yearAgo, &row.ObjectHead, row.Content))
	}
	add(key, row.Value())
}

// small returns the row value of a tiny inline object.
func small(modified time.Time) *metaapi.Value {
	data := []byte("small")
	o := stored.Object{ObjectHead: stored.ObjectHead{Version: object.NewVersionID(), Size: int64(len(data)), Modified: modified}}
	body := stored.ObjectBody{Kind: stored.Inline, Data: data}
	o.Content = body.Append(nil, stored.NoChecksum)
	return o.Value()
}
