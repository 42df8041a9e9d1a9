package blockrpc

import (
	"context"

	"github.com/zeebo/xxh3"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// CopyTo makes one node hold a block durably for an owner. Unless the node has the content, it is read
// from one of the sources. Errors: those of Fetch, and the node's answer to a put.
func (c *Client) CopyTo(ctx context.Context, epoch uint64, node object.NodeID, sources []object.NodeID, owner blockapi.Owner, h object.Hash) error {
	if held, err := c.referenceAt(ctx, epoch, node, owner, h); held || err != nil {
		return err
	}

	b, err := c.Fetch(ctx, epoch, sources, h)
	if err != nil {
		return err
	}
	sum := putSum(b, xxh3.Hash(b.Data)) // Fetch has verified the block
	put := rpc.Message{Decoded: &putRequest{epoch: epoch, owner: owner, block: b, checksum: func() *uint64 { return &sum }}}

	ctx, cancel := context.WithTimeout(ctx, max(c.opts.WriteTimeout, c.opts.ReadTimeout))
	defer cancel()
	if _, err := c.caller.Call(ctx, c.bulk(opPut, node), put); err != nil {
		return err
	}

	c.Recycle(b.Data)
	return nil
}

// referenceAt adds an owner to a block on one node, and reports whether the node has the block.
func (c *Client) referenceAt(ctx context.Context, epoch uint64, node object.NodeID, owner blockapi.Owner, h object.Hash) (bool, error) {
	request, err := toMessage(&blockpb.ReferenceRequest{Owner: ownerToWire(owner), Hashes: h[:], Epoch: epoch})
	if err != nil {
		return false, err
	}

	ctx, cancel := context.WithTimeout(ctx, c.opts.WriteTimeout)
	defer cancel()
	missing, err := missingFromWire(c.caller.Call(ctx, target(opReference, 0, []object.NodeID{node}), request))
	return err == nil && len(missing) == 0, err
}
