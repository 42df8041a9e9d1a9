package versions

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// Verifier implements blockapi.Verifier: it checks whether the metadata rows still reference a
// block owner, which is a manifest that lists blocks. It is safe for concurrent use.
//
// The verdict Dead lets block nodes delete blocks permanently, so a quorum read alone is not enough
// for that verdict. If a coordinator dies, its write may remain at a minority of replicas, unseen
// by a quorum read. A later read could surface the unfinished write after its blocks were deleted,
// and so replace an intact value with a broken value. Before it answers Dead, the verifier
// therefore rewrites, unchanged, the rows on which the verdict rests. The rewrite either surfaces
// an unfinished write, in which case the blocks are still referenced, or ensures that the
// unfinished write never takes effect.
//
// The rewrite does not protect writes that are still in progress. The block service's grace period
// protects short uploads, and longer uploads protect their blocks with an expiring claim.
type Verifier struct {
	rows metaapi.Rows
	now  func() time.Time
}

var (
	_ blockapi.Verifier        = (*Verifier)(nil)
	_ blockapi.ReleaseVerifier = (*Verifier)(nil)
)

// NewVerifier returns a Verifier. The given wall clock decides when the claims that abandoned
// uploads hold on their blocks expire.
func NewVerifier(rows metaapi.Rows, now func() time.Time) *Verifier {
	return &Verifier{rows: rows, now: now}
}

// Verify implements blockapi.Verifier.
func (v *Verifier) Verify(ctx context.Context, o blockapi.Owner) (blockapi.Verdict, error) {
	j := v.VerifyMany(ctx, []blockapi.Owner{o})[0]
	return j.Verdict, j.Err
}

// VerifyMany implements blockapi.Verifier. A row that references several manifests, such as all
// parts of an object, is read only once for all these manifests.
func (v *Verifier) VerifyMany(ctx context.Context, owners []blockapi.Owner) []blockapi.Judged {
	return v.keepPlaintext(v.verify(ctx, owners, v.rows.GetMany, v.readAndRewrite))
}

// VerifyReleased implements blockapi.ReleaseVerifier. It omits the read-only pass, whose only
// purpose is to spare live owners the rewrite.
func (v *Verifier) VerifyReleased(ctx context.Context, owners []blockapi.Owner) []blockapi.Judged {
	return v.keepPlaintext(v.verify(ctx, owners, v.readAndRewrite))
}

// Inspect is VerifyMany without the rewrite. It is for reports: its verdict Dead allows no deletion.
func (v *Verifier) Inspect(ctx context.Context, owners []blockapi.Owner) []blockapi.Judged {
	return v.verify(ctx, owners, v.rows.GetMany).judged
}

// verify declares the owners dead for which no pass finds a reference. For a verdict that allows
// deletion, the last pass must rewrite.
func (v *Verifier) verify(ctx context.Context, owners []blockapi.Owner, passes ...readRows) *verification {
	c := &verification{ctx: ctx, now: v.now(), owners: owners, judged: make([]blockapi.Judged, len(owners))}
	c.objectRows, c.encrypted = make([]metaapi.Row, len(owners)), make([]bool, len(owners))
	for _, read := range passes {
		// The order of the checks matters: an upload releases the claim on its blocks, and
		// CompleteMultipartUpload deletes the part rows, only after the object's row is written.
		c.claims(v.rows.GetMany)
		c.parts(read, v.rows.GetMany)
		c.objects(read)
	}

	for i := range c.judged {
		if c.undecided(i) {
			c.judged[i].Verdict = blockapi.Dead
		}
	}
	return c
}

type readRows func(context.Context, []metaapi.RowKey) []metaapi.Got

// readAndRewrite reads rows and rewrites them unchanged, so that no older uncommitted write to
// these rows can take effect later.
func (v *Verifier) readAndRewrite(ctx context.Context, keys []metaapi.RowKey) []metaapi.Got {
	rows := make([]metaapi.Got, len(keys))
	changes := make([]metaapi.Change, len(keys))
	for i, key := range keys {
		changes[i] = metaapi.Change{Key: key, Decide: func(current metaapi.Row) (*metaapi.Value, error) {
			rows[i].Row = current
			return current.Value, nil
		}}
	}
	for i, c := range v.rows.UpdateMany(ctx, changes) {
		rows[i].Err = c.Err
	}
	return rows
}

// verification is the state of one VerifyMany call. A block owner (manifest) stays undecided until
// a row proves that it is still referenced, or an error prevents a verdict.
type verification struct {
	ctx    context.Context
	now    time.Time
	owners []blockapi.Owner
	judged []blockapi.Judged
	// objectRows has each owner's object row, and encrypted is set if its content row is encrypted.
	objectRows []metaapi.Row
	encrypted  []bool
}

func (c *verification) undecided(i int) bool { return c.judged[i] == blockapi.Judged{} }

// each reads one row for each undecided block owner, as selected by the function `key`. It calls
// the function `judge` once per row with the indexes of the block owners that share the row, and
// marks the owners that `judge` returns as still referenced.
func (c *verification) each(read readRows, key func(i int, o *blockapi.Owner) (metaapi.RowKey, bool), judge func(row metaapi.Row, of []int) (alive []int, err error)) {
	var keys []metaapi.RowKey
	of := map[metaapi.RowKey][]int{}
	for i := range c.owners {
		if !c.undecided(i) {
			continue
		}
		k, some := key(i, &c.owners[i])
		if !some {
			continue
		}
		if of[k] == nil {
			keys = append(keys, k)
		}
		of[k] = append(of[k], i)
	}

	if len(keys) == 0 {
		return
	}
	for n, got := range read(c.ctx, keys) {
		sharing := of[keys[n]]
		alive := []int(nil)
		err := got.Err
		if err == nil {
			alive, err = judge(got.Row, sharing)
		}
		if err != nil {
			for _, i := range sharing {
				c.judged[i].Err = err
			}
			continue
		}

		for _, i := range alive {
			c.judged[i].Verdict = blockapi.Alive
		}
	}
}

