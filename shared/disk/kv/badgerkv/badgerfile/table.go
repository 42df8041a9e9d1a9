package badgerfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/fb"
	"github.com/dgraph-io/badger/v4/options"
	"github.com/dgraph-io/badger/v4/pb"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
	"github.com/klauspost/compress/snappy"
	"google.golang.org/protobuf/proto"

	"hangar.example/hangar.git/internal/osfile"
)

// Table reads a table file without Badger's reader, which drops errors, panics on some corruption,
// and maps the file into memory. A table file consists of blocks, an index, and the index's
// checksum. The index holds the first key and the offset of each block. The index and the checksum
// are each followed by their length.
type Table struct {
	file        *os.File
	index       *fb.TableIndex
	compression options.CompressionType
	buf, plain  []byte // reused buffers for the last block read
}

// OpenTable opens the table at path. After an error, no part of the table is readable.
func OpenTable(path string, compression options.CompressionType) (t *Table, err error) {
	f, err := osfile.Open(path, os.O_RDONLY) // a compaction may remove the file meanwhile
	if err != nil {
		return nil, err
	}
	t = &Table{file: f, compression: compression}
	err = Guarded(t.readIndex)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("the index: %w", err), f.Close())
	}
	return t, nil
}

// Close closes the file.
func (t *Table) Close() error { return t.file.Close() }

// readFooter returns the position of a table's index, and its encoded checksum.
func readFooter(f *os.File) (offset, length int64, sum []byte, err error) {
	info, err := f.Stat()
	if err != nil {
		return 0, 0, nil, err
	}

	offset, length, err = partBefore(f, info.Size())
	if err != nil {
		return 0, 0, nil, err
	}
	sum = make([]byte, length)
	if _, err := f.ReadAt(sum, offset); err != nil {
		return 0, 0, nil, err
	}

	offset, length, err = partBefore(f, offset)
	if err == nil && length == 0 {
		err = errors.New("it is empty")
	}
	return offset, length, sum, err
}

// partBefore locates the part of a file that is followed by its length, and with it ends at end.
func partBefore(f *os.File, end int64) (offset, length int64, err error) {
	var n [4]byte
	if end < int64(len(n)) {
		return 0, 0, io.ErrUnexpectedEOF
	}
	end -= int64(len(n))
	if _, err := f.ReadAt(n[:], end); err != nil {
		return 0, 0, err
	}

	length = int64(binary.BigEndian.Uint32(n[:]))
	if length > end {
		return 0, 0, io.ErrUnexpectedEOF
	}
	return end - length, length, nil
}

func (t *Table) readIndex() error {
	offset, length, sum, err := readFooter(t.file)
	if err != nil {
		return err
	}

	index := make([]byte, length)
	if _, err := t.file.ReadAt(index, offset); err != nil {
		return err
	}
	if err := checkSum(index, sum); err != nil {
		return err
	}

	t.index = fb.GetRootAsTableIndex(index, 0)
	if t.Blocks() == 0 {
		return errors.New("it lists no blocks")
	}
	return nil
}

// checkSum verifies data against an encoded checksum.
func checkSum(data, sum []byte) error {
	var want pb.Checksum
	if err := proto.Unmarshal(sum, &want); err != nil {
		return err
	}
	if _, known := pb.Checksum_Algorithm_name[int32(want.Algo)]; !known {
		return fmt.Errorf("unknown checksum algorithm %d", want.Algo)
	}
	if got := y.CalculateChecksum(data, want.Algo); got != want.Sum {
		return fmt.Errorf("checksum %x, not %x", got, want.Sum)
	}
	return nil
}

// Blocks returns the number of blocks in the table.
func (t *Table) Blocks() int { return t.index.OffsetsLength() }

// FirstKey is the first key of block i.
func (t *Table) FirstKey(i int) []byte {
	var at fb.BlockOffset
	t.index.Offsets(&at, i)
	return slices.Clone(y.ParseKey(at.KeyBytes()))
}

// Filter is the table's Bloom filter.
func (t *Table) Filter() []byte { return slices.Clone(t.index.BloomFilterBytes()) }

// MaxVersion is the newest version of any entry.
func (t *Table) MaxVersion() uint64 { return t.index.MaxVersion() }

// Keys calls the callback with the key of each entry of block i, in order. A key with several
// versions is passed several times.
func (t *Table) Keys(i int, do func(key []byte)) error {
	entries, err := t.block(i)
	if err == nil {
		entries.each(func(key []byte, _ y.ValueStruct) { do(y.ParseKey(key)) })
	}
	return err
}

