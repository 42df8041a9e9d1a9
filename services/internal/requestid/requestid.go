// Package requestid makes the ids by which clients know their requests. An id begins with the
// minute of its request, so that a lookup reads only that part of the request record.
package requestid

import (
	"math/rand/v2"
	"strconv"
	"time"
)

const (
	// An id has 16 hexadecimal digits: the Unix minute modulo 2^20, about two years, and then random bits.
	length     = 16
	minuteBits = 20
	randomBits = 4*length - minuteBits
)

// New returns the id of a request that begins now. It runs for every request, and therefore avoids fmt.
func New(now time.Time) string {
	const digits = "0123456789ABCDEF"
	var id [length]byte
	n := uint64(now.Unix()/60)<<randomBits | rand.Uint64()>>minuteBits
	for i := length - 1; i >= 0; i-- {
		id[i] = digits[n%16]
		n /= 16
	}
	return string(id[:])
}

// Minute returns the minute in which a request began, or false if the text is no id. It allows for a
// gateway's clock that is up to a day ahead of now.
func Minute(id string, now time.Time) (time.Time, bool) {
	n, err := strconv.ParseUint(id, 16, 64)
	if err != nil || len(id) != length {
		return time.Time{}, false
	}
	latest := now.AddDate(0, 0, 1).Unix() / 60
	age := (latest - int64(n>>randomBits)) & (1<<minuteBits - 1)
	return time.Unix((latest-age)*60, 0), true
}
