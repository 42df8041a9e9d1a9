package badgerfile

import (
	"errors"
	"hash/crc32"
	"math/bits"
	"slices"

	"github.com/dgraph-io/badger/v4/fb"
)

// An index has a single checksum, and is too large to verify for each read. So each small part gets a
// checksum in memory, and a lookup verifies only the parts that decide its result.
const (
	entriesPerSum     = 4
	filterBytesPerSum = 256
)

var (
	castagnoli      = crc32.MakeTable(crc32.Castagnoli)
	errIndexChanged = errors.New("the index has changed since it was verified")
)

// indexSums holds the checksums of an index's parts.
type indexSums struct {
	blocks  int
	entries []uint32

	filter      []byte // in the index's memory
	probes      byte   // the filter's last byte
	filterParts []uint32
}

func newIndexSums(index *fb.TableIndex) indexSums {
	s := indexSums{blocks: index.OffsetsLength(), filter: index.BloomFilterBytes()}
	for first := 0; first < s.blocks; first += entriesPerSum {
		s.entries = append(s.entries, s.sumEntries(index, first))
	}
	for part := range slices.Chunk(s.filter, filterBytesPerSum) {
		s.filterParts = append(s.filterParts, crc32.Checksum(part, castagnoli))
		s.probes = part[len(part)-1]
	}
	return s
}

// sumEntries sums the decoded entries, which also covers the offsets that lead to them.
func (s *indexSums) sumEntries(index *fb.TableIndex, first int) (sum uint32) {
	var at fb.BlockOffset
	for i := first; i < min(first+entriesPerSum, s.blocks); i++ {
		index.Offsets(&at, i)
		sum = crc32.Update(sum^at.Offset()^bits.RotateLeft32(at.Len(), 16), castagnoli, at.KeyBytes())
	}
	return sum
}

// verifyEntries verifies the entries from first to last, or to the end of the index.
func (s *indexSums) verifyEntries(index *fb.TableIndex, first, last int) error {
	for part := first / entriesPerSum; part <= min(last, s.blocks-1)/entriesPerSum; part++ {
		if s.sumEntries(index, part*entriesPerSum) != s.entries[part] {
			return errIndexChanged
		}
	}
	return nil
}

// mayContain probes the Bloom filter as y.Filter does, and verifies the bit that excludes the hash. A
// wrong match only makes Badger search the table.
func (s *indexSums) mayContain(index *fb.TableIndex, hash uint32) (bool, error) {
	if len(s.filter) == 0 {
		return true, nil
	}
	filter := index.BloomFilterBytes()
	if len(filter) != len(s.filter) || &filter[0] != &s.filter[0] || filter[len(filter)-1] != s.probes {
		return false, errIndexChanged
	}

	step := bits.RotateLeft32(hash, 15)
	for range s.probes {
		bit := hash % uint32(8*(len(filter)-1))
		if filter[bit/8]&(1<<(bit%8)) == 0 {
			return false, s.verifyFilterPart(int(bit / 8 / filterBytesPerSum))
		}
		hash += step
	}
	return true, nil
}

func (s *indexSums) verifyFilterPart(part int) error {
	data := s.filter[part*filterBytesPerSum:]
	if crc32.Checksum(data[:min(len(data), filterBytesPerSum)], castagnoli) != s.filterParts[part] {
		return errIndexChanged
	}
	return nil
}
