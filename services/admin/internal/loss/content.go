package loss

import (
	"bytes"
	"cmp"
	"context"
	"errors"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// The checks in this file return a Corrupt error for lost content, and nil for content that is intact
// or was deleted. Any other error leaves the question open.

// checkVersion checks the content of a version, unless other content has replaced it under its name.
func (c checker) checkVersion(ctx context.Context, at versions.Location, head *record.ObjectHead) error {
	before, err := c.readVersion(ctx, at, head)
	if before == nil {
		return err
	}

	// Writes trust the content row again once the suspected loss is cleared. A version with lost blocks
	// needs the row too, because they may return.
	var repairErr error
	if !c.rescue {
		repairErr = c.strict().store.RepairContentRow(ctx, at, before)
	}

	lost := c.checkBody(ctx, at, before)
	if !fault.Is(lost, fault.Corrupt) {
		return cmp.Or(lost, repairErr)
	}

	// Deletion and re-encryption also remove manifests and blocks.
	after, err := c.readVersion(ctx, at, head)
	if after == nil || !bytes.Equal(after.Content, before.Content) {
		return err
	}
	if _, ok := errors.AsType[lostBlockError](lost); ok && !c.rescue {
		c.recordLostBlocks(ctx, at, before)
	}
	return lost
}

// readVersion reads a version with its inline content. It returns nil if the version is gone.
func (c checker) readVersion(ctx context.Context, at versions.Location, head *record.ObjectHead) (*versions.Found, error) {
	v, err := c.store.Version(ctx, at, head.Name())
	if fault.Is(err, fault.Corrupt) {
		if restored, failed := c.restoreContentRow(ctx, at, head); !restored {
			return nil, cmp.Or(failed, err)
		}
		v, err = c.store.Version(ctx, at, head.Name())
	}
	if errors.Is(err, versions.ErrNoSuchVersion) || err == nil && (v.Marker || v.Version != head.Version) {
		return nil, nil
	}
	return v, err
}

func (c checker) checkBody(ctx context.Context, at versions.Location, v *versions.Found) error {
	return c.eachBlockList(ctx, at, v, c.checkBlocks)
}

// visitBlocks is called with a list of blocks of one owner.
type visitBlocks func(ctx context.Context, owner blockapi.Owner, hashes []object.Hash) error

// eachBlockList visits all blocks of a version, and stops at the first error.
func (c checker) eachBlockList(ctx context.Context, at versions.Location, v *versions.Found, visit visitBlocks) error {
	body, err := v.Body()
	if err != nil {
		return err
	}

	owner := blockapi.Owner{Bucket: at.Bucket, Key: at.Key, Version: v.Version, Manifest: body.Manifest.ID}
	if body.Kind == record.Paged {
		return c.eachPage(ctx, owner, body.Manifest, visit)
	}

	for _, part := range body.Parts {
		owner.Manifest, owner.Part = part.Manifest.ID, int32(part.Number)
		if err := c.eachPage(ctx, owner, part.Manifest, visit); err != nil {
			return err
		}
	}
	return visit(ctx, owner, body.Hashes.List())
}

func (c checker) checkManifest(ctx context.Context, owner blockapi.Owner, m record.Manifest) error {
	return c.eachPage(ctx, owner, m, c.checkBlocks)
}

func (c checker) eachPage(ctx context.Context, owner blockapi.Owner, m record.Manifest, visit visitBlocks) error {
	for number := range m.Pages() {
		key := record.ManifestKey(owner.Bucket, m.ID, number)
		row, err := c.store.Rows.Get(ctx, key)
		if err == nil && row.Value == nil {
			row.Value, err = c.restoreFormerPage(ctx, key)
		}
		if err != nil {
			return err
		}
		if row.Value == nil {
			return fault.New(fault.Corrupt, "page %d of a manifest is missing", number)
		}

		page, err := record.DecodePage(row.Value.Body)
		if err != nil {
			return err
		}
		if err := visit(ctx, owner, page.Hashes.List()); err != nil {
			return err
		}
	}
	return nil
}

// checkUpload passes each lost part of an unfinished multipart upload to onLost, until that returns
// an error.
func (c checker) checkUpload(ctx context.Context, at versions.Location, id object.VersionID, onLost func(blockapi.Owner, error) error) error {
	var listErr error
	uploads := versions.Uploads{Rows: c.store.Rows, Now: c.store.Now}
	for number, part := range uploads.Parts(ctx, at.Bucket, at.Key, id, 0, metaapi.MaxScanLimit, &listErr) {
		owner := blockapi.Owner{Bucket: at.Bucket, Key: at.Key, Version: id, Manifest: part.Manifest.ID, Part: int32(number)}
		err := c.checkPart(ctx, owner, part.Manifest)
		if fault.Is(err, fault.Corrupt) {
			err = onLost(owner, err)
		}
		if err != nil {
			return err
		}
	}
	return listErr
}

func (c checker) checkPart(ctx context.Context, part blockapi.Owner, m record.Manifest) error {
	lost := c.checkManifest(ctx, part, m)
	if !fault.Is(lost, fault.Corrupt) {
		return lost
	}

	// The upload may have been aborted meanwhile, or the part replaced.
	row, err := c.store.Rows.Get(ctx, record.UploadKey(part.Bucket, part.Key, part.Version))
	if err != nil || row.Value == nil {
		return err
	}
	row, err = c.store.Rows.Get(ctx, record.PartKey(part.Bucket, part.Key, part.Version, int(part.Part)))
	if err != nil || row.Value == nil {
		return err
	}
	now, err := record.DecodePartHead(row.Value.Head)
	if err != nil || now.Manifest.ID != m.ID {
		return err
	}
	return lost
}
