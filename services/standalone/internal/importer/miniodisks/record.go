package miniodisks

import (
	"math"
	"slices"
	"strings"
)

// record is the metadata of a version on one drive.
type record struct {
	versionKey
	folder       [16]byte // UUID of the directory with the part files
	data, parity int      // numbers of data and parity shards
	block        int64    // size of an erasure coding block
	distribution []int    // for each drive of the set, the index of its shard, from 1
	checksums    []legacyChecksum
	parts        []storedPart
	size         int64             // as stored
	system       map[string]string // MinIO's internal metadata; names in lower case
	user         map[string]string // the client's metadata and the ETag; names in lower case
}

// storedPart is a part of a multipart upload, or the whole content of any other object.
type storedPart struct {
	number int
	size   int64 // after compression and encryption
	actual int64 // as uploaded; -1 if not recorded
}

// maxParts is S3's limit for a multipart upload.
const maxParts = 10_000

// decode decodes a version from MessagePack or legacy JSON.
func decode(raw []byte) (r record, err error) {
	if isJSON(raw) {
		return decodeLegacyJSON(raw)
	}

	p := decoder{rest: raw}
	var legacy legacyObject
	p.fields(func(name string) {
		switch name {
		case "V1Obj":
			legacy = p.legacy()
		case "Type":
			r.kind = byte(p.int())
		case "V2Obj":
			p.object(&r)
		case "DelObj":
			p.marker(&r)
		}
	})
	if p.err != nil || r.kind == kindObject && !r.valid() {
		return r, errCorrupt
	}

	switch r.kind {
	case kindObject, kindMarker:
		return r, nil
	case kindLegacy:
		return legacy.record()
	}
	return r, errNewer
}

func (p *decoder) marker(r *record) {
	p.fields(func(name string) {
		switch name {
		case "ID":
			copy(r.id[:], p.bytes())
		case "MTime":
			r.modified = p.int64()
		case "MetaSys":
			r.system = p.texts()
		}
	})
}

func (p *decoder) object(r *record) {
	coding, sums := 0, 0
	var numbers []int
	var sizes, actual []int64
	p.fields(func(name string) {
		switch name {
		case "ID":
			copy(r.id[:], p.bytes())
		case "DDir":
			copy(r.folder[:], p.bytes())
		case "EcAlgo":
			coding = p.int()
		case "EcM":
			r.data = p.int()
		case "EcN":
			r.parity = p.int()
		case "EcBSize":
			r.block = p.int64()
		case "EcDist":
			r.distribution = readList(p, p.int)
		case "CSumAlgo":
			sums = p.int()
		case "PartNums":
			numbers = readList(p, p.int)
		case "PartSizes":
			sizes = readList(p, p.int64)
		case "PartASizes":
			actual = readList(p, p.int64)
		case "Size":
			r.size = p.int64()
		case "MTime":
			r.modified = p.int64()
		case "MetaSys":
			r.system = p.texts()
		case "MetaUsr":
			r.user = p.texts()
		}
	})
	if coding != 1 || sums != 1 || len(numbers) != len(sizes) || len(actual) != 0 && len(actual) != len(sizes) {
		p.fail()
		return
	}

	for i, n := range numbers {
		part := storedPart{number: n, size: sizes[i], actual: -1}
		if len(actual) > 0 {
			part.actual = actual[i]
		}
		r.parts = append(r.parts, part)
	}
}

// valid reports whether the erasure coding parameters and the part sizes are plausible and
// consistent.
func (r *record) valid() bool {
	const (
		maxShards    = 256
		largestBlock = 64 << 20
	)
	ok := r.data > 0 && r.parity >= 0 && r.data <= maxShards && r.parity <= r.data &&
		len(r.distribution) == r.data+r.parity && r.block > 0 && r.block <= largestBlock
	for i, n := range slices.Sorted(slices.Values(r.distribution)) {
		ok = ok && n == i+1
	}

	left := r.size
	for _, part := range r.parts {
		ok = ok && part.size >= 0 && part.size <= left && part.number > 0 && part.number <= math.MaxInt32
		left -= part.size
	}
	return ok && left == 0
}

// readList reads an array of at most maxParts elements.
func readList[T any](p *decoder, element func() T) (all []T) {
	p.list(func() {
		if all = append(all, element()); len(all) > maxParts {
			p.fail()
		}
	})
	return all
}

func (p *decoder) texts() map[string]string {
	all := map[string]string{}
	p.fields(func(name string) { all[strings.ToLower(name)] = p.string() })
	return all
}

// shardSize returns the size of each shard of a block.
func (r *record) shardSize(block int64) int64 { return (block + int64(r.data) - 1) / int64(r.data) }

// same reports whether the records of two drives describe the same stored content.
func (r *record) same(o *record) bool {
	return r.versionKey == o.versionKey && r.folder == o.folder && r.data == o.data && r.parity == o.parity && r.block == o.block && slices.Equal(r.parts, o.parts) &&
		slices.Equal(r.distribution, o.distribution)
}
