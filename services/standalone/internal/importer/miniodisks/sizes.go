package miniodisks

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/minio/sio"
)

// compression is the internal metadata key that names the compression algorithm.
const compression = "x-minio-internal-compression"

// sizes returns the sizes of the parts before compression and encryption.
func (v *Version) sizes() (all []int64, err error) {
	algorithm, compressed := v.system[compression]
	if compressed && algorithm != "klauspost/compress/s2" && algorithm != "golang/snappy/LZ77" {
		return nil, fmt.Errorf("its compression format is not supported: %s", algorithm)
	}

	for _, part := range v.parts {
		size := part.size
		switch {
		case compressed:
			size = part.actual
			if size < 0 && len(v.parts) == 1 {
				size, err = strconv.ParseInt(v.system["x-minio-internal-actual-size"], 10, 64)
			}
			if err != nil || size < 0 {
				return nil, errors.New("its uncompressed size is not recorded")
			}
		case v.encrypted():
			plain, err := sio.DecryptedSize(uint64(size))
			if err != nil {
				return nil, fmt.Errorf("its size is not that of encrypted content: %w", err)
			}
			size = int64(plain)
		}
		all = append(all, size)
	}
	return all, nil
}
