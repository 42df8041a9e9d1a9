package record

import (
	"encoding/binary"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// ItemsKey is where it is kept what the live items of a Key add up to; there is
// nothing when there are none. These keys order like (table, bucket, key).
func ItemsKey(t metaapi.Table, b object.BucketID, key string) []byte {
	return append(itemsPrefix(t, b), key...)
}

// AllItems begins every ItemsKey.
func AllItems() []byte { return []byte{tagItems} }

func itemsPrefix(t metaapi.Table, b object.BucketID) []byte {
	return append([]byte{tagItems, byte(t)}, b[:]...)
}

// ParseItemsKey returns what an ItemsKey is of.
func ParseItemsKey(key []byte) (t metaapi.Table, b object.BucketID, name string, err error) {
	if len(key) < rowPrefixBytes || key[0] != tagItems {
		return t, b, "", corrupt("index key of %d bytes", len(key))
	}
	return metaapi.Table(key[1]), object.BucketID(key[2:rowPrefixBytes]), string(key[rowPrefixBytes:]), nil
}

// EncodeItems is the value of an ItemsKey.
func EncodeItems(c metaapi.ItemCounters) []byte {
	return appendWords(make([]byte, 0, 32), c.Entries, c.Conflicts, c.Values, c.Bytes)
}

// DecodeItems reads the value of an ItemsKey.
func DecodeItems(b []byte) (c metaapi.ItemCounters, err error) {
	err = decodeWords(b, "index", &c.Entries, &c.Conflicts, &c.Values, &c.Bytes)
	return c, err
}

// NumberKey is where the number of the last change is kept.
func NumberKey() []byte { return []byte{tagNumber} }

// EncodeNumber is the value of a NumberKey.
func EncodeNumber(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

// DecodeNumber reads the value of a NumberKey.
func DecodeNumber(b []byte) (n uint64, err error) {
	err = decodeWords(b, "number of a change", &n)
	return n, err
}

// ChangeKey lists a row under the number of its last change, with its Sub as the
// value. These keys order like (table, bucket, key, number).
func ChangeKey(t metaapi.Table, b object.BucketID, key string, change uint64) []byte {
	return binary.BigEndian.AppendUint64(ChangePrefix(t, b, key), change)
}

// ChangePrefix begins every ChangeKey of rows with this Key.
func ChangePrefix(t metaapi.Table, b object.BucketID, key string) []byte {
	name := KeyPrefix(t, b, key)
	name[0] = tagChange
	return name
}
