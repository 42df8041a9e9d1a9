package miniodisks

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/cespare/xxhash/v2"
	"github.com/tinylib/msgp/msgp"
)

// metaFile is the file that holds the versions of an object. The file is in a directory that is
// named after the object's key.
const metaFile = "xl.meta"

var (
	errCorrupt = errors.New("its metadata is corrupt")
	errNoFile  = errors.New("is not a file")
	errNewer   = errors.New("its metadata was written by an unsupported MinIO release")
)

// Kinds of version.
const (
	kindObject = 1
	kindMarker = 2
	kindLegacy = 3 // written before June 2020
)

// Flags of a version.
const flagFree = 1 // a placeholder for deleted content that was moved to a remote tier

// versionKey identifies a version, and is the same on every drive.
type versionKey struct {
	id       [16]byte // all zero for the "null" version
	modified int64    // nanoseconds
	kind     byte
}

// entry is an object version in the metadata file of one drive.
type entry struct {
	versionKey
	signature [4]byte // hash of the metadata that is the same on every drive
	flags     byte
	raw       []byte // the encoded version, for decode
}

// journal is the list of an object's versions on one drive.
type journal struct {
	versions []entry
	inline   int64 // offset of the inline data in the file
}

// wholeFile is a file that supports random access.
type wholeFile interface {
	fs.File
	io.ReaderAt
}

func openFile(on fs.FS, name string) (f wholeFile, size int64, err error) {
	plain, err := on.Open(name)
	if err != nil {
		return nil, 0, err
	}

	info, err := plain.Stat()
	f, ok := plain.(wholeFile)
	if err == nil && (!ok || !info.Mode().IsRegular()) {
		err = fmt.Errorf("%s %w", name, errNoFile)
	}
	if err != nil {
		plain.Close()
		return nil, 0, err
	}
	return f, info.Size(), nil
}

// readFrom reads up to the given number of bytes at an offset.
func readFrom(f io.ReaderAt, at, size int64) ([]byte, error) {
	b := make([]byte, size)
	n, err := f.ReadAt(b, at)
	if n == len(b) {
		err = nil
	}
	return b[:n], err
}

// readJournal reads the versions in a metadata file, without the inline data that follows them.
func readJournal(f io.ReaderAt, size int64) (j journal, err error) {
	const (
		first   = 4 << 10   // enough for most files
		largest = 256 << 20 // more than the versions of any object that MinIO allows
		header  = 8
	)

	head, err := readFrom(f, 0, min(size, first))
	if err != nil {
		return j, err
	}
	if isJSON(head) { // an xl.json, which may have been renamed to xl.meta
		return readLegacyJournal(f, size)
	}
	if len(head) <= header || string(head[:4]) != "XL2 " {
		return j, errCorrupt
	}

	major := binary.LittleEndian.Uint16(head[4:])
	minor := binary.LittleEndian.Uint16(head[6:])
	if string(head[4:header]) == "1   " {
		major, minor = 1, 0
	}
	if major != 1 || minor > 3 {
		return j, errNewer
	}
	if minor == 0 { // format 1.0 has no inline data
		if size > largest {
			return j, errCorrupt
		}
		all, err := readFrom(f, header, size-header)
		if err != nil {
			return j, err
		}
		j.inline = size
		err = j.readOld(all)
		return j, err
	}

	p := decoder{rest: head[header:]}
	n := readNext(&p, msgp.ReadBytesHeader)
	start, length := int64(len(head)-len(p.rest)), int64(n)
	if p.err != nil || start+length > size || length > largest {
		return j, errCorrupt
	}

	const sum = 5
	body, tail := length, int64(0)
	if minor > 1 {
		tail = min(sum, size-start-length)
	}

	meta := head[start:]
	if int64(len(meta)) < body+tail {
		if meta, err = readFrom(f, start, body+tail); err != nil {
			return j, err
		}
	}

	j.inline = start + length
	if minor > 1 {
		p = decoder{rest: meta[body : body+tail]}
		want := p.int64()
		if p.err != nil || uint32(want) != uint32(xxhash.Sum64(meta[:body])) {
			return j, errCorrupt
		}
		j.inline += tail - int64(len(p.rest))
	}

	if minor < 3 {
		err = j.readOld(meta[:body])
		return j, err
	}
	err = j.read(meta[:body])
	return j, err
}

// read decodes the versions of format 1.3, in which each version has a header.
func (j *journal) read(meta []byte) error {
	const newestIndex, newestMeta = 3, 3
	p := decoder{rest: meta}
	index := p.int()
	form := p.int()
	count := p.int()
	if p.err == nil && (index > newestIndex || form > newestMeta) {
		return errNewer
	}

	for ; count > 0 && p.err == nil; count-- {
		head := decoder{rest: p.bytes()}
		e := entry{raw: p.bytes()}
		const least = 5 // newer headers add two erasure coding fields, which the version repeats
		if readNext(&head, msgp.ReadArrayHeaderBytes) < least {
			return errCorrupt
		}

		copy(e.id[:], head.bytes())
		e.modified = head.int64()
		copy(e.signature[:], head.bytes())
		e.kind, e.flags = byte(head.int()), byte(head.int())
		if head.err != nil {
			return errCorrupt
		}
		j.versions = append(j.versions, e)
	}

	if p.err != nil || count != 0 {
		return errCorrupt
	}
	return nil
}

// readOld decodes the versions of the formats that MinIO wrote until 2021, which have no headers.
func (j *journal) readOld(meta []byte) error {
	p := decoder{rest: meta}
	p.fields(func(name string) {
		if name != "Versions" {
			return
		}
		p.list(func() {
			before := p.rest
			p.skip()
			e := entry{raw: before[:len(before)-len(p.rest)]}
			r, err := decode(e.raw)
			if err != nil {
				p.fail()
			}
			e.versionKey = r.versionKey
			j.versions = append(j.versions, e)
		})
	})
	if p.err != nil {
		return errCorrupt
	}
	return nil
}

// content returns the position of a version's inline data, which follows the list of versions. The
// returned size is -1 if the version has no inline data.
func (j *journal) content(f io.ReaderAt, end int64, version string) (at, size int64, err error) {
	const window = 512 // enough for a version id and the MessagePack headers around it
	at = j.inline
	for left := int64(-1); left != 0 && at < end; left-- {
		b, err := readFrom(f, at, min(window, end-at))
		if err != nil {
			return 0, -1, err
		}

		p := decoder{rest: b}
		if left < 0 {
			if len(b) == 0 || b[0] != 1 {
				return 0, -1, errNewer
			}
			p.rest = b[1:]
			if left = int64(readNext(&p, msgp.ReadMapHeaderBytes)); left == 0 {
				break
			}
		}

		name := p.string()
		n := readNext(&p, msgp.ReadBytesHeader)
		at += int64(len(b) - len(p.rest))
		if p.err != nil || int64(n) > end-at {
			return 0, -1, errCorrupt
		}
		if name == version {
			return at, int64(n), nil
		}
		at += int64(n)
	}
	return 0, -1, nil
}
