package machines

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/fuzztest"
)

// FuzzInvitationCost parses an invitation, and the first message of a joining machine.
func FuzzInvitationCost(f *testing.F) {
	seeds := []fuzztest.Seed{
		{Head: Line{Addrs: []string{"192.0.2.1:3901"}, Secret: make([]byte, secretBytes)}.String()},
		{Head: linePrefix, Unit: "LCws"},
		{Unit: ","},
		{Head: `{"a":`, Unit: "["},
		{Head: "\xff\xff\xff\xff"},
	}
	fuzztest.Run(f, fuzztest.Budget{}, seeds, func(t *testing.T, input []byte) {
		_, _ = ParseLine(string(input)) // the fuzzer cannot guess a checksum, so a valid line follows
		line := Line{Addrs: []string{string(input)}, Secret: make([]byte, secretBytes)}
		if got, err := ParseLine(line.String()); err != nil || strings.Join(got.Addrs, ",") != string(input) {
			t.Errorf("addresses %.80q came back as %.80q, %v", input, got.Addrs, err)
		}
		framed := append(binary.BigEndian.AppendUint32(nil, uint32(len(input))), input...)
		for _, message := range [][]byte{input, framed} {
			_ = receive(bytes.NewReader(message), new(hello), maxHelloBytes) // only the cost matters here
		}
	})
}