// claims marks a manifest as still referenced if a running upload has an unexpired claim on that
// manifest.
func (c *verification) claims(read readRows) {
	c.each(read, func(i int, o *blockapi.Owner) (metaapi.RowKey, bool) {
		return record.ClaimKey(o.Bucket, o.Key, o.Manifest), true
	}, func(row metaapi.Row, of []int) ([]int, error) {
		if row.Value == nil {
			return nil, nil
		}
		claim, err := record.DecodeClaim(row.Value.Head)
		if err != nil || !c.now.Before(claim.Until) {
			return nil, err
		}
		return of, nil
	})
}

// parts marks a manifest as still referenced if it belongs to a part of an unfinished multipart
// upload. While an upload is being completed, all its manifests count as referenced, because the
// completion may already have read a part row that is replaced before the object's row is written.
//
// The part row is read before the upload row. With this order, a completion that saw a different
// state of the part row either still holds the upload, or has written the object's row, or has
// given up.
func (c *verification) parts(read, get readRows) {
	part := make([]metaapi.Row, len(c.owners))
	c.each(read, func(i int, o *blockapi.Owner) (metaapi.RowKey, bool) {
		return record.PartKey(o.Bucket, o.Key, o.Version, int(o.Part)), o.Part != 0
	}, func(row metaapi.Row, of []int) ([]int, error) {
		for _, i := range of {
			part[i] = row
		}
		return nil, nil
	})

	c.each(get, func(i int, o *blockapi.Owner) (metaapi.RowKey, bool) {
		return record.UploadKey(o.Bucket, o.Key, o.Version), o.Part != 0
	}, func(row metaapi.Row, of []int) (alive []int, err error) {
		if row.Value == nil {
			return nil, nil
		}

		upload, err := record.DecodeUploadHead(row.Value.Head)
		if err != nil || upload.Completing() {
			return of, err
		}

		for _, i := range of {
			if part[i].Value == nil {
				continue
			}
			head, err := record.DecodePartHead(part[i].Value.Head)
			if err != nil {
				return nil, err
			}
			if head.Manifest.ID == c.owners[i].Manifest {
				alive = append(alive, i)
			}
		}
		return alive, nil
	})
}

// objects marks a manifest as still referenced if a version of its object references the manifest.
// The latest version is in the object's row. Every other version has a content row, which is
// written before the version becomes noncurrent and kept until the version is deleted. An object
// row without a version summary (metaapi.Past) has no other versions.
func (c *verification) objects(read readRows) {
	past := make([]bool, len(c.owners))
	c.each(read, func(i int, o *blockapi.Owner) (metaapi.RowKey, bool) {
		return record.ObjectKey(o.Bucket, o.Key), true
	}, func(row metaapi.Row, of []int) (alive []int, err error) {
		if row.Value == nil {
			return nil, nil
		}

		latest, err := record.DecodeLatest(row.Value)
		if err != nil {
			return nil, err
		}

		for _, i := range of {
			past[i] = metaapi.HasPast(row.Value.Head)
			c.objectRows[i] = row
		}
		if latest.Marker || latest.LacksContent() {
			return nil, nil
		}
		return c.referred(of, latest.Version, latest.Body)
	})

	c.each(read, func(i int, o *blockapi.Owner) (metaapi.RowKey, bool) {
		return record.ContentOf(o.Bucket, o.Key, o.Version), past[i]
	}, func(row metaapi.Row, of []int) (alive []int, err error) {
		if row.Value == nil {
			return nil, nil
		}
		head, body, err := record.DecodeContent(row.Value)
		if err != nil {
			return nil, err
		}
		for _, i := range of {
			c.encrypted[i] = head.Seal != record.SealID{}
		}
		return c.referred(of, head.Version, func() (record.ObjectBody, error) { return body, nil })
	})
}

// referred returns the given block owners that belong to the given content id and are referenced by
// that content. It decodes the content only if at least one block owner has that content id.
func (c *verification) referred(of []int, version object.VersionID, decode func() (record.ObjectBody, error)) (alive []int, err error) {
	of = slices.DeleteFunc(slices.Clone(of), func(i int) bool { return c.owners[i].Version != version })
	if len(of) == 0 {
		return nil, nil
	}
	body, err := decode()
	if err != nil {
		return nil, fault.Wrap(fault.KindOf(err), err, "object %s", c.owners[of[0]].Key)
	}
	return slices.DeleteFunc(of, func(i int) bool {
		return !body.RefersTo(c.owners[i].Manifest, int(c.owners[i].Part))
	}), nil
}

// contentRefers is like the function `refers`, but for a version's content row.
func contentRefers(row *metaapi.Value, o blockapi.Owner) (bool, error) {
	head, body, err := record.DecodeContent(row)
	return err == nil && head.Version == o.Version && body.RefersTo(o.Manifest, int(o.Part)), err
}

// refers reports whether the latest version in an object's row has the content id of block owner o,
// and references o's manifest.
func refers(row *metaapi.Value, o blockapi.Owner) (bool, error) {
	latest, err := record.DecodeLatest(row)
	if err != nil || latest.Version != o.Version || latest.Marker {
		return false, err
	}
	body, err := latest.Body()
	if err != nil {
		return false, fault.Wrap(fault.KindOf(err), err, "object %s", o.Key)
	}
	return body.RefersTo(o.Manifest, int(o.Part)), nil
}
