package miniodisks

import (
	"errors"
	"math"
	"time"

	"github.com/tinylib/msgp/msgp"
)

var errMsgpack = errors.New("its MessagePack is corrupt")

// decoder reads MessagePack from a byte slice with package msgp. The decoder never allocates memory
// based on a length that the input declares. After the first error all methods return zero values,
// so the caller checks err once at the end.
type decoder struct {
	rest []byte
	err  error
}

func (p *decoder) fail() { p.rest, p.err = nil, errMsgpack }

// readNext reads the next value with a function of package msgp.
func readNext[T any](p *decoder, read func([]byte) (T, []byte, error)) (zero T) {
	if overflowsInt32(p.rest) {
		p.fail()
	}
	v, rest, err := read(p.rest)
	if err != nil {
		p.fail()
		return zero
	}
	p.rest = rest
	return v
}

// overflowsInt32 reports whether b begins with a bin, ext or str value of 2 GiB or more. Package
// msgp panics on such a length on 32-bit platforms.
func overflowsInt32(b []byte) bool {
	const bin32, ext32, str32 = 0xc6, 0xc9, 0xdb
	return len(b) > 1 && (b[0] == bin32 || b[0] == ext32 || b[0] == str32) && b[1] > math.MaxInt8
}

// skipNil consumes the next value if it is nil, and reports whether it did.
func (p *decoder) skipNil() bool {
	isNil := msgp.IsNil(p.rest)
	if isNil {
		p.rest = p.rest[msgp.NilSize:]
	}
	return isNil
}

// bytes reads a str, a bin or nil. The result points into the input.
func (p *decoder) bytes() []byte {
	if p.skipNil() {
		return nil
	}
	if msgp.NextType(p.rest) == msgp.BinType {
		return readNext(p, msgp.ReadBytesZC)
	}
	return readNext(p, msgp.ReadStringZC)
}

func (p *decoder) string() string  { return string(p.bytes()) }
func (p *decoder) int() int        { return readNext(p, msgp.ReadIntBytes) }
func (p *decoder) int64() int64    { return readNext(p, msgp.ReadInt64Bytes) }
func (p *decoder) bool() bool      { return readNext(p, msgp.ReadBoolBytes) }
func (p *decoder) time() time.Time { return readNext(p, msgp.ReadTimeUTCBytes) }

// list calls f to read each element of an array. A nil value is treated as an empty array.
func (p *decoder) list(f func()) {
	if p.skipNil() {
		return
	}
	for n := readNext(p, msgp.ReadArrayHeaderBytes); n > 0 && p.err == nil; n-- {
		f()
	}
}

// fields calls f to read the value of each entry of a map, and skips the values that f does not
// read. A nil value is treated as an empty map.
func (p *decoder) fields(f func(name string)) {
	if p.skipNil() {
		return
	}
	for n := readNext(p, msgp.ReadMapHeaderBytes); n > 0 && p.err == nil; n-- {
		name := p.string()
		before := len(p.rest)
		f(name)
		if p.err == nil && len(p.rest) == before {
			p.skip()
		}
	}
}

// skip discards the next value. The elements of arrays and maps are counted in a loop, because
// msgp.Skip recurses, and would need megabytes of stack for deeply nested input.
func (p *decoder) skip() {
	for left := int64(1); left > 0 && p.err == nil; left-- {
		switch msgp.NextType(p.rest) {
		case msgp.ArrayType:
			left += int64(readNext(p, msgp.ReadArrayHeaderBytes))
		case msgp.MapType:
			left += 2 * int64(readNext(p, msgp.ReadMapHeaderBytes))
		default:
			readNext(p, func(b []byte) (_ struct{}, rest []byte, err error) {
				rest, err = msgp.Skip(b)
				return struct{}{}, rest, err
			})
		}
	}
}
