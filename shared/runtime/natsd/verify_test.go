package natsd_test

import (
	"encoding/binary"
	"os"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/runtime/natsd"
)

// The flipped bit adds 2^32 to a sequence number. If NATS trusts that number, the start does not end.
func TestStartVerifiesTheControlStream(t *testing.T) {
	dir := t.TempDir()
	open := func() (*natsd.Server, jetstream.KeyValue) {
		s := require.Value(natsd.Start(natsd.Options{Dir: dir}))(t)
		js := require.Value(jetstream.New(connect(t, s)))(t)
		return s, require.Value(js.CreateOrUpdateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "hangar_control"}))(t)
	}

	s, kv := open()
	for _, key := range []string{"a", "b", "c"} {
		require.Value(kv.PutString(t.Context(), key, "value"))(t)
	}
	s.Shutdown()

	block := require.Value(glob.In(dir, "jetstream", "*", "streams", "*", "msgs", "1.blk"))(t)[0]
	data := require.Value(os.ReadFile(block))(t)
	second := binary.LittleEndian.Uint16(data) // a record begins with its length, and then its number
	data[second+4+4] ^= 1
	require.NoError(t, os.WriteFile(block, data, 0o600))

	replica := natsd.Options{Dir: dir, Name: "a", Listen: "127.0.0.1:0", Cluster: &natsd.Cluster{Name: "test", Listen: "127.0.0.1:0", Alone: true}}
	if _, err := natsd.Start(replica); !natsd.Unreadable(err) {
		t.Fatalf("as a replica: got %v, want unreadable files", err)
	}

	s, kv = open()
	defer s.Shutdown()
	if got := require.Value(kv.Status(t.Context()))(t).Values(); got != 1 {
		t.Errorf("got %d records, want only the one before the corruption", got)
	}
}
