//go:build !purego

package multibuffer

import "crypto/sha256"

func init() { algorithms["SHA-256 with AVX2"] = &Algorithm{sha256.New, sha256AVX2Kernel(), 2} }
