package segment

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
)

const hardDiskSync = 20 * time.Millisecond

type hardDiskFile struct{ File }

func (hardDiskFile) Sync() error {
	time.Sleep(hardDiskSync)
	return nil
}

// Writers that arrive close together share one sync, and a single writer never waits for others.
func TestWritersShareSyncsOnAHardDisk(t *testing.T) {
	const rounds = 20
	for _, writers := range []int{1, 16} {
		synctest.Test(t, func(t *testing.T) {
			var syncs atomic.Int64
			l := open(t, t.TempDir(), Options{
				OnSync: func(time.Duration) { syncs.Add(1) },
				OpenFile: func(path string, create bool) (File, error) {
					f, err := openOS(path, create, false, false)
					return hardDiskFile{f}, err
				},
			}, nil)

			block := blockapi.Block{Data: []byte("data"), PlainBytes: 4}
			add(t, l, block) // creates the file
			syncs.Store(0)
			began := time.Now()
			var wg sync.WaitGroup

			for i := range writers {
				wg.Go(func() {
					for range rounds {
						time.Sleep(time.Duration(i) * 100 * time.Microsecond)
						add(t, l, block)
					}
				})
			}
			wg.Wait()
			if n, took := syncs.Load(), time.Since(began); n > rounds+1 || writers == 1 && took != rounds*hardDiskSync {
				t.Errorf("%d writers: %d syncs in %v for %d rounds", writers, n, took, rounds)
			}
		})
	}
}
