package consistency

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consistency/nemesis"
	"hangar.example/hangar.git/tests/consistency/plan"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// TestSeveralDisks checks the clients' history while the disks of one server fail, one at a time.
func TestSeveralDisks(t *testing.T) {
	harness.Long(t)
	s := seed(t)
	for n := 2; n <= 4; n++ {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			disks, paths := drills.NewDisks(t, n)
			server := harness.Start(t, "HANGAR_DISKS="+strings.Join(paths, ","), "HANGAR_BLOCKS_RESERVE_MIB=128", "HANGAR_META_RESERVE_MIB=64", "XDG_STATE_HOME="+t.TempDir())
			random := rand.New(rand.NewPCG(s, uint64(n)))
			pause := func() { time.Sleep(2*time.Second + time.Duration(random.Int64N(int64(2*time.Second)))) } // the length of a fault
			replace := func(d *drills.Disk) {
				harness.Command(t, nil, harness.Bin(t, "hangar"), "--data", server.Dir, "disk", "replace", d.Path)
			}

			faults := []func(d *drills.Disk){
				func(d *drills.Disk) { d.Wipe(); pause(); replace(d) },
				func(d *drills.Disk) { d.Unmount(); pause(); d.Mount() },
				func(d *drills.Disk) { d.Fail(); pause(); d.Unmount(); d.MountNew(); replace(d) },
				func(d *drills.Disk) { d.Hang(d.Snapshot); pause(); d.Unmount(); pause(); d.MountSnapshot() },
				func(d *drills.Disk) { d.Hang(pause) },
				func(*drills.Disk) { // a power loss, which also destroys the system disk
					server.Kill()
					for _, d := range disks {
						d.PowerCycle()
					}
					if err := os.RemoveAll(server.Dir); err != nil {
						t.Error(err)
					}
					server.Restart()
				},
			}

			r := Run{Server: server, Plan: plan.Plan{Seed: s}, Load: Usual, Evidence: evidence(t, s), Say: t.Logf, Versioned: n == 3}
			r.Load.Objects = 1 // the disks are small
			r.Script = func(context.Context, *nemesis.Nemesis) error {
				for _, i := range random.Perm(len(faults)) {
					t.Logf("%s: fault %d", time.Now().Format(time.TimeOnly), i)
					faults[i](disks[random.IntN(n)])
					if err := require.Poll(t.Context(), func() error { return drills.DisksRedundant(server.Admin) }, require.Within(2*time.Minute)); err != nil {
						return errors.Join(err, describeResync(t, server))
					}
				}
				return nil
			}

			rep, err := r.Do(t.Context())
			t.Log(rep.Text)
			if err != nil || !rep.OK() || rep.Trouble != nil {
				t.Errorf("HANGAR_SEED=%d: %v, %v", s, err, rep.Trouble)
			}
		})
	}
}

// describeResync logs the workers and the failed repairs, which the server's own log does not show.
func describeResync(t *testing.T, server *harness.Server) error {
	for _, command := range [][]string{{"worker", "list"}, {"block", "list-errors"}} {
		out, err := harness.TryCommand(t, nil, harness.Bin(t, "hangar"), append([]string{"--data", server.Dir}, command...)...)
		t.Logf("hangar %s:\n%s", strings.Join(command, " "), out)
		if err != nil {
			return err
		}
	}
	return nil
}
