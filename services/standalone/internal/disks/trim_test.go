package disks

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestTrimKeepsTheOnlyCopy(t *testing.T) {
	path := t.TempDir()
	node := require.Value(blocks.Identify(filepath.Join(path, "before-1/blocks")))(t)
	dir := filepath.Join(path, "before-1/blocks/segments")
	content := func(i byte) []byte { return bytes.Repeat([]byte{i + 1}, 40_000) }

	log := require.Value(segment.Open(dir, segment.Options{SegmentBytes: 100_000, ReserveBytes: 1}, nil))(t)
	for i := range byte(9) {
		log.Settle(require.Value(log.Append(blockapi.Block{Hash: object.Hash{i}, PlainBytes: 40_000, Data: content(i)}))(t))
	}
	require.NoError(t, log.Close())

	for want, givenUp := range [][]object.NodeID{{node}, {{1}}} {
		if dirs, _, err := formerSegments(path, givenUp); len(dirs) != want || err != nil {
			t.Errorf("directories of %v with %v given up: got %q and %v, want %d", node, givenUp, dirs, err, want)
		}
	}

	const unique = 4
	for _, outage := range []error{os.ErrDeadlineExceeded, nil, nil} {
		err := trimSegments(dir, func(_ *segment.Log, e segment.Entry) (bool, error) {
			if e.Hash[0] == unique {
				return false, outage
			}
			return true, nil
		})
		if !errors.Is(err, outage) {
			t.Fatalf("got %v, want %v", err, outage)
		}
	}

	left := matching(dir, "*.seg")
	if len(left) != 1 || !bytes.Contains(require.Value(os.ReadFile(filepath.Join(dir, left[0])))(t), content(unique)) {
		t.Errorf("got the files %q, want only the one with the unique record, intact", left)
	}
}
