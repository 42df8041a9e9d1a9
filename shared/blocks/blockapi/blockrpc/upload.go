package blockrpc

import (
	"context"
	"slices"
	"sync"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// upload stages the blocks whose only replica runs in this process. All other blocks are durable
// when Write returns: the writer does not keep staged blocks, so the restart of another process
// would fail an upload that can otherwise continue.
type upload struct {
	client *Client
	owner  blockapi.Owner

	mu     sync.Mutex
	staged map[stagingTarget][]object.Hash // guarded by mu
}

// stagingTarget is a node, and the epoch of the ring by which it was chosen.
type stagingTarget struct {
	node  object.NodeID
	epoch uint64
}

// NewUpload implements blockapi.Uploader.
func (c *Client) NewUpload(owner blockapi.Owner) blockapi.Upload {
	return &upload{client: c, owner: owner, staged: make(map[stagingTarget][]object.Hash)}
}

func (u *upload) Write(ctx context.Context, buf []byte, named func(object.Hash)) error {
	return u.client.write(ctx, u.owner, buf, named, u)
}

func (u *upload) recordStaged(at stagingTarget, h object.Hash) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.staged[at] = append(u.staged[at], h)
}

func (u *upload) Commit(ctx context.Context) error {
	for at, all := range u.staged {
		for hashes := range slices.Chunk(all, MaxReferences) {
			if err := u.commitAt(ctx, at, hashes); err != nil {
				return err
			}
		}
	}
	return nil
}

func (u *upload) commitAt(ctx context.Context, at stagingTarget, hashes []object.Hash) error {
	head, err := marshal(&blockpb.ReferenceRequest{Owner: ownerToWire(u.owner), Hashes: hashesToWire(hashes), Epoch: at.epoch, Commit: true})
	if err != nil {
		return err
	}
	// The sync may wait behind the staged blocks of all other uploads.
	bounded, cancel := context.WithTimeout(ctx, 3*u.client.opts.WriteTimeout)
	defer cancel()
	answer, err := u.client.caller.Call(bounded, target(opReference, 0, []object.NodeID{at.node}), rpc.Message{Head: head})
	var w blockpb.ReferenceAnswer
	if err == nil {
		err = unmarshal(answer.Head, &w)
	}
	switch {
	case fault.Is(err, fault.OldEpoch):
		return u.rewrite(ctx, at, hashes)
	case fault.Is(err, fault.Indeterminate):
		return fault.Wrap(fault.Unavailable, err, "node %s did not answer", at.node)
	case len(w.GetMissing()) > 0:
		return fault.New(fault.Unavailable, "node %s restarted or had a disk error during the upload: send it again", at.node)
	}
	return err
}

// rewrite copies blocks to their present replicas after the layout changed during the upload.
func (u *upload) rewrite(ctx context.Context, at stagingTarget, hashes []object.Hash) error {
	c := u.client
	for _, h := range hashes {
		plain, errs := c.getAt(ctx, place{epoch: at.epoch, sets: []layout.ReplicaSet{{at.node}}}, h)
		if len(errs) > 0 { // the node may have handed the block over
			var err error
			if plain, err = c.Get(ctx, h); err != nil {
				return fault.Wrap(fault.Unavailable, err, "the layout changed during the upload")
			}
		}
		if err := c.Write(ctx, u.owner, plain, func(object.Hash) {}); err != nil {
			return err
		}
	}
	return nil
}
