// Command fill writes the blocks of synthetic objects directly into a stopped block node, for
// benchmarks. The fill command of the metadata service writes the matching rows.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/blocks/internal/store"
	"hangar.example/hangar.git/services/blocks/internal/store/requests"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/internal/synthetic"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/domain/object"
)

func main() {
	dir := flag.String("data", "", "the node's data directory")
	bucket := flag.String("bucket", "", "the bucket's id")
	objects := flag.Int("objects", 1_000_000, "how many objects to write")
	flag.Parse()

	id, err := object.ParseBucketID(*bucket)
	if err == nil {
		err = fill(*dir, id, *objects)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func fill(dir string, bucket object.BucketID, objects int) error {
	node, err := blocks.Identify(dir)
	if err != nil {
		return err
	}

	index, err := badgerkv.Open(filepath.Join(dir, "index"), badgerkv.Options{CacheBytes: 256 << 20, NoSync: true})
	if err != nil {
		return err
	}

	// The clock stands still, so that the node finds all owners as old as itself.
	s, err := store.Open(dir, index, storage.Options{Node: node, Segments: segment.Options{NoSync: true}, Clock: func() time.Duration { return 0 }})
	if err != nil {
		return errors.Join(err, index.Close())
	}

	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()

	err = s.Writer.TakeMany(ctx, func(take requests.TakeFunc) error {
		for i := range objects {
			o := synthetic.New(bucket, i)
			if err := take(ctx, o.Owner, o.Block); err != nil {
				return err
			}
		}
		return nil
	})
	stop()
	return errors.Join(err, <-ended, s.Close(), index.Close())
}
