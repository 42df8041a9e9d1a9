package blocks_test

import (
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/logtest"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// A former member offers two blocks and goes offline. Both repairs end, and the receiver warns only
// about the block of which it has no copy.
func TestRepairThatEndsWithoutACopyLogsAWarning(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t, 2, 1)
		receiver, former := c.ids[0], c.ids[1]
		var log logtest.Log
		c.stop(former)
		c.stop(receiver)
		c.ctl.log = log.Logger()
		c.start(receiver)

		absent, stored := object.Hash{1}, c.put(blocktest.Owner(), blocktest.Random(5000))
		owners := []blockapi.Owner{blocktest.Owner()}
		offer := []blockapi.Entry{{Hash: absent, Owners: owners}, {Hash: stored, Owners: owners}}
		require.Value(c.At(receiver).Confirm(t.Context(), 1, former, offer))(t)
		time.Sleep(sevenAttempts)

		if done := c.count(receiver, "hangar_blocks_resync_done_total"); done != 2 {
			t.Errorf("got %v finished repairs, want 2", done)
		}
		warnings := log.Containing("ending the repair of a block")
		if len(warnings) != 1 {
			t.Fatalf("got the warnings %q, want one", warnings)
		}
		for _, want := range []string{"level=WARN", "block=" + absent.String(), "source=" + former.String(), "hangar object lost"} {
			if !strings.Contains(warnings[0], want) {
				t.Errorf("the warning lacks %q: %s", want, warnings[0])
			}
		}
		if n := strings.Count(warnings[0], " node="); n != 1 {
			t.Errorf("the warning has %d attributes named node, want 1", n)
		}
	})
}

// The repair ends while the former member is offline, and the block still arrives after its return.
func TestFormerMemberHandsOverAfterItsRepairHasEnded(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t, 2, 1)
		former, receiver := c.ids[0], c.ids[1]
		owner, content := blocktest.Owner(), blocktest.Random(5000)
		h := c.put(owner, content)
		c.stop(former)
		c.ctl.set(everywhere(2, receiver))
		time.Sleep(time.Minute)
		require.Value(c.At(receiver).Confirm(t.Context(), 2, former, []blockapi.Entry{{Hash: h, Owners: []blockapi.Owner{owner}}}))(t)
		c.until("the repair ends", func() bool { return c.count(receiver, "hangar_blocks_resync_done_total") == 1 })

		c.start(former)
		require.Eventually(t, "the block is handed over", func() error {
			return require.That(c.holds(receiver, h, content) == nil && c.all(former).Refs == 0, "it is still on the former member")
		}, require.Within(5*time.Minute))
	})
}
