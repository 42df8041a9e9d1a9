package blockstream

import (
	"bytes"
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
)

var errCommit = errors.New("the staged blocks are lost")

// lossyStore accepts the blocks of an upload, and fails its commit.
type lossyStore struct {
	blockapi.Store
	upload lossyUpload
}

func (s *lossyStore) NewUpload(blockapi.Owner) blockapi.Upload { return &s.upload }

type lossyUpload struct{ written, beforeCommit atomic.Int64 }

func (u *lossyUpload) Write(_ context.Context, _ []byte, named func(object.Hash)) error {
	named(object.Hash{1})
	u.written.Add(1)
	return nil
}

func (u *lossyUpload) Commit(context.Context) error {
	u.beforeCommit.Store(u.written.Load())
	return errCommit
}

func TestFinishFailsUnlessAllBlocksAreCommitted(t *testing.T) {
	p := newPipeline()
	store := &lossyStore{Store: p.blocks}
	p.blocks = store
	w := p.NewWriter(t.Context(), blockapi.Owner{Bucket: object.NewBucketID(), Key: "k", Version: object.NewVersionID()}, Cipher{})
	defer w.Stop()

	in, err := p.ReadFirst(t.Context(), bytes.NewReader(make([]byte, 10*testBlock)), Cipher{})
	if err == nil {
		err = w.WriteAll(in, 1<<30)
	}
	if err == nil {
		_, _, err = w.Finish(false)
	}
	if n := store.upload.beforeCommit.Load(); !errors.Is(err, errCommit) || n != 10 {
		t.Errorf("%d of 10 blocks were written before the commit, and Finish returned %v", n, err)
	}
}
