package miniodisks

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"testing"
	"testing/fstest"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/reedsolomon"
	"github.com/minio/highwayhash"
)

// pack writes a value as MessagePack. A map is a list of names and values.
func pack(v any) []byte {
	sized := func(tag byte, b []byte) []byte {
		return append(binary.BigEndian.AppendUint32([]byte{tag}, uint32(len(b))), b...)
	}
	switch v := v.(type) {
	case nil:
		return []byte{0xc0}
	case int:
		return binary.BigEndian.AppendUint64([]byte{0xd3}, uint64(v))
	case string:
		return sized(0xdb, []byte(v))
	case []byte:
		return sized(0xc6, v)
	case []any:
		return append(binary.BigEndian.AppendUint32([]byte{0xdd}, uint32(len(v))), packAll(v)...)
	case named:
		return append(binary.BigEndian.AppendUint32([]byte{0xdf}, uint32(len(v)/2)), packAll(v)...)
	}
	panic(fmt.Sprintf("%T", v))
}

type named []any

func packAll(v []any) (all []byte) {
	for _, one := range v {
		all = append(all, pack(one)...)
	}
	return all
}

// written is a version that a test writes onto drives.
type written struct {
	id      byte // 0 for "null"
	at      int  // seconds
	content string
	marker  bool
	inline  bool
}

func (w written) versionKey() (id []byte, at int) {
	id = make([]byte, 16)
	id[15] = w.id
	return id, w.at * int(time.Second)
}

const (
	shardCount, parityCount = 4, 2
	blockBytes              = 1000
)

// distribution gives the shard index of each drive. The test writes a wrong EcIndex on purpose, as
// MinIO does after a change of metadata.
var distribution = []any{3, 4, 1, 2}

// shardOf returns the shard of content with the given index, counted from 1.
func shardOf(t testing.TB, content string, index int) (all []byte) {
	code, err := reedsolomon.New(shardCount-parityCount, parityCount)
	if err != nil {
		t.Fatal(err)
	}

	for left := []byte(content); len(left) > 0; {
		block := left[:min(blockBytes, len(left))]
		left = left[len(block):]
		partReader, err := code.Split(bytes.Clone(block))
		if err == nil {
			err = code.Encode(partReader)
		}
		if err != nil {
			t.Fatal(err)
		}
		sum := highwayhash.Sum(partReader[index-1], sumKey)
		all = append(append(all, sum[:]...), partReader[index-1]...)
	}
	return all
}

// put writes the versions of an object, newest first, to the drives with the given indexes.
func put(t testing.TB, drives []fstest.MapFS, on []int, path string, versions ...written) {
	for _, n := range on {
		journal, inline := packAll([]any{3, 3, len(versions)}), named{}
		for _, v := range versions {
			id, at := v.versionKey()
			var raw []byte
			kind := kindObject
			switch shard := shardOf(t, v.content, distribution[n].(int)); {
			case v.marker:
				kind = kindMarker
				raw = pack(named{"Type", kind, "DelObj", named{"ID", id, "MTime", at}})
			default:
				raw = pack(named{"Type", kind, "V2Obj", named{
					"ID", id, "DDir", id, "EcAlgo", 1, "EcM", shardCount - parityCount, "EcN", parityCount, "EcBSize", blockBytes, "EcIndex", 1, "EcDist", distribution,
					"CSumAlgo", 1, "PartNums", []any{1}, "PartETags", nil, "PartSizes", []any{len(v.content)}, "PartASizes", []any{len(v.content)},
					"Size", len(v.content), "MTime", at, "MetaSys", named{}, "MetaUsr", named{"etag", v.content[:min(8, len(v.content))]},
				}})
				if v.inline {
					inline = append(inline, versionID([16]byte(id)), shard)
				} else {
					drives[n][fmt.Sprintf("%s/%s/part.1", path, uuid([16]byte(id)))] = &fstest.MapFile{Data: shard}
				}
			}
			head := pack([]any{id, at, []byte("same"), kind, 0, 2, 2})
			journal = append(append(journal, pack(head)...), pack(raw)...)
		}

		file := append([]byte("XL2 \x01\x00\x03\x00"), pack(journal)...)
		file = binary.BigEndian.AppendUint32(append(file, 0xce), uint32(xxhash.Sum64(journal)))
		drives[n][path+"/"+metaFile] = &fstest.MapFile{Data: append(append(file, 1), pack(inline)...)}
	}
}

// newDrives creates the drives of one erasure set, and a function that opens a subset of them.
func newDrives(t testing.TB) (drives []fstest.MapFS, open func(on ...int) *Disks) {
	ids := `["a","b","c","d"]`
	for _, id := range "abcd" {
		drives = append(drives, fstest.MapFS{system + "/format.json": {
			Data: fmt.Appendf(nil, `{"version":"1","format":"xl","id":"x","xl":{"version":"3","this":"%c","sets":[%s]}}`, id, ids)}})
	}

	return drives, func(on ...int) *Disks {
		var some []Drive
		for _, n := range on {
			some = append(some, Drive{Name: fmt.Sprint("drive ", n), FS: drives[n]})
		}
		d, err := Open(some, nil)
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
}
