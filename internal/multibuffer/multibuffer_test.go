package multibuffer

import (
	"bytes"
	"fmt"
	"hash"
	"math/rand/v2"
	"testing"
)

// algorithms has every kernel that this CPU can run, also one that the standard library beats.
var algorithms = map[string]*Algorithm{"MD5": MD5, "SHA-256": SHA256}

func randomBytes(n int) []byte {
	data := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // never fails
	return data
}

func TestWriteAllAgreesWithTheStandardLibrary(t *testing.T) {
	content := randomBytes(4 * stepBytes)
	for name, a := range algorithms {
		for seed := range uint64(100) {
			rnd := rand.New(rand.NewPCG(seed, 0))
			var got [Lanes]*Hash
			var want [Lanes]hash.Hash
			for i := range got {
				got[i], want[i] = a.New(), a.newScalar()
			}

			for range 4 {
				var writes []Write
				for _, i := range rnd.Perm(Lanes)[:rnd.IntN(Lanes+1)] {
					sizes := []int{0, rnd.IntN(2 * blockBytes), minBytes - 1 + rnd.IntN(3), stepBytes, rnd.IntN(3 * stepBytes), rnd.IntN(3 * stepBytes)}
					data := content[rnd.IntN(stepBytes):][:sizes[rnd.IntN(len(sizes))]]
					writes = append(writes, Write{got[i], data})
					want[i].Write(data)
				}
				a.WriteAll(writes)
			}

			for i := range got {
				if !bytes.Equal(got[i].Sum(nil), want[i].Sum(nil)) {
					t.Fatalf("%s, seed %d, hash %d: got %x, want %x", name, seed, i, got[i].Sum(nil), want[i].Sum(nil))
				}
			}
		}
	}
}

func BenchmarkWriteAll(b *testing.B) {
	const size = 1 << 20
	content := randomBytes(Lanes * size)
	for name, a := range algorithms {
		for _, streams := range []int{1, 2, 3, 4, Lanes} {
			b.Run(fmt.Sprint(name, "/", streams), func(b *testing.B) {
				writes := make([]Write, streams)
				for i := range writes {
					writes[i] = Write{a.New(), content[i*size:][:size]}
				}
				b.SetBytes(int64(streams * size))
				for b.Loop() {
					a.WriteAll(writes)
				}
			})
		}
	}
}
