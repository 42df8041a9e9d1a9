//go:build !purego

package multibuffer

import (
	"math"
	"os"
	"slices"
	"strings"

	"github.com/klauspost/cpuid/v2"
	"golang.org/x/sys/cpu"
)

//go:noescape
func md5AVX2(state *vectors, data *[Lanes]*byte, n int, constants *[64]uint32)

//go:noescape
func md5AVX512(state *vectors, data *[Lanes]*byte, n int, constants *[64]uint32)

//go:noescape
func sha256AVX2(state *vectors, data *[Lanes]*byte, n int, constants *[64]uint32)

//go:noescape
func sha256AVX512(state *vectors, data *[Lanes]*byte, n int, constants *[64]uint32)

var (
	hasAVX2   = cpu.X86.HasAVX2
	hasAVX512 = hasAVX2 && cpu.X86.HasAVX512F && cpu.X86.HasAVX512VL
	// hasSHA reports whether the standard library uses the CPU's SHA instructions.
	hasSHA = cpuid.CPU.Has(cpuid.SHA) && !strings.Contains(os.Getenv("GODEBUG"), "cpu.sha=off")
)

func md5Kernel() kernel {
	switch {
	case hasAVX512:
		return kernel{md5AVX512, md5Constants()}
	case hasAVX2:
		return kernel{md5AVX2, md5Constants()}
	}
	return kernel{}
}

func sha256Kernel() kernel {
	switch {
	case hasSHA: // these instructions are as fast as eight lanes
		return kernel{}
	case hasAVX512:
		return kernel{sha256AVX512, sha256Constants()}
	case hasAVX2:
		return kernel{sha256AVX2, sha256Constants()}
	}
	return kernel{}
}

// md5Constants follows RFC 1321, section 3.4.
func md5Constants() *[64]uint32 {
	var constants [64]uint32
	for i := range constants {
		constants[i] = uint32(math.Abs(math.Sin(float64(i+1))) * (1 << 32))
	}
	return &constants
}

// sha256Constants follows FIPS 180-4, section 4.2.2.
func sha256Constants() *[64]uint32 {
	var constants [64]uint32
	for i, prime := range primes(len(constants)) {
		_, fraction := math.Modf(math.Cbrt(float64(prime)))
		constants[i] = uint32(fraction * (1 << 32))
	}
	return &constants
}

// primes returns the first count prime numbers.
func primes(count int) (found []int) {
	for candidate := 2; len(found) < count; candidate++ {
		if !slices.ContainsFunc(found, func(prime int) bool { return candidate%prime == 0 }) {
			found = append(found, candidate)
		}
	}
	return found
}
