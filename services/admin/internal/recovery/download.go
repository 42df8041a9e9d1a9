package recovery

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/internal/clientkey"
	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// downloadBytes is the size from which a response gets no further block.
const downloadBytes = 4 << 20

// contentRef names a version or K2V item in the sources, by the state of its row. It is MergeItem.Content.
type contentRef struct {
	Key     salvage.Key  `json:"key"`
	Op      register.Tag `json:"op"`
	Version string       `json:"version,omitempty"`
}

// contentRef returns the reference to a source's version, or to its K2V item if v is nil.
func (r *rowMerge) contentRef(c *sourceRow, v *record.ObjectHead) string {
	ref := contentRef{Key: salvage.KeyOf(r.key), Op: c.op}
	if v != nil {
		ref.Version = v.Name().String()
	}
	text, err := json.Marshal(ref)
	if err != nil {
		panic(err) // all fields can be encoded
	}
	return base64.RawURLEncoding.EncodeToString(text)
}

// ReadFormer returns a part of the plaintext of a conflict, and changes nothing. Errors: Invalid; NotFound
// if the source is gone; Corrupt.
func (o *Ops) ReadFormer(ctx context.Context, q adminv2.FormerContentRequest) (out adminv2.FormerContent, err error) {
	var ref contentRef
	text, err := base64.RawURLEncoding.DecodeString(q.Content)
	if err != nil || json.Unmarshal(text, &ref) != nil || q.Offset < 0 {
		return out, fault.New(fault.Invalid, "specify the content of a merge item, and an offset that is not negative")
	}
	if err := ops.NeedRows(o.Loss.Rows); err != nil {
		return out, err
	}
	sources, err := o.Loss.Sources(ctx)
	if err != nil {
		return out, err
	}

	failure := fault.New(fault.NotFound, "no attached disk or machine has this content: run hangar recover again")
	for _, source := range sources {
		if !source.HasRows {
			continue
		}
		row, err := source.Get(ctx, ref.Key.Row())
		if err != nil || row.Op != ref.Op || row.Value == nil {
			failure = cmp.Or(err, failure)
			continue
		}

		if ref.Key.Table == metaapi.Items {
			out, failure = o.readFormerItem(ref.Key.Row(), row.Value)
		} else {
			out, failure = o.readFormerVersion(ctx, source, ref, q.Offset)
		}
		if failure == nil {
			break
		}
	}
	return out, failure
}

// readFormerItem returns the values of an item as K2V's ReadItem does: in JSON, with null for a deletion.
func (o *Ops) readFormerItem(key metaapi.RowKey, value *metaapi.Value) (out adminv2.FormerContent, err error) {
	set, err := decodeItem(o.ring(), key, value)
	if err != nil {
		return out, err
	}

	var values []*string
	for _, v := range set.Values() {
		if v.Deleted {
			values = append(values, nil)
		} else {
			values = append(values, new(base64.StdEncoding.EncodeToString(v.Data)))
		}
	}
	out.Data, err = json.Marshal(values)
	return out, err
}

func (o *Ops) readFormerVersion(ctx context.Context, source salvage.Source, ref contentRef, offset int64) (out adminv2.FormerContent, err error) {
	name, valid := record.ParseVersionName(ref.Version)
	if !valid {
		return out, fault.New(fault.Invalid, "the content names no version")
	}
	at := versions.Location{Bucket: ref.Key.Bucket, Key: string(ref.Key.Key)}
	found, err := versions.Store{Rows: o.Loss.WithAllPages(sourceRows{source: source}), Now: o.Now}.Version(ctx, at, name)
	if err != nil {
		return out, err
	}
	body, err := found.Body()
	if err != nil {
		return out, err
	}

	content := formerContent{Ops: o, at: at, body: body}
	if body.Metadata.Lock != "" {
		return out, fault.New(fault.Invalid, "only a client has the key of this version (SSE-C): restore it with hangar recover --select")
	}
	if body.Metadata.Seal != "" {
		content.key, _, err = o.ring().Unwrap(seal.ObjectRef{Bucket: at.Bucket, Key: at.Key, Version: found.Version}, body.Metadata.Seal)
		if err != nil {
			return out, err
		}
	}
	if body.Kind == record.Inline {
		data, err := content.key.OpenCopy(body.Data, clientkey.Place{Of: found.Version, Last: true})
		return adminv2.FormerContent{Data: data[min(offset, int64(len(data))):]}, err
	}

	for offset < found.Size && len(out.Data) < downloadBytes {
		data, err := content.readBlock(ctx, offset)
		if err != nil {
			return adminv2.FormerContent{}, err
		}
		out.Data = append(out.Data, data...)
		offset += int64(len(data))
	}
	out.More = offset < found.Size
	return out, nil
}

// formerContent reads the blocks of a version from the store or the sources.
type formerContent struct {
	*Ops
	at   versions.Location
	body record.ObjectBody
	key  *clientkey.Key // nil for plaintext
}

// readBlock returns the plaintext from an offset to the end of its block, which is at least one byte.
func (c formerContent) readBlock(ctx context.Context, offset int64) ([]byte, error) {
	manifest := c.body.Manifest
	for _, part := range c.body.Parts {
		manifest = part.Manifest
		if offset < manifest.Size {
			break
		}
		offset -= manifest.Size
	}

	index := offset / manifest.BlockBytes
	stored, err := c.storedBlock(ctx, manifest, index)
	if err != nil {
		return nil, err
	}
	plain, err := c.key.OpenCopy(stored, clientkey.Place{Of: record.ManifestPlace(manifest.ID), Index: index, Last: index == manifest.Blocks()-1})
	if err != nil {
		return nil, fault.Wrap(fault.Corrupt, err, "block %d of %q", index, c.at.Key)
	}

	start := index * manifest.BlockBytes
	if int64(len(plain)) != min(manifest.BlockBytes, manifest.Size-start) {
		return nil, fault.New(fault.Corrupt, "block %d of %q has the wrong size", index, c.at.Key)
	}
	return plain[offset-start:], nil
}

func (c formerContent) storedBlock(ctx context.Context, manifest record.Manifest, index int64) (_ []byte, err error) {
	page := record.Page{Hashes: c.body.Hashes}
	if c.body.Kind != record.Listed {
		perPage := int64(manifest.PageBlocks)
		page, err = c.Loss.ReadManifestPage(ctx, record.ManifestKey(c.at.Bucket, manifest.ID, int(index/perPage)))
		if err != nil || page.Data != nil {
			return page.Data, err
		}
		index %= perPage
	}

	hashes := page.Hashes.List()
	if index >= int64(len(hashes)) {
		return nil, fault.New(fault.Corrupt, "the block list of %q is too short", c.at.Key)
	}
	return c.Loss.ReadBlock(ctx, hashes[index])
}
