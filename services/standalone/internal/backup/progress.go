package backup

import (
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// Progress counts the work of a backup or a restore so far.
type Progress struct {
	// Objects counts the current objects that were processed, and Versions counts the noncurrent
	// versions and delete markers. Bytes is the total size of the objects and versions.
	Objects, Versions, Bytes int64
	// Copied is the size of the blocks that were transferred because the destination lacked them.
	Copied int64
	// Records counts the restored buckets, names and access keys.
	Records int64 `json:"-"`
	// FilesVerified and FilesDeleted count the work of verifying and pruning.
	FilesVerified, FilesDeleted int64 `json:"-"`
}

// counters are a Progress that is safe for concurrent use.
type counters struct {
	objects, versions, bytes, copied, records atomic.Int64
}

func (c *counters) progress() Progress {
	return Progress{Objects: c.objects.Load(), Versions: c.versions.Load(), Bytes: c.bytes.Load(), Copied: c.copied.Load(), Records: c.records.Load()}
}

// count adds rows to the counters. The rows do not need to include their bodies.
func (c *counters) count(rows ...adminapi.Row) error {
	for i := range rows {
		if metaapi.Table(rows[i].Table) != metaapi.Objects {
			continue
		}

		head, err := record.DecodeObjectHead(rows[i].Head)
		if err != nil {
			return err
		}

		c.bytes.Add(head.Size)
		if len(rows[i].Sub) == 0 {
			c.objects.Add(1)
		} else {
			c.versions.Add(1)
		}
	}
	return nil
}

// describeRow returns the name under which a report lists an object, a noncurrent version or a K2V item.
func describeRow(r *adminapi.Row) string {
	if len(r.Sub) == 0 {
		return string(r.Key)
	}
	if metaapi.Table(r.Table) == metaapi.Items {
		return string(r.Key) + " (sort key " + string(r.Sub) + ")"
	}
	return string(r.Key) + " (version " + string(r.Sub) + ")"
}

// reportEvery is the interval between progress reports.
const reportEvery = 500 * time.Millisecond

// report reports progress periodically until the returned function is called.
func report(interval time.Duration, onProgress func(Progress), now func() Progress) (stop func()) {
	if onProgress == nil {
		return func() {}
	}

	done := make(chan struct{})
	var wait sync.WaitGroup
	wait.Go(func() {
		tick := time.Tick(interval)
		for {
			select {
			case <-tick:
				onProgress(now())
			case <-done:
				return
			}
		}
	})
	return func() { close(done); wait.Wait() }
}
