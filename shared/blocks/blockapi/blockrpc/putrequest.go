package blockrpc

import (
	"github.com/zeebo/xxh3"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// putRequest asks a node to store a block. It is encoded only if it leaves the process.
type putRequest struct {
	epoch uint64
	owner blockapi.Owner
	block blockapi.Block
	stage uint32
	// checksum returns the putSum by which the sender vouches for the block. If the result is nil, the
	// node decodes and hashes the block itself.
	checksum func() *uint64
}

// Encode implements rpc.Encoder.
func (p *putRequest) Encode() (rpc.Message, error) {
	b := &p.block
	head, err := marshal(&blockpb.PutRequest{
		Owner: ownerToWire(p.owner), Hash: b.Hash[:], PlainBytes: b.PlainBytes, Encoding: uint32(b.Encoding),
		Epoch: p.epoch, Stage: p.stage, Checksum: p.checksum(),
	})
	return rpc.Message{Head: head, Payload: b.Data}, err
}

// putFromWire decodes a put. The block is Hashed if it has arrived as the sender verified it.
func putFromWire(m rpc.Message) (p putRequest, err error) {
	if local, ok := m.Decoded.(*putRequest); ok {
		p = *local
		p.block.Hashed = true
		return p, checkOwnerKey(p.owner.Key)
	}

	var w blockpb.PutRequest
	if err := unmarshal(m.Head, &w); err != nil {
		return p, err
	}
	owner, err := ownerFromWire(w.GetOwner())
	if err != nil {
		return p, err
	}
	b, err := blockFromWire(w.GetHash(), w.GetPlainBytes(), w.GetEncoding(), m.Payload)
	if err != nil {
		return p, err
	}

	if w.Checksum != nil {
		b.DataSum = xxh3.Hash(b.Data)
		b.Hashed = w.GetChecksum() == putSum(b, b.DataSum)
	}
	return putRequest{epoch: w.GetEpoch(), owner: owner, block: b, stage: w.GetStage()}, nil
}

// putSum returns the checksum of a put, given the checksum of the block's Data.
func putSum(b blockapi.Block, dataSum uint64) uint64 {
	if b.Encoding == blockapi.Plain && b.PlainBytes == int64(len(b.Data)) {
		return bindSum(dataSum, b.Hash)
	}
	return bindSum(dataSum, b.Hash, b.PlainBytes, int64(b.Encoding))
}

// verifiedSum returns the putSum of a newly encoded block, given the checksum of the content that was
// hashed. The result is nil if the block does not decompress to that content: a fault during
// compression would otherwise corrupt all replicas alike.
func (c *Client) verifiedSum(b blockapi.Block, plainSum uint64) *uint64 {
	if b.Encoding == blockapi.Plain {
		return new(putSum(b, plainSum))
	}

	dataSum := xxh3.Hash(b.Data) // before decoding, so that a later bit flip fails the checksum
	b.Hashed = true              // plainSum takes the place of the hash
	plain, _, err := c.codec.Decode(b)
	defer c.Recycle(plain)
	if err != nil || xxh3.Hash(plain) != plainSum {
		return nil
	}
	return new(putSum(b, dataSum))
}
