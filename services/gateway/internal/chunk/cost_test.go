package chunk

import (
	"bytes"
	"io"
	"testing"

	"hangar.example/hangar.git/internal/test/fuzztest"
)

func FuzzChunkCost(f *testing.F) {
	seeds := []fuzztest.Seed{
		{Unit: "1\r\na\r\n", Tail: "0\r\na:b\r\n\r\n"},
		{Head: "1", Unit: ";a=b", Tail: "\r\na\r\n"},
		{Unit: "0"},
		{Head: "0\r\n", Unit: "a:b\r\n", Tail: "\r\n"},
		{Head: "0\r\n", Unit: "\r\n"},
		{Head: "fffffff\r\n", Unit: "a"},
	}

	for _, form := range forms {
		seeds = append(seeds, fuzztest.Seed{Head: string(form.encode(pattern(300), 1))})
	}
	fuzztest.Run(f, fuzztest.Budget{}, seeds, func(_ *testing.T, wire []byte) {
		for _, form := range forms {
			for _, length := range []int{0, 300, 1 << 30} {
				_, _ = io.Copy(io.Discard, form.reader(bytes.NewReader(wire), length)) // only CPU time and memory are checked
			}
		}
	})
}
