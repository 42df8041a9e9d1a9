package natsinternal

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"

	"github.com/minio/highwayhash"
)

// A record of a stream's block file has its length (4 bytes), sequence number (8), time (8) and the
// length of its subject (2), all little-endian. The subject, any headers behind their length (4), the
// payload and a checksum (8) follow.
const (
	recordHeadBytes, checksumBytes = 22, 8
	hasHeaders                     = 1 << 31 // in the length
	erased, tombstone              = 1 << 63, 1 << 62
	// harmlessGap is the longest run of missing sequence numbers that NATS indexes without a noticeable delay.
	harmlessGap = 1 << 20
)

// HasCorruptGap reports whether a block file has a corrupt record whose sequence number lies far beyond
// the previous one. NATS would index every number in between, before it verifies any checksum. The name
// of a block is that of its stream, a hyphen and its number.
func HasCorruptGap(name string, block []byte) bool {
	key := sha256.Sum256([]byte(name))
	var previous uint64
	for len(block) >= recordHeadBytes+checksumBytes {
		length := binary.LittleEndian.Uint32(block) &^ hasHeaders
		if length < recordHeadBytes+checksumBytes || uint64(length) > uint64(len(block)) {
			return false // NATS notices this itself
		}
		record := block[:length]
		block = block[length:]

		number := binary.LittleEndian.Uint64(record[4:]) &^ erased
		if number&tombstone != 0 || number <= previous {
			continue
		}
		if previous != 0 && number-previous > harmlessGap && !isIntact(record, key[:]) {
			return true
		}
		previous = number
	}
	return false
}

func isIntact(record, key []byte) bool {
	end := len(record) - checksumBytes
	covered := append(bytes.Clone(record[4:20]), record[recordHeadBytes:end]...)
	if binary.LittleEndian.Uint32(record)&hasHeaders != 0 {
		at := 16 + int(binary.LittleEndian.Uint16(record[20:]))
		if at+4 > len(covered) {
			return false
		}
		covered = append(covered[:at], covered[at+4:]...)
	}
	return highwayhash.Sum64(covered, key) == binary.LittleEndian.Uint64(record[end:])
}
