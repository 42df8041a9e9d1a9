package objects

import (
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/shared/rows/record"
)

// algorithms are the checksum algorithms in the order of their stored numbers.
var algorithms = [...]ChecksumAlgorithm{
	record.NoChecksum: "",
	record.CRC32:      CRC32,
	record.CRC32C:     CRC32C,
	record.CRC64NVME:  CRC64NVME,
	record.SHA1:       SHA1,
	record.SHA256:     SHA256,
	record.SHA512:     SHA512,
	record.MD5:        MD5,
	record.XXHASH64:   XXHASH64,
	record.XXHASH3:    XXHASH3,
	record.XXHASH128:  XXHASH128,
}

// stored is the stored number of a.
func (a ChecksumAlgorithm) stored() (record.Algorithm, error) {
	if n := slices.Index(algorithms[:], a); n >= 0 {
		return record.Algorithm(n), nil
	}
	return 0, invalid("unknown checksum algorithm %q", string(a))
}

// storedChecksum checks c's shape and returns its stored form.
func storedChecksum(c Checksum) (record.Algorithm, error) {
	a, err := c.Algorithm.stored()
	if err == nil && len(c.Value) != a.Bytes() {
		err = invalid("%s checksum of %d bytes", c.Algorithm, len(c.Value))
	}
	return a, err
}

// etag is the ETag of content with that MD5, or of that many parts.
func etag(md5 [16]byte, parts int) string {
	var b [32 + 6]byte
	hex.Encode(b[:], md5[:])
	if parts == 0 {
		return string(b[:32])
	}
	return string(strconv.AppendInt(append(b[:32:len(b)], '-'), int64(parts), 10))
}

// bareETag takes quotes off an ETag.
func bareETag(s string) string { return strings.Trim(strings.TrimSpace(s), `"`) }

func partInfo(number int, h record.PartHead) PartInfo {
	return PartInfo{
		Number:   number,
		Size:     h.Manifest.Size,
		ETag:     etag(h.MD5, 0),
		Modified: h.Modified,
		Checksum: Checksum{Algorithm: algorithms[h.Checksum], Value: h.Digest},
	}
}
