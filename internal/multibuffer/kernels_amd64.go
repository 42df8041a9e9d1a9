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
func sha256AVX2(state *vectors, data *[Lanes]*byte, n int, constants *[64]uint32)

func md5Kernel() func(*vectors, *[Lanes]*byte, int) {
	if !cpu.X86.HasAVX2 {
		return nil
	}
	var constants [64]uint32 // RFC 1321, section 3.4
	for i := range constants {
		constants[i] = uint32(math.Abs(math.Sin(float64(i+1))) * (1 << 32))
	}
	return func(state *vectors, data *[Lanes]*byte, n int) { md5AVX2(state, data, n, &constants) }
}

// sha256Kernel returns nil if the standard library uses the CPU's SHA instructions, which hash one
// stream about as fast as AVX2 hashes each of eight.
func sha256Kernel() func(*vectors, *[Lanes]*byte, int) {
	if cpuid.CPU.Has(cpuid.SHA) && !strings.Contains(os.Getenv("GODEBUG"), "cpu.sha=off") {
		return nil
	}
	return sha256AVX2Kernel()
}

func sha256AVX2Kernel() func(*vectors, *[Lanes]*byte, int) {
	if !cpu.X86.HasAVX2 {
		return nil
	}
	var constants [64]uint32 // FIPS 180-4, section 4.2.2
	for i, prime := range primes(len(constants)) {
		_, fraction := math.Modf(math.Cbrt(float64(prime)))
		constants[i] = uint32(fraction * (1 << 32))
	}
	return func(state *vectors, data *[Lanes]*byte, n int) { sha256AVX2(state, data, n, &constants) }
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
