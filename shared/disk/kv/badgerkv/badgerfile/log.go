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

// A memtable log consists of a header, checksummed entries, and trailing zeros. The entries form
// transactions, and each transaction ends with an entry that holds the transaction's version.
// Badger reads a log up to the first invalid entry, and silently truncates the log there.
// Truncation is correct for a write torn by a crash. After corruption, however, truncation drops
// acknowledged commits.

// logHeaderBytes is the length of a log's header. The header holds an encryption key id and an IV,
// which are unused because Badger's encryption is off.
const logHeaderBytes = 20

// endOfTxn is the key of the entry that ends a transaction, without the version suffix.
var endOfTxn = []byte("!badger!txn")

// ClearLogHeader zeroes the encryption key id in the header of the memtable log at path. The
// parameter `data` is the content of the log. With a corrupt key id, Badger would look for an
// encryption key that does not exist.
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

// BrokenLog reports whether a memtable log has lost more than a crash can explain. A crash leaves
// at most one incomplete transaction after the last commit, and only in the newest log. An entry
// torn by a crash still fits within the file, unless the file was truncated.
func BrokenLog(data []byte, newest bool) bool {
	at, last, ended := readLog(data)
	rest := data[at:]
	switch {
	case len(rest) == 0: // Badger itself truncates a log only after a whole transaction
		return !ended
	case len(bytes.Trim(rest, "\x00")) == 0:
		return !newest && !ended
	case !newest:
		return true
	}
	_, _, room := logEntry(rest)
	return !room || lastCommit(rest) > last+1
}

// readLog returns the offset after the last valid entry, and the version of the last complete
// transaction. The third result is true if no valid entry follows the last complete transaction.
func readLog(data []byte) (at int, last uint64, ended bool) {
	ended = true
	at = min(logHeaderBytes, len(data))
	for {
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

// logEntry parses the log entry at the start of data, and returns the entry's key and length. The
// length is 0 if the entry is invalid. The third result is false if the entry extends past the end
// of data. An entry has two flag bytes, then the key length, value length and expiry time as
// uvarints, then the key, the value and a checksum of all preceding fields.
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

// lastCommit searches the given bytes for entries that end a transaction, and returns the highest
// version. The bytes need not start at an entry boundary.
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
