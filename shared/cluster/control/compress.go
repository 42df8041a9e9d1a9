package control

import (
	"encoding/hex"
	"slices"
	"strings"
)

// The values of control state records are JSON that consists mostly of recurring strings, and of
// ids and secrets in hexadecimal. In memory, each recurring string is replaced by one byte, and
// hexadecimal digits are stored in binary.

// hexRun is the byte that introduces a run of hexadecimal digits in binary form. The next byte is
// the run's length in bytes, from minHexRun to maxHexRun.
const (
	hexRun    = 0x01
	minHexRun = 4
	maxHexRun = 255
)

// phrases are the strings that compress replaces with single bytes, starting at 0x02. The
// replacement bytes do not occur in compact JSON. The list holds strings that are common in bucket,
// access key and alias records, and affects only memory use.
var phrases = []string{
	`{"format":`, `,"data":{"id":"`, `,"data":{"bucket":"`, `","created":"20`, `Z","keys":{"GK`, `","name":"`, `","secret":"`,
	`Z","allowCreateBucket":false`, `Z","allowCreateBucket":true`, `":{"read":true,"write":true,"owner":true}`, `":{"read":true,"write":true,"owner":false}`,
	`":{"read":true,"write":false,"owner":false}`, `,"aliases":{"`, `,"GK`, `"}}`, `}}}`, `}}`, `":"`, `":{"`,
}

var phraseReplacer = func() *strings.Replacer {
	var pairs []string
	for i, p := range phrases {
		pairs = append(pairs, p, string(rune(hexRun+1+i)))
	}
	return strings.NewReplacer(pairs...)
}()

// compress appends a record value to b, and reports whether the value was compressed. A value with
// control characters is appended unchanged, because decompress could not restore such a value.
func compress(b, value []byte) (_ []byte, short bool) {
	if slices.ContainsFunc(value, func(c byte) bool { return c < ' ' }) {
		return append(b, value...), false
	}

	s := phraseReplacer.Replace(string(value))
	for i := 0; i < len(s); {
		n := 0
		for i+n < len(s) && n < 2*maxHexRun && isHex(s[i+n]) {
			n++
		}

		n /= 2
		if n < minHexRun {
			n = max(n*2, 1)
			b = append(b, s[i:i+n]...)
			i += n
			continue
		}

		b = append(b, hexRun, byte(n))
		b, _ = hex.AppendDecode(b, []byte(s[i:i+2*n])) // the input was checked with isHex
		i += 2 * n
	}
	return b, true
}

func isHex(c byte) bool { return '0' <= c && c <= '9' || 'a' <= c && c <= 'f' }

// decompress is the inverse of compress.
func decompress(s string) []byte {
	b := make([]byte, 0, 4*len(s))
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c >= ' ':
			b = append(b, c)
		case c == hexRun:
			n := int(s[i+1])
			b = hex.AppendEncode(b, []byte(s[i+2:i+2+n]))
			i += 1 + n
		default:
			b = append(b, phrases[c-hexRun-1]...)
		}
	}
	return b
}
