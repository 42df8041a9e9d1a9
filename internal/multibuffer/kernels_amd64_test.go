//go:build !purego

package multibuffer

import (
	"crypto/md5"
	"crypto/sha256"
)

func init() {
	if hasAVX2 {
		algorithms["MD5, AVX2"] = &Algorithm{md5.New, kernel{md5AVX2, md5Constants()}}
		algorithms["SHA-256, AVX2"] = &Algorithm{sha256.New, kernel{sha256AVX2, sha256Constants()}}
	}
	if hasAVX512 {
		algorithms["SHA-256, AVX-512"] = &Algorithm{sha256.New, kernel{sha256AVX512, sha256Constants()}}
	}
}
