package recovery

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

const (
	versionedBucket = "versioned"
	// Batch n writes the keys whose number has bit n%keyBits set, so each combination of batches occurs.
	keyBits     = 4
	inlineBytes = 100
	blockBytes  = 200_000

	requestTimeout = 20 * time.Second
	// replicationTime lets the replicas outside the quorum store a write.
	replicationTime = time.Second
)

// record is the history of an object without versioning, or of one version.
type record struct {
	bucket, key string
	version     *string
	writes      []*write
}

// write is an upload or a permanent deletion.
type write struct {
	batch        int
	content      bucketmodel.Content
	acknowledged bool
	// rows and blocks are the machines that stored the write at the time.
	rows, blocks []*machine
	// mark identifies the block in a segment file. It is nil if it is unknown.
	mark []byte
}

func (w *write) hasBlocks() bool {
	return w.content != bucketmodel.Deletion && w.content.Len() == blockBytes
}

func (w *write) String() string {
	return fmt.Sprintf("\n\tbatch %d: content %v, acknowledged %t, row on %v, content on %v", w.batch, w.content, w.acknowledged, w.rows, w.blocks)
}

func isAcknowledged(w *write) bool { return w.acknowledged }

// survives reports whether a write is certainly intact on the attached machines.
func survives(w *write) bool {
	keeps := func(m *machine) bool { return m.keeps(w.batch) }
	return w.acknowledged && slices.ContainsFunc(w.rows, keeps) && slices.ContainsFunc(w.blocks, keeps)
}

// writeBatch uploads, overwrites and deletes in both buckets, and records the machines that have stored each write.
func (s *story) writeBatch() {
	before := map[*machine][]byte{}
	for _, m := range s.machines {
		if !m.offline && !m.full {
			before[m] = segments(s.t, m.meta)
		}
	}

	batch := map[*record]*write{}
	var all sync.WaitGroup
	for _, bucket := range []string{harness.Bucket, versionedBucket} {
		for number := range 1 << keyBits {
			if number>>(s.batches%keyBits)&1 == 0 {
				continue
			}
			r, w := s.drawWrite(bucket, keyName(bucket, number))
			r.writes = append(r.writes, w)
			batch[r] = w
			all.Go(func() {
				w.acknowledged = s.send(r, w.content) == nil
				if w.hasBlocks() {
					w.mark = s.blockMark(r, w)
				}
			})
		}
	}
	all.Wait()
	time.Sleep(replicationTime)

	for m, journal := range before {
		s.findCopies(batch, m, journal)
	}
	s.c.Logf("batch %d is written", s.batches)
	s.batches++
}

// blockMark returns the content of a write that has just ended, or with encryption the hash of its block.
func (s *story) blockMark(r *record, w *write) []byte {
	if s.encryption == nil {
		return w.content.Bytes()
	}
	if !w.acknowledged {
		return nil
	}

	var bucket struct{ ID string }
	var object adminv2.InspectedObject
	require.NoError(s.t, s.c.Admin("GetBucketInfo?globalAlias="+r.bucket, nil, &bucket))
	require.NoError(s.t, s.c.Admin("InspectObject?bucketId="+bucket.ID+"&key="+r.key, nil, &object))
	newest := slices.MaxFunc(object.Versions, func(a, b adminv2.ObjectVersion) int { return a.Timestamp.Compare(b.Timestamp) })
	return require.Value(hex.DecodeString(newest.Blocks[0].Hash))(s.t)
}

// findCopies searches a machine's files for a batch. The journal is from before the batch.
func (s *story) findCopies(batch map[*record]*write, m *machine, journal []byte) {
	rows, blocks := segments(s.t, m.meta), segments(s.t, m.blocks)
	for r, w := range batch {
		stored := bytes.Count(rows, []byte(r.key)) > bytes.Count(journal, []byte(r.key))
		// The deletion of a version may also log its key in another partition.
		if r.version != nil && w.content == bucketmodel.Deletion {
			stored = stored && slices.Contains(r.writes[0].rows, m)
		}
		if stored {
			w.rows = append(w.rows, m)
		}
		if w.hasBlocks() {
			stored = w.mark != nil && bytes.Contains(blocks, w.mark)
		}
		if stored {
			w.blocks = append(w.blocks, m)
		}
	}
}

// drawWrite chooses the next write of a key, and the record that it belongs to.
func (s *story) drawWrite(bucket, key string) (*record, *write) {
	w := &write{batch: s.batches}
	var latest *record
	for _, r := range s.records {
		if r.key == key && r.addressable() {
			latest = r
		}
	}
	if latest != nil && s.random.IntN(2) == 0 && !latest.deleted() {
		return latest, w
	}

	w.content = bucketmodel.Seeded{Seed: s.random.Uint64(), Size: []int{inlineBytes, blockBytes}[s.random.IntN(2)]}
	if latest == nil || bucket == versionedBucket {
		latest = &record{bucket: bucket, key: key}
		s.records = append(s.records, latest)
	}
	return latest, w
}

// addressable is false for a version whose upload has failed, because its id is unknown.
func (r *record) addressable() bool { return r.bucket != versionedBucket || r.version != nil }

func (r *record) deleted() bool { return r.writes[len(r.writes)-1].content == bucketmodel.Deletion }

func keyName(bucket string, number int) string {
	return fmt.Sprintf("%s-%0*b", bucket, keyBits, number)
}

func (s *story) send(r *record, content bucketmodel.Content) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), requestTimeout)
	defer cancel()

	if content == bucketmodel.Deletion {
		_, err := s.s3.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &r.bucket, Key: &r.key, VersionId: r.version})
		return err
	}
	v, err := bucketmodel.Client{S3: s.s3, Bucket: r.bucket}.Put(ctx, r.key, content)
	if err == nil && r.bucket == versionedBucket {
		r.version = &v.ID
	}
	return err
}
