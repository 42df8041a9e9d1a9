package kv_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/memkv"
)

const hardDiskSync = 20 * time.Millisecond

type hardDisk struct{ kv.Store }

func (d hardDisk) Commit(b *kv.Batch) error {
	time.Sleep(hardDiskSync)
	return d.Store.Commit(b)
}

// Writers that arrive close together share one commit, and a single writer never waits for others.
func TestWritersShareCommitsOnAHardDisk(t *testing.T) {
	const rounds = 20
	for _, writers := range []int{1, 16} {
		synctest.Test(t, func(t *testing.T) {
			c, began := run(t, hardDisk{new(memkv.Store)}), time.Now()
			var wg sync.WaitGroup
			for i := range writers {
				wg.Go(func() {
					for range rounds {
						time.Sleep(time.Duration(i) * 100 * time.Microsecond)
						if err := c.Update(t.Context(), increment("n")); err != nil {
							t.Error(err)
						}
					}
				})
			}
			wg.Wait()
			if n, took := c.Stats().Commits.Load(), time.Since(began); n > rounds+1 || writers == 1 && took != rounds*hardDiskSync {
				t.Errorf("%d writers: %d commits in %v for %d rounds", writers, n, took, rounds)
			}
		})
	}
}
