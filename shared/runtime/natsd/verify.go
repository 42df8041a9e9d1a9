package natsd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/shared/runtime/natsd/natsinternal"
)

const controlStream = "KV_hangar_control"

var errCorruptStream = errors.New("the control state in this file is corrupt")

// forceVerification removes the index file of the control stream, so that NATS verifies the checksums
// of all its records, as after a crash. With an index, NATS trusts the sequence numbers in the records,
// and one flipped bit can make it fill a gap of billions until the memory runs out.
//
// It is not for replicas: NATS truncates a corrupt stream, and that replica then blocks elections until
// an intact one returns.
func forceVerification(dir string) error {
	indexes, err := glob.In(dir, server.JetStreamStoreDir, "*", "streams", controlStream, "msgs", "index.db")
	for _, path := range indexes {
		err = errors.Join(err, os.Remove(path))
	}
	if err != nil {
		return fmt.Errorf("nats: %w", err)
	}
	return nil
}

// checkReplica refuses a replica of the control stream with which the start would never end.
func checkReplica(dir string) error {
	blocks, err := glob.In(dir, server.JetStreamStoreDir, "*", "streams", controlStream, "msgs", "*.blk")
	if err != nil {
		return fmt.Errorf("nats: %w", err)
	}
	for _, path := range blocks {
		content, err := os.ReadFile(path)
		if err != nil {
			return fmt.Errorf("nats: %w", err)
		}
		if natsinternal.HasCorruptGap(controlStream+"-"+strings.TrimSuffix(filepath.Base(path), ".blk"), content) {
			return fmt.Errorf("nats: %s: %w. While the other servers are up, move the contents of %s aside, and this server fetches a new copy", path, errCorruptStream, dir)
		}
	}
	return nil
}
