package natsinternal

import (
	"crypto/sha256"
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/test/require"
)

// A change of the format would make intact records look corrupt.
func TestChecksumsOfARealBlock(t *testing.T) {
	dir := t.TempDir()
	s := require.Value(server.NewServer(&server.Options{JetStream: true, StoreDir: dir, DontListen: true, NoSigs: true}))(t)
	s.Start()
	if !s.ReadyForConnections(time.Minute) {
		t.Fatal("NATS has not started")
	}
	nc := require.Value(nats.Connect("", nats.InProcessServer(s)))(t)
	js := require.Value(jetstream.New(nc))(t)
	require.Value(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S"}))(t)
	for _, header := range []nats.Header{nil, {"Name": {"value"}}, nil} {
		require.Value(js.PublishMsg(t.Context(), &nats.Msg{Subject: "S", Header: header, Data: []byte("payload")}))(t)
	}
	nc.Close()
	s.Shutdown()
	s.WaitForShutdown()

	block := require.Value(os.ReadFile(filepath.Join(dir, server.JetStreamStoreDir, "$G", "streams", "S", "msgs", "1.blk")))(t)
	key := sha256.Sum256([]byte("S-1"))
	for at := 0; at < len(block); {
		length := int(binary.LittleEndian.Uint32(block[at:]) &^ hasHeaders)
		if !isIntact(block[at:at+length], key[:]) {
			t.Errorf("the record at %d counts as corrupt", at)
		}

		block[at+4+4] ^= 1 // adds 2^32. NATS compares the first number with its index.
		if got := HasCorruptGap("S-1", block); got != (at > 0) {
			t.Errorf("a flipped bit in the record at %d: got %t", at, got)
		}
		block[at+4+4] ^= 1
		at += length
	}
	if HasCorruptGap("S-1", block) {
		t.Error("the intact block counts as corrupt")
	}
}
