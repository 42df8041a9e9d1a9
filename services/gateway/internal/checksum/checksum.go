// Package checksum computes S3's additional checksums: their names, sizes and
// text forms, and the checksum of an object out of those of its parts.
package checksum

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"hash"
	"hash/crc32"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/minio/crc64nvme"
	"github.com/zeebo/xxh3"
)

// Algorithm is a checksum algorithm, by its S3 name.
type Algorithm string

// The algorithms.
const (
	CRC32     Algorithm = "CRC32"
	CRC32C    Algorithm = "CRC32C"
	CRC64NVME Algorithm = "CRC64NVME"
	SHA1      Algorithm = "SHA1"
	SHA256    Algorithm = "SHA256"
	SHA512    Algorithm = "SHA512"
	MD5       Algorithm = "MD5"
	XXHASH64  Algorithm = "XXHASH64"
	XXHASH3   Algorithm = "XXHASH3"
	XXHASH128 Algorithm = "XXHASH128"
)

// Algorithms are all of them.
var Algorithms = [...]Algorithm{CRC32, CRC32C, CRC64NVME, SHA1, SHA256, SHA512, MD5, XXHASH64, XXHASH3, XXHASH128}

// Names lists the algorithms for error messages.
const Names = "CRC32, CRC32C, CRC64NVME, MD5, SHA1, SHA256, SHA512, XXHASH128, XXHASH3, XXHASH64"

type properties struct {
	size   int
	header string
	new    func() hash.Hash
}

var known = map[Algorithm]properties{
	CRC32:     {4, "x-amz-checksum-crc32", func() hash.Hash { return crc32.NewIEEE() }},
	CRC32C:    {4, "x-amz-checksum-crc32c", func() hash.Hash { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) }},
	CRC64NVME: {8, "x-amz-checksum-crc64nvme", func() hash.Hash { return crc64nvme.New() }},
	SHA1:      {sha1.Size, "x-amz-checksum-sha1", sha1.New},
	SHA256:    {sha256.Size, "x-amz-checksum-sha256", sha256.New},
	SHA512:    {sha512.Size, "x-amz-checksum-sha512", sha512.New},
	MD5:       {md5.Size, "x-amz-checksum-md5", md5.New},
	XXHASH64:  {8, "x-amz-checksum-xxhash64", func() hash.Hash { return xxhash.New() }},
	XXHASH3:   {8, "x-amz-checksum-xxhash3", func() hash.Hash { return xxh3.New() }},
	XXHASH128: {16, "x-amz-checksum-xxhash128", func() hash.Hash { return xxh3.New128() }},
}

// MaxParts is the most parts an upload may have.
const MaxParts = 10_000

// Parse finds the algorithm S3 calls name, in any case.
func Parse(name string) (Algorithm, bool) {
	for _, a := range Algorithms {
		if strings.EqualFold(string(a), name) {
			return a, true
		}
	}
	return "", false
}

// Size of a value in bytes; 0 for an unknown algorithm.
func (a Algorithm) Size() int { return known[a].size }

// Header is the name, in lower case, of the header or trailer that carries a
// value.
func (a Algorithm) Header() string { return known[a].header }

// FromHeader finds the algorithm whose values the header called name carries.
func FromHeader(name string) (Algorithm, bool) {
	const prefix = "x-amz-checksum-" // spares the other headers of every request the search
	if len(name) < len(prefix) || !strings.EqualFold(name[:len(prefix)], prefix) {
		return "", false
	}

	for _, a := range Algorithms {
		if strings.EqualFold(a.Header(), name) {
			return a, true
		}
	}
	return "", false
}

// Combines reports whether a checksum of the whole follows from those of the
// parts and their sizes, as a CRC's does.
func (a Algorithm) Combines() bool {
	return a == CRC32 || a == CRC32C || a == CRC64NVME
}

// New returns a running hash of a, whose Sum is the value as S3 has it: big
// endian. It panics for an unknown algorithm.
func (a Algorithm) New() hash.Hash {
	p, ok := known[a]
	if !ok {
		panic("checksum: unknown algorithm " + string(a))
	}
	return p.new()
}

// Encode is the text form of a value: base64.
func Encode(value []byte) string { return base64.StdEncoding.EncodeToString(value) }

// Decode reads the text form of a value of a, of exactly its size.
func Decode(a Algorithm, text string) ([]byte, error) {
	size := a.Size()
	if size == 0 || len(text) != base64.StdEncoding.EncodedLen(size) {
		return nil, fmt.Errorf("%s value %.64q has the wrong length", a, text)
	}
	value, err := base64.StdEncoding.Strict().DecodeString(text)
	if err != nil {
		return nil, fmt.Errorf("%s value %q: %w", a, text, err)
	}
	if len(value) != size {
		return nil, fmt.Errorf("%s value %q has %d bytes, want %d", a, text, len(value), size)
	}
	return value, nil
}

// Part is what is known of one part of an upload.
type Part struct {
	Size  int64 // bytes
	Value []byte
}

// Composite is the checksum of the parts' checksums, one after the other.
func Composite(a Algorithm, parts []Part) ([]byte, error) {
	h := a.New()
	for i, p := range parts {
		if len(p.Value) != a.Size() {
			return nil, fmt.Errorf("part at %d: %s value of %d bytes", i, a, len(p.Value))
		}
		h.Write(p.Value)
	}
	return h.Sum(nil), nil
}

// FormatComposite is the text form of a composite value of n parts:
// "value-n".
func FormatComposite(value []byte, n int) string {
	return Encode(value) + "-" + strconv.Itoa(n)
}

// ParseComposite reads a value with or without the number of parts; n is 0
// when there is none.
func ParseComposite(a Algorithm, text string) (value []byte, n int, err error) {
	base, count, found := strings.Cut(text, "-")
	if found {
		n, err = strconv.Atoi(count)
		if err != nil || n < 1 || n > MaxParts || strconv.Itoa(n) != count {
			return nil, 0, fmt.Errorf("%s value %.64q: bad number of parts", a, text)
		}
	}
	value, err = Decode(a, base)
	if err != nil {
		return nil, 0, err
	}
	return value, n, nil
}
