package relay

import (
	"bufio"
	"bytes"
	"sync/atomic"
	"testing"

	"hangar.example/hangar.git/internal/test/fuzztest"
)

// FuzzRouteCost reads a stream as the handshake and messages of a NATS route, and as frames of
// another relay. Only the cost matters here, not whether the stream is valid.
func FuzzRouteCost(f *testing.F) {
	body, err := new(compressor).compress([]byte("RMSG a $SRV.PING 0\r\n\r\n"))
	if err != nil {
		f.Fatal(err)
	}

	seeds := []fuzztest.Seed{
		{Unit: "RMSG a b c 1\r\nx\r\n"},
		{Head: "RMSG a b 67000000\r\n", Unit: "x"},
		{Head: "HMSG a b +", Unit: " q", Tail: " 0 0\r\n\r\n"},
		{Unit: "PING\r\n", Tail: "INFO {}\r\n"},
		{Head: `INFO {"a":`, Unit: "[", Tail: "\r\n"},
		{Unit: "\x00\x00"},
		{Head: "\x00\xff\xff\xff\x1f", Unit: "x"},
		{Head: string(append([]byte{byte(frameCompressedRequest), byte(len(body))}, body...))},
	}

	// Reading a frame body allocates up to 1 MiB in advance, and at least bytes.MinRead.
	fuzztest.Run(f, fuzztest.Budget{Alloc: 8 << 20, AllocPerByte: 1024}, seeds, func(_ *testing.T, stream []byte) {
		reader := func() *bufio.Reader { return bufio.NewReaderSize(bytes.NewReader(stream), maxLineBytes) }
		_, _ = (&handshakeConn{in: reader()}).expect("INFO")
		in := reader()
		for {
			m, err := readMessage(in, new(atomic.Bool))
			if err != nil {
				break
			}
			m.heartbeat()
		}
		readFrames(reader())
	})
}

func readFrames(in *bufio.Reader) {
	var u decompressor
	for first, err := in.ReadByte(); err == nil; first, err = in.ReadByte() {
		body, err := readBody(in)
		if err == nil && frameKind(first) == frameCompressedRequest {
			_, err = u.decompress(body)
		}
		if err != nil {
			return
		}
	}
}
