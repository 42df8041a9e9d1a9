package joined

import (
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/tests/harness"
)

// TestLostMachinesReturnToAStaleSurvivor follows the printed advice after two of three machines are lost,
// and again when they return.
func TestLostMachinesReturnToAStaleSurvivor(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	s := newStore(t, "attic", "barn", "cellar")
	attic, barn, survivor := s.machines[0], s.machines[1], s.machines[2]
	s.write(attic)
	s.awaitExport(survivor)
	survivor.Stop()
	s.put(attic, "missed inline", "small")
	s.put(attic, "missed block", strings.Repeat("large", 20_000))
	attic.powerOff()
	barn.powerOff()

	survivor.launch("server")
	survivor.says("run: hangar recover")
	survivor.refuses("stop Hangar on this machine only", "recover", "--yes")
	survivor.Stop()
	survivor.refuses("the control state is restored", "recover", "--yes")
	survivor.start()
	survivor.refuses("writes may be missing", "recover", "--yes")
	s.write(survivor)

	attic.start()
	barn.start()
	survivor.says(filepath.Join(attic.Dir, "meta", "before-"))
	survivor.says(filepath.Join(barn.Dir, "meta", "before-"))
	t.Log(survivor.Hangar("recover", "--yes"))
	s.verify("the merge")
	survivor.says("Any one machine may fail")
}
