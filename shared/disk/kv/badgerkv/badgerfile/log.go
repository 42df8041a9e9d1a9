package badgerfile

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math"
	"os"
	"strconv"

	"github.com/dgraph-io/badger/v4/y"
)

// The log of a memory table is a header, then entries, each with a checksum, in
// transactions that end with their number; zeros follow. Badger reads a log up to the
// first entry that is bad and cuts it there without a word. That is where a crash tore
// it, or else damage, with commits behind it that were acknowledged.

// logHeaderBytes is the length of the header: the number of a key for encryption, which
// is never used, and eight bytes that only that needs.
const logHeaderBytes = 20

// endOfTxn is the key of the entry that ends a transaction, before its version.
var endOfTxn = []byte("!badger!txn")

// ClearLogHeader has a log begin as all do. Badger would look for a key.
func ClearLogHeader(path string, data []byte) error {
	if len(data) < 8 || binary.BigEndian.Uint64(data) == 0 {
		return nil
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteAt(make([]byte, 8), 0)
	return err
}

// BrokenLog reports whether more of a log is lost than a crash explains. Behind the last
// commit there is at most one that was under way, and only in the newest log; and there
// is room for it, unless the log was cut off.
func BrokenLog(data []byte, newest bool) bool {
	at, last, ended := readLog(data)
	rest := data[at:]
	switch {
	case len(bytes.Trim(rest, "\x00")) == 0:
		return !newest && !ended
	case !newest:
		return true
	}
	_, _, room := logEntry(rest)
	return !room || lastCommit(rest) > last+1
}

// readLog returns where the good entries of a log end, the version of its last whole
// transaction, and whether nothing follows that.
func readLog(data []byte) (at int, last uint64, ended bool) {
	ended = true
	for at = min(logHeaderBytes, len(data)); ; {
		key, n, _ := logEntry(data[at:])
		if n == 0 {
			return at, last, ended
		}
		at += n
		if ended = bytes.HasPrefix(key, endOfTxn) && len(key) == len(endOfTxn)+8; ended {
			last = y.ParseTs(key)
		}
	}
}

// logEntry returns the key and the length of the entry that data begins with, 0 when it
// is none, and whether there is room for it: two bytes of flags, the lengths of key and
// value, a time, key, value and the checksum of all of these.
func logEntry(data []byte) (key []byte, n int, room bool) {
	var numbers [3]uint64
	at := 2
	for i := range numbers {
		if at >= len(data) {
			return nil, 0, false
		}
		v, w := binary.Uvarint(data[at:])
		if w <= 0 {
			return nil, 0, w < 0
		}
		numbers[i], at = v, at+w
	}
	keyBytes, valueBytes := numbers[0], numbers[1]
	if keyBytes == 0 || keyBytes > math.MaxUint16 {
		return nil, 0, true
	}
	if valueBytes > uint64(len(data)) || at+int(keyBytes+valueBytes)+4 > len(data) {
		return nil, 0, false
	}
	end := at + int(keyBytes+valueBytes)
	if crc32.Checksum(data[:end], y.CastagnoliCrcTable) != binary.BigEndian.Uint32(data[end:]) {
		return nil, 0, true
	}
	return data[at : at+int(keyBytes)], end + 4, true
}

// lastCommit is the highest version of a transaction that ends in data, which need not
// begin with an entry.
func lastCommit(data []byte) (last uint64) {
	for {
		i := bytes.Index(data, endOfTxn)
		if i < 0 || len(data) < i+len(endOfTxn)+8 {
			return last
		}
		data = data[i+len(endOfTxn):]
		version := math.MaxUint64 - binary.BigEndian.Uint64(data)
		if bytes.HasPrefix(data[8:], strconv.AppendUint(nil, version, 10)) {
			last = max(last, version)
		}
	}
}
