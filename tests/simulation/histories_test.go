package simulation

import (
	"context"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consistency/check"
	"hangar.example/hangar.git/tests/consistency/workload"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

const (
	// Requests cost CPU time and idle time does not, so clients contend only in bursts.
	burstLength = 120 * time.Millisecond
	burstPause  = 15 * time.Millisecond
	// itemKeys gives one K2V partition three items, so that a search needs a second page.
	itemKeys = 5
	// pollTimeout is how long a K2V poll waits for a change.
	pollTimeout = 5 * time.Second
	// promptPoll is how soon a poll must report a write if there is no fault, and latePoll otherwise.
	promptPoll = time.Second
	latePoll   = 45 * time.Second
)

// histories runs the workloads of the consistency tests, and checks what their clients were told.
type histories struct {
	g         *game
	registers *workload.Registers
	listings  *workload.Listings
	items     *workload.Items
	clients   atomic.Int64 // numbers them
}

func newHistories(g *game) *histories {
	var s3, k2v []*workload.Client
	for _, n := range g.c.Gateways {
		s3 = append(s3, workload.NewClient(n.URL(simcluster.S3Port), g.c.HTTP))
		k2v = append(k2v, workload.NewK2VClient(n.URL(simcluster.K2VPort), g.c.HTTP))
	}
	if g.versioned {
		require.NoError(g.t, s3[0].KeepVersions(g.t.Context()))
	}

	load := func(gateways []*workload.Client, pause time.Duration) workload.Load {
		return workload.Load{Seed: g.cluster.Seed, Gateways: gateways, History: check.NewHistory(), Think: pause}
	}
	return &histories{
		g:         g,
		registers: &workload.Registers{Load: load(s3, burstPause), Keys: 2},
		listings:  &workload.Listings{Load: load(s3, g.pause)},
		items:     &workload.Items{Load: load(k2v, burstPause), Keys: itemKeys, Patience: pollTimeout},
	}
}

func (h *histories) start(ctx context.Context, all *sync.WaitGroup, count int, client func(context.Context, int)) {
	for range count {
		number := int(h.clients.Add(1))
		all.Go(func() { client(ctx, number) })
	}
}

// run writes and lists keys until ctx ends.
func (h *histories) run(ctx context.Context) {
	var all sync.WaitGroup
	h.start(ctx, &all, 1, h.listings.Write)
	h.start(ctx, &all, 1, h.listings.List)
	all.Wait()
}

// burst lets clients contend for a few keys, and waits for their last answers.
func (h *histories) burst() {
	ctx, cancel := context.WithTimeout(h.g.t.Context(), burstLength)
	defer cancel()

	var all sync.WaitGroup
	h.start(ctx, &all, h.g.registers, h.registers.Run)
	h.start(ctx, &all, h.g.registers/3, h.registers.Read)
	h.start(ctx, &all, h.g.items, h.items.Run)
	h.start(ctx, &all, h.g.items/3, h.items.Wait)
	h.start(ctx, &all, h.g.items/3, h.items.Follow)
	all.Wait()
}

// finish adds the answers of the recovered cluster, which reveal lost writes.
func (h *histories) finish() {
	h.burst()
	ctx, cancel := context.WithTimeout(h.g.t.Context(), h.g.pause)
	defer cancel()
	h.run(ctx)

	h.registers.Finish(h.g.t.Context())
	if h.g.items > 0 {
		h.items.Finish(h.g.t.Context())
	}
}

// check judges the histories, and saves them if the test has failed for any reason.
func (h *histories) check() {
	const noTimeout = 0
	g := h.g
	pollLimit := promptPoll
	if slices.ContainsFunc(g.events, func(e event) bool { return e.kind != contend }) {
		pollLimit = latePoll
	}

	result := check.Listings(h.listings.History.Ops())
	result.Merge(require.Value(check.Registers(h.registers.History.Ops(), noTimeout, g.c.Evidence))(g.t))
	result.Merge(require.Value(check.Items(h.items.History.Ops(), noTimeout, g.c.Evidence))(g.t))
	late, _ := check.Waits(h.items.History.Ops(), pollLimit)
	g.c.Logf("%d operations were checked", result.Checked)

	all := map[string]*check.History{"registers": h.registers.History, "listings": h.listings.History, "items": h.items.History}
	violations := slices.Concat(result.Violations, late)
	for _, history := range all {
		violations = append(violations, history.Violations()...)
	}
	for _, v := range violations {
		g.violation("consistency", "%s", v)
	}

	if g.t.Failed() {
		for name, history := range all {
			require.NoError(g.t, check.Write(filepath.Join(g.c.Evidence, name+".jsonl"), history.Ops()))
		}
	}
}
