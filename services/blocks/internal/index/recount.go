package index

import (
	"encoding/binary"
	"maps"
	"slices"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// BlocksAfter lists up to limit blocks in the order of hashes that come after a
// hash, the zero hash: from the first.
func BlocksAfter(r kv.Reader, after object.Hash, limit int) ([]object.Hash, error) {
	it := r.Iterate([]byte{keyBlock})
	defer it.Close()
	var hashes []object.Hash
	for ok := it.Seek(blockKey(after)); ok && len(hashes) < limit; ok = it.Next() {
		k := it.Key()
		if len(k) != 1+hashBytes {
			return nil, fault.New(fault.Corrupt, "index: block key of %d bytes", len(k))
		}
		if h := object.Hash(k[1:]); h != after {
			hashes = append(hashes, h)
		}
	}
	return hashes, it.Err()
}

// Recount is what the rows of a leaf say of its digest and of its blocks' counts
// of references, all read from one snapshot.
type Recount struct {
	Leaf blockapi.Leaf
	// Stored is the digest that is there, Counted what it should be.
	Stored, Counted blockapi.Digest
	// Wrong are the blocks whose count is not that of their references, mostMiscounts
	// at most.
	Wrong []Miscount
	// Placeless are references to blocks that have no place here, and Ownerless
	// those of owners of which nothing is known: Counted is without them.
	// Unlisted are those that the list of their owner lacks. They are mostMended
	// together; More says that there are others, or more of Wrong.
	Placeless, Ownerless, Unlisted []Reference
	More                           bool
}

// mostMended bounds the references that are mended in one change: two records
// each.
const mostMended = MaxChange / 2

// mostMiscounts bounds the counts that are corrected in the same change.
const mostMiscounts = 2 * MaxChange

func (c *Recount) mended() int { return len(c.Placeless) + len(c.Ownerless) + len(c.Unlisted) }

// Miscount is a block, as it is, and how many references it has.
type Miscount struct {
	Hash object.Hash
	Is   Block
	Refs uint32
}

// Right reports whether nothing is to be corrected.
func (c *Recount) Right() bool {
	return c.Stored == c.Counted && len(c.Wrong) == 0 && c.mended() == 0
}

// NextLeaf is the first leaf from one on of which there is anything: a digest, a
// reference or a block.
func NextLeaf(r kv.Reader, from blockapi.Leaf) (next blockapi.Leaf, found bool, err error) {
	for _, kind := range []byte{keyDigest, keyRef, keyBlock} {
		leaf, ok, err := firstLeaf(r, kind, from)
		if err != nil {
			return 0, false, err
		}
		if ok && (!found || leaf < next) {
			next, found = leaf, true
		}
	}
	return next, found, nil
}

func firstLeaf(r kv.Reader, kind byte, from blockapi.Leaf) (leaf blockapi.Leaf, found bool, err error) {
	it := r.Iterate([]byte{kind})
	defer it.Close()
	if !it.Seek(key(kind, digestKey(from)[1:])) {
		return 0, false, it.Err()
	}
	k := it.Key()
	if len(k) < 3 {
		return 0, false, fault.New(fault.Corrupt, "index: key of %d bytes", len(k))
	}
	return blockapi.Leaf(binary.BigEndian.Uint16(k[1:])), true, nil
}

// CountAgain recounts a leaf. With others, other nodes hold it too, and references
// of unknown owners are found: their blocks stay, and are referred to again by
// what others know. Without, nobody could say who they belong to.
func CountAgain(r kv.Reader, leaf blockapi.Leaf, others bool) (c Recount, err error) {
	c.Leaf = leaf
	if c.Stored, err = getDigest(r, leaf); err != nil {
		return c, err
	}
	refs, err := c.references(r, others)
	if err != nil {
		return c, err
	}
	top := digestKey(leaf)[1:]
	it := r.Iterate(key(keyBlock, top))
	defer it.Close()
	for it.Next() {
		b, err := decodeValue(it, decodeBlock)
		if err != nil {
			return c, err
		}
		h := object.Hash(it.Key()[1:])
		n := refs[h]
		delete(refs, h)
		if n > 0 {
			c.Counted.Blocks++
			c.Counted.Bytes += b.StoredBytes
		}
		switch {
		case n == b.Refs:
		case len(c.Wrong) < mostMiscounts:
			c.Wrong = append(c.Wrong, Miscount{h, b, n})
		default:
			c.More = true
		}
	}
	if err := it.Err(); err != nil {
		return c, err
	}
	err = c.misplaced(r, refs)
	return c, err
}

// misplaced takes references to blocks without a place out of what was counted.
func (c *Recount) misplaced(r kv.Reader, refs map[object.Hash]uint32) error {
	for h, n := range refs {
		owners, err := OwnersOf(r, h, mostMended-c.mended())
		if err != nil {
			return err
		}
		for _, o := range owners {
			sum := sumOf(h, o)
			c.Counted.Sum[0] -= sum[0]
			c.Counted.Sum[1] -= sum[1]
			c.Counted.Refs--
			c.Placeless = append(c.Placeless, Reference{h, o})
		}
		if c.More = c.More || len(owners) < int(n); c.More {
			return nil
		}
	}
	return nil
}

// references sums up the references of the leaf, and counts those of each block.
func (c *Recount) references(r kv.Reader, others bool) (map[object.Hash]uint32, error) {
	it := r.Iterate(key(keyRef, digestKey(c.Leaf)[1:]))
	defer it.Close()
	refs := make(map[object.Hash]uint32)
	for it.Next() {
		h, o, err := parseRefKey(it.Key())
		if err != nil {
			return nil, err
		}
		whole, err := c.belongs(r, Reference{h, o}, others)
		if err != nil {
			return nil, err
		}
		if whole {
			c.Counted.Add(blockapi.Digest{Sum: sumOf(h, o), Refs: 1})
			refs[h]++
		}
	}
	return refs, it.Err()
}

// belongs looks whether the owner of a reference is known, and whether its list
// has it. It says no when the reference has to go.
func (c *Recount) belongs(r kv.Reader, ref Reference, others bool) (bool, error) {
	_, known, err := getOwner(r, ref.Owner)
	if err != nil {
		return false, err
	}
	_, listed, err := r.Get(listKey(ref.Owner, ref.Hash))
	if err != nil || listed && (known || !others) {
		return true, err
	}
	if c.mended() == mostMended {
		c.More = true
		return true, nil
	}
	if !known && others {
		c.Ownerless = append(c.Ownerless, ref)
		return false, nil
	}
	c.Unlisted = append(c.Unlisted, ref)
	return true, nil
}

// Correct makes digest and counts what was counted, and mends references, unless any reference of the leaf, or any of the blocks, has
// changed since: every change of a reference changes the digest. It reports
// whether it did.
func Correct(tx *kv.Tx, c Recount) (bool, error) {
	now, err := getDigest(tx, c.Leaf)
	if err != nil || now != c.Stored {
		return false, err
	}
	for _, w := range c.Wrong {
		b, found, err := getBlock(tx, w.Hash)
		if err != nil || !found || b != w.Is {
			return false, err
		}
	}
	for _, ref := range c.Placeless {
		if _, found, err := getBlock(tx, ref.Hash); err != nil || found {
			return false, err
		}
	}
	for _, ref := range c.Ownerless {
		if _, found, err := getOwner(tx, ref.Owner); err != nil || found {
			return false, err
		}
	}
	for _, w := range c.Wrong {
		b := w.Is
		b.Refs = w.Refs
		tx.Set(blockKey(w.Hash), b.encode())
	}
	for _, ref := range slices.Concat(c.Placeless, c.Ownerless) {
		tx.Delete(refKey(ref.Hash, ref.Owner))
		tx.Delete(listKey(ref.Owner, ref.Hash))
	}
	for _, ref := range c.Unlisted {
		tx.Set(listKey(ref.Owner, ref.Hash), nil)
	}
	setDigest(tx, c.Leaf, c.Counted)
	return true, nil
}

// LiveCount is what the blocks say of what lives in each segment, as they are read
// from one snapshot, beside what is stored.
type LiveCount struct {
	counted map[segment.ID]Usage // without End
	stored  map[segment.ID]Usage
}

// CountLive counts what lives in each segment. rest is called after each some
// thousand blocks; its error ends the counting.
func CountLive(r kv.Reader, rest func() error) (c LiveCount, err error) {
	if c.stored, err = Segments(r); err != nil {
		return c, err
	}
	c.counted = make(map[segment.ID]Usage)
	it := r.Iterate([]byte{keyBlock})
	defer it.Close()
	for n := 1; it.Next(); n++ {
		b, err := decodeValue(it, decodeBlock)
		if err != nil {
			return c, err
		}
		u := c.counted[b.Segment]
		u.LiveBytes += b.RecordBytes()
		u.LiveBlocks++
		c.counted[b.Segment] = u
		if n%restAfter == 0 {
			if err := rest(); err != nil {
				return c, err
			}
		}
	}
	return c, it.Err()
}

// restAfter is how many blocks are counted between two rests.
const restAfter = 4096

// Adjustment is what has to be added to what is stored of a segment. Blocks that
// come and go add differences too, so it is right at any later time.
type Adjustment struct {
	Segment   segment.ID
	Bytes     int64
	Blocks    int64
	wasStored bool
}

// Adjustments lists the segments of which something else is stored.
func (c LiveCount) Adjustments() (list []Adjustment) {
	ids := maps.Clone(c.stored)
	maps.Copy(ids, c.counted)
	for _, id := range slices.Sorted(maps.Keys(ids)) {
		is, stored := c.stored[id]
		want := c.counted[id]
		a := Adjustment{id, want.LiveBytes - is.LiveBytes, want.LiveBlocks - is.LiveBlocks, stored}
		if a.Bytes != 0 || a.Blocks != 0 {
			list = append(list, a)
		}
	}
	return list
}

// Adjust corrects what is stored of a segment. It does nothing for one that was
// forgotten since.
func Adjust(tx *kv.Tx, a Adjustment) error {
	v, found, err := tx.Get(segmentKey(a.Segment))
	if err != nil || a.wasStored && !found {
		return err
	}
	var u Usage
	if found {
		if u, err = decodeUsage(v); err != nil {
			return err
		}
	}
	u.LiveBytes += a.Bytes
	u.LiveBlocks += a.Blocks
	tx.Set(segmentKey(a.Segment), u.encode())
	return nil
}
