package natsd

import (
	"errors"
	"fmt"
	"os"

	"github.com/nats-io/nats-server/v2/server"

	"hangar.example/hangar.git/internal/glob"
)

// forceVerification removes the index file of the control stream, so that NATS verifies the checksums
// of all its records, as after a crash. With an index, NATS trusts the sequence numbers in the records,
// and one flipped bit can make it fill a gap of billions until the memory runs out.
//
// It is not for replicas: NATS truncates a corrupt stream, and that replica then blocks elections until
// an intact one returns.
func forceVerification(dir string) error {
	indexes, err := glob.In(dir, server.JetStreamStoreDir, "*", "streams", "KV_hangar_control", "msgs", "index.db")
	for _, path := range indexes {
		err = errors.Join(err, os.Remove(path))
	}
	if err != nil {
		return fmt.Errorf("nats: %w", err)
	}
	return nil
}
