package compose

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

func TestUpdateReplacesOneZoneAtATime(t *testing.T) {
	e := runningEngine(t)
	e.outdated = []string{"nats-2", "admin-1", "admin-2", "gateway", "blocks-1", "meta-3"}
	require.NoError(t, e.open().update(t.Context()))
	e.wantSteps(`
		hangar zone can-stop zone-2
		up -d nats-2
		hangar zone wait zone-2
		up -d admin-2
		up -d admin-1
		balancer resume
		balancer hold
		up -d --no-recreate --scale gateway=2 gateway
		balancer switch 1
		stop gateway
		rm --volumes gateway
		balancer resume
		hangar zone can-stop zone-1
		up -d meta-1 blocks-1
		hangar zone wait zone-1
		hangar zone can-stop zone-3
		up -d meta-3 blocks-3
		hangar zone wait zone-3`)
}

func TestUpdateStopsNoSecondZone(t *testing.T) {
	e := runningEngine(t)
	e.outdated = []string{"nats-1", "nats-2"}
	e.failing = "hangar zone"
	wantError(t, e.open().update(t.Context()), "stopping nats-1 could interrupt requests")
	e.wantSteps("hangar zone can-stop zone-1\nhangar zone wait")
}

func TestUnhealthyGatewaysGetNoRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := runningEngine(t)
		e.outdated = []string{"gateway", "meta-1"}
		e.reports["new-gateway"] = `{"checks":{"nats":"refused"}}`
		wantError(t, e.open().update(t.Context()), "the old gateways keep serving")
		e.wantSteps(`
			balancer resume
			balancer hold
			up -d --no-recreate --scale gateway=2 gateway
			stop new-gateway
			rm --volumes new-gateway
			balancer resume`)
	})
}

func TestUnhealthyGatewayOutlastsTheStartOfItsSuccessor(t *testing.T) {
	e := runningEngine(t)
	e.containers[slices.Index(e.containers.ids(), "gateway")].State.Health.Status = "unhealthy"
	e.reports["gateway"] = `{"checks":{"nats":"does not answer"}}`
	require.NoError(t, e.open().updateGateways(t.Context()))
	e.wantSteps(`
		balancer resume
		balancer hold
		up -d --no-recreate --scale gateway=2 gateway
		balancer switch 1
		stop gateway
		rm --volumes gateway
		balancer resume`)
}

func TestOnlyAHangingGatewayIsKilled(t *testing.T) {
	for report, wantKill := range map[string]bool{"": true, `{"checks":{"s3":"about to stop"}}`: false} {
		synctest.Test(t, func(t *testing.T) {
			e := runningEngine(t)
			e.reports["gateway"] = report
			e.killed = make(chan struct{})
			drained := time.AfterFunc(time.Hour, func() { close(e.killed) })
			defer drained.Stop()

			start := time.Now()
			require.NoError(t, e.open().removal("gateway")(t.Context()))
			if killed := e.steps[0] == "kill gateway"; killed != wantKill || killed && time.Since(start) > 90*time.Second {
				t.Errorf("with the report %q: got %q after %s, want a kill within 90 s: %t", report, e.steps, time.Since(start), wantKill)
			}
		})
	}
}

func TestServingGatewayOutlastsTheDrainOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := runningEngine(t)
		e.failing = "kill"
		drain := func(context.Context) error {
			time.Sleep(10 * time.Minute)
			return nil
		}
		require.NoError(t, e.open().watchingDrain(t.Context(), e.containers.of("gateway"), drain))
		e.wantSteps("")
	})
}

func TestGatewayWithoutLayoutAwaitsNoSuccessor(t *testing.T) {
	e := runningEngine(t)
	e.containers[slices.Index(e.containers.ids(), "gateway")].State.Health.Status = "unhealthy"
	e.reports["gateway"] = `{"checks":{"s3":"no layout has been applied"}}`
	require.NoError(t, e.open().updateGateways(t.Context()))
	e.wantSteps("stop gateway\nrm --volumes gateway\nbalancer resume")
}

func TestUnhealthyZonesAreNotReplacedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := runningEngine(t)
		for i, k := range e.containers {
			if strings.HasPrefix(k.ID, meta) {
				e.containers[i].State.Health.Status = "unhealthy"
				e.reports[k.ID] = `{"checks":{"meta":"does not answer"}}`
			}
		}
		wantError(t, e.open().startFailed(nodes(meta, 1, 4))(t.Context()), "meta-1 is not healthy")
		e.wantSteps("up -d meta-4\nup -d meta-1")
	})
}

func TestDeadDisksOfTwoZonesRestartNothing(t *testing.T) {
	e := runningEngine(t)
	e.reports["meta-1"] = `{"checks":{"disk":"gone"}}`
	e.reports["blocks-2"] = `{"checks":{"disk":"input/output error"}}`
	e.reports["blocks-3"] = `{"checks":{"disk":"does not answer"}}`
	wantError(t, e.open().restartDeadDisk(t.Context()), "the zones 1, 2 have failed")
	e.wantSteps("")
}

// TestMoveDeletesTheOldCopyLast fails each step of a move in turn.
func TestMoveDeletesTheOldCopyLast(t *testing.T) {
	const begin = "hangar zone can-stop zone-2\nstop meta-2\ncopy hangar_meta-2:/old\n"
	const started = begin + "rm meta-2\nup -d meta-2\nhangar zone wait zone-2\n"
	for _, c := range []struct {
		failing, steps string
		moved          bool
	}{
		{"", started + "clear hangar_meta-2:/old", true},
		{"copy", begin + "start meta-2", false},
		{"zone wait", started, true},
	} {
		e := runningEngine(t)
		e.failing = c.failing
		err := e.open("HANGAR_ZONE_2_DIR=/mnt/b/").moveNode(t.Context(), "meta-2", "meta-2")
		if (err != nil) != (c.failing != "") {
			t.Errorf("with a failure of %q: got error %v", c.failing, err)
		}
		e.wantSteps(c.steps)
		for _, file := range []string{".env", "secrets/placement.env"} {
			if strings.Contains(e.read(file), "DATA_META_2=/mnt/b/meta-2\n") != c.moved {
				t.Errorf("with a failure of %q, want the new place: %t, got in %s:\n%s", c.failing, c.moved, file, e.read(file))
			}
		}
	}
}

func TestNodesLeaveOnlyAfterTheirData(t *testing.T) {
	e := runningEngine(t)
	require.NoError(t, e.open().Generate(t.Context(), 3, 4))
	e.add("blocks-4", "blocks-4")

	const resize = "up -d --no-recreate blocks-4\nhangar layout resize --yes --remove blocks-4\n"
	e.failing = "layout resize"
	wantError(t, e.open().resize(t.Context()), "injected")
	e.wantSteps(resize)

	e.failing, e.steps = "", nil
	require.NoError(t, e.open().resize(t.Context()))
	e.wantSteps(resize + "stop blocks-4\nrm --volumes blocks-4")
	if generated := e.read("generated.yaml"); generated != "" {
		t.Errorf("generated.yaml remains:\n%s", generated)
	}
}
