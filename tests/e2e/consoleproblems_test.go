package e2e

import (
	"testing"

	"hangar.example/hangar.git/tests/harness"
)

func TestConsoleOnAFullDisk(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	p := openConsole(t, s)
	s.Stop()
	s.Env = append(s.Env, "HANGAR_BLOCKS_RESERVE_MIB=1000000000")
	s.RestartFailing()
	p.shows("Read-only: writes are refused")
	p.shows("Next step: Free space")
	p.script(`(await import('/console/upload.js')).upload('` + harness.Bucket + `', '', [{ file: new File([new Uint8Array(1 << 20)], 'a'), path: 'a' }])`)
	p.shows("a: The storage refuses writes: it is full")
}
