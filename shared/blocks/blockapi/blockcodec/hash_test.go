package blockcodec

import (
	"encoding/hex"
	"testing"
)

// Stored blocks are addressed by these values, which another implementation of BLAKE3 computed.
func TestHashIsBLAKE3AtEveryStepBoundary(t *testing.T) {
	for size, want := range map[int]string{
		0:       "af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262",
		1:       "2d3adedff11b61f14c886e35afa036736dcd87a74d27b5c1510225d0f592e213",
		1025:    "d00278ae47eb27b34faecf67b4fe263f82d5412916c1ffd97c8cb7fb814b8444",
		16384:   "f875d6646de28985646f34ee13be9a576fd515f76b5b0a26bb324735041ddde4",
		65536:   "68d647e619a930e7b1082f74f334b0c65a315725569bdc123f0ee11881717bfe",
		65537:   "7c99f9840a73dfcb6e5bfe4ff6d1558acab7e015640790c26411818bdbe17eca",
		102400:  "bc3e3d41a1146b069abffad3c0d44860cf664390afce4d9661f7902e7943e085",
		1048575: "f32b849d19684c18c138cf13e29dbadc776f4bc2a56b477680ef546b39ac3f71",
		1048576: "74cb441fd087764ca9c3694da742ebe30cbeb3060a17009ca81825c7a8d10343",
	} {
		plain := make([]byte, size)
		for i := range plain {
			plain[i] = byte(i % 251)
		}
		if got := Hash(plain); hex.EncodeToString(got[:]) != want {
			t.Errorf("%d bytes: got %x, want %s", size, got[:], want)
		}
	}
}