// Verify reads block i and verifies its checksum.
func (t *Table) Verify(i int) error {
	return Guarded(func() error {
		_, err := t.block(i)
		return err
	})
}

// block reads, decompresses and verifies block i. The result is valid until the next call.
func (t *Table) block(i int) (b blockEntries, err error) {
	var at fb.BlockOffset
	t.index.Offsets(&at, i)
	if n := int(at.Len()); cap(t.buf) < n {
		t.buf = make([]byte, n)
	}

	data := t.buf[:at.Len()]
	if _, err := t.file.ReadAt(data, int64(at.Offset())); err != nil {
		return b, err
	}

	switch t.compression {
	case options.None:
	case options.Snappy:
		if data, err = snappy.Decode(t.plain[:cap(t.plain)], data); err != nil {
			return b, errors.New("the block cannot be decompressed") // do not wrap err: badgerkv counts formatting it as a failed read
		}
		t.plain = data
	default:
		return b, fmt.Errorf("unknown compression type %d", t.compression)
	}

	data, sum, err := cutTrailer(data, 1)
	if err != nil {
		return b, fmt.Errorf("the checksum: %w", err)
	}
	if err := checkSum(data, sum); err != nil {
		return b, err
	}

	if b.data, b.places, err = cutTrailer(data, 4); err != nil {
		return b, fmt.Errorf("the offsets of the entries: %w", err)
	}
	return b, nil
}

// cutTrailer splits off the array at the end of data. The array's elements have the given size in
// bytes, and are followed by their number.
func cutTrailer(data []byte, elementSize int64) (before, array []byte, err error) {
	end := int64(len(data)) - 4
	if end < 0 {
		return nil, nil, io.ErrUnexpectedEOF
	}
	size := elementSize * int64(binary.BigEndian.Uint32(data[end:]))
	if size > end {
		return nil, nil, fmt.Errorf("a length of %d bytes exceeds the block", size)
	}
	return data[:end-size], data[end-size : end], nil
}

// blockEntries holds the entries of a table block in the field `data`, and their offsets in the
// field `places`. An entry consists of the length of the prefix that its key shares with the
// block's first key, the length of the key's suffix, the suffix, and the value. Lengths and offsets
// are in native byte order, which is little-endian on all platforms that Hangar supports.
type blockEntries struct{ data, places []byte }

func (b blockEntries) each(do func(key []byte, value y.ValueStruct)) {
	var first []byte
	for i := 0; i < len(b.places); i += 4 {
		from := binary.LittleEndian.Uint32(b.places[i:])
		to := uint32(len(b.data))
		if i+4 < len(b.places) {
			to = binary.LittleEndian.Uint32(b.places[i+4:])
		}

		entry := b.data[from:to]
		shared := binary.LittleEndian.Uint16(entry)
		rest := binary.LittleEndian.Uint16(entry[2:])
		key := append(append(make([]byte, 0, int(shared)+int(rest)), first[:shared]...), entry[4:4+rest]...)
		if first == nil {
			first = key
		}

		var value y.ValueStruct
		value.Decode(entry[4+rest:])
		do(key, value)
	}
}

// Rebuild returns the content of a new table file with the entries of all blocks except the given
// corrupt blocks. The result is nil if no entry is left.
func (t *Table) Rebuild(bad map[int]bool, opt badger.Options) (data []byte, err error) {
	b := table.NewTableBuilder(table.Options{
		BlockSize: opt.BlockSize, BloomFalsePositive: opt.BloomFalsePositive, Compression: t.compression, TableSize: uint64(t.index.UncompressedSize()),
	})
	defer b.Close()

	for i := range t.Blocks() {
		if bad[i] {
			continue
		}
		entries, err := t.block(i)
		if err != nil {
			return nil, err
		}
		entries.each(func(key []byte, value y.ValueStruct) { b.Add(key, value, 0) })
	}

	if b.Empty() {
		b.Finish()
		return nil, nil
	}
	return b.Finish(), nil
}

// Ends reads the first and the last key of a table.
func Ends(path string, compression options.CompressionType) (from, to []byte, err error) {
	t, err := OpenTable(path, compression)
	if err != nil {
		return nil, nil, err
	}
	err = Guarded(func() error { return t.Keys(t.Blocks()-1, func(key []byte) { to = key }) })
	return t.FirstKey(0), to, errors.Join(err, t.Close())
}
