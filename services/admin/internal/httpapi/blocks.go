package httpapi

import (
	"context"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/versions"
)

func listBlockErrors(c call) (adminv2.PerNode[[]adminv2.BlockError], error) {
	return ask(c, ops.BlockServiceOnly, ops.QuickAnswer, func(ctx context.Context, r nodeapi.Remote) ([]adminv2.BlockError, error) {
		list, err := r.BlockErrors(ctx)
		if err != nil {
			return nil, err
		}
		now, out := c.s.ops.Now(), []adminv2.BlockError{}
		for _, e := range list {
			out = append(out, adminv2.BlockError{
				BlockHash: e.Hash.String(), RefCount: e.References, ErrorCount: e.Errors,
				LastTrySecsAgo: wire.SecondsBetween(e.LastTry, now), NextTryInSecs: wire.SecondsBetween(now, e.NextTry), Message: e.Message,
			})
		}
		return out, nil
	})
}

// getBlockInfo leaves out nodes that do not know the block when it asks several.
func getBlockInfo(c call, in adminv2.WhichBlock) (out adminv2.PerNode[adminv2.BlockInfo], err error) {
	if in.BlockHash == nil {
		return out, invalid("blockHash is required")
	}
	several := severalServices(c)
	return ask(c, ops.BlockServiceOnly, ops.QuickAnswer, func(ctx context.Context, r nodeapi.Remote) (adminv2.BlockInfo, error) {
		info, err := r.BlockInfo(ctx, *in.BlockHash)
		if several && fault.Is(err, fault.NotFound) {
			err = fault.New(fault.NotImplemented, "no block %s", *in.BlockHash)
		}
		return wire.DescribeBlock(info), err
	})
}

// parseHashes fails as a node does: as with Garage, what is wrong is said by them.
func parseHashes(in []string) ([]object.Hash, error) {
	out := make([]object.Hash, 0, len(in))
	for _, text := range in {
		h, err := object.ParseHash(text)
		if err != nil {
			return nil, fault.New(fault.Invalid, "%s", err)
		}
		out = append(out, h)
	}
	return out, nil
}

func retryBlockResync(c call, in adminv2.RetryBlocks) (out adminv2.PerNode[adminv2.RetriedBlocks], err error) {
	if in.All == (in.BlockHashes != nil) {
		return out, invalid("specify either all or blockHashes")
	}
	if err := tooMany(len(in.BlockHashes)); err != nil {
		return out, err
	}
	missing := absence(c)
	hashes, wrong := parseHashes(in.BlockHashes)
	return ask(c, ops.BlockServiceOnly, ops.QuickAnswer, func(ctx context.Context, r nodeapi.Remote) (none adminv2.RetriedBlocks, _ error) {
		if wrong != nil || !in.All && len(hashes) == 0 { // none would mean all
			return none, wrong
		}
		n, err := r.RetryBlocks(ctx, hashes)
		if err == nil && n == 0 && !in.All {
			return none, fault.New(missing, "none of these blocks has a resync error on this node")
		}
		return adminv2.RetriedBlocks{Count: n}, err
	})
}

func purgeBlocks(c call, in []string) (out adminv2.PerNode[adminv2.PurgedBlocks], err error) {
	if err := tooMany(len(in)); err != nil {
		return out, err
	}
	hashes, wrong := parseHashes(in)
	return ask(c, ops.BlockServiceOnly, ops.SlowAnswer, func(ctx context.Context, r nodeapi.Remote) (none adminv2.PurgedBlocks, _ error) {
		if wrong != nil || len(hashes) == 0 {
			return none, wrong
		}
		p, err := r.PurgeBlocks(ctx, hashes)
		return adminv2.PurgedBlocks{
			BlocksPurged: p.Blocks, ObjectsDeleted: p.Objects, UploadsDeleted: p.Uploads, VersionsDeleted: p.Versions, BlockRefsPurged: p.References,
		}, err
	})
}

func cleanupIncompleteUploads(c call, in adminv2.OlderThan) (out adminv2.CleanedUp, err error) {
	id, err := parseBucket(in.BucketID)
	if err != nil {
		return out, err
	}
	const century = int64(100 * 365 * 24 * time.Hour / time.Second)
	if in.OlderThanSecs == nil || *in.OlderThanSecs < 0 {
		return out, invalid("olderThanSecs is required and must not be negative")
	}
	out.UploadsDeleted, err = c.s.ops.Buckets.CleanUploads(c.ctx, id, time.Duration(min(*in.OlderThanSecs, century))*time.Second)
	return out, err
}

func listLostObjects(c call) (adminv2.LostObjects, error) {
	return c.s.ops.Loss.List(c.ctx, c.Query("only"), c.Query("after"))
}

func deleteLostObject(c call, in adminv2.LostObjectDeletion) (out adminv2.DeletedLostObject, err error) {
	id, err := parseBucket(string(in.BucketID))
	if err != nil {
		return out, err
	}

	at := versions.Location{Bucket: id, Key: in.Key}
	switch {
	case !in.History:
		out.Deleted, err = c.s.ops.Loss.Delete(c.ctx, at, in.VersionID, in.UploadID)
	case in.VersionID != "" || in.UploadID != "":
		err = invalid("history cannot be combined with a version id or an upload id")
	default:
		out.Deleted, err = c.s.ops.Loss.DeleteHistory(c.ctx, at)
	}
	return out, err
}
