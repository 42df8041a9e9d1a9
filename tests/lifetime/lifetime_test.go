// Package lifetime plays years of one store against the real binary, with default settings, small ext4
// file systems and skipped time. Clients write throughout, an operator acts at random and follows
// Hangar's advice, and a model checks data, health, jobs, space and I/O. See docs/internals/testing.md.
package lifetime

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/tests/harness"
)

const (
	day = 24 * time.Hour
	// monthDays is long enough for every monthly job to become due.
	monthDays = 37
	// timeout bounds each wait in real time.
	timeout      = 3 * time.Minute
	pollInterval = 150 * time.Millisecond
)

// world is one store with its clients and its model. Only the test's goroutine acts as the operator.
type world struct {
	t     *testing.T
	rng   *rand.Rand
	story []string
	began time.Time

	store
	clock
	model

	// gate is held for reading during each action of a client, and for writing to pause the clients.
	gate    sync.RWMutex
	clients []*client
	// outage is set while the operator has caused a fault during which requests may fail.
	outage atomic.Bool
	// degraded is set while one disk or machine is down on purpose.
	degraded bool
	// missedDeletions is set once a block node has been down while others served. Such a node cannot tell
	// deleted objects from lost metadata, and may ask the operator.
	missedDeletions bool
	// damagedDisk is set once the operator has caused errors that Hangar may count against a disk.
	damagedDisk bool
	// clockWasAhead is set once rows are dated in the future.
	clockWasAhead bool
	// lateExpiry reports only the first version that should have expired. The story goes on.
	lateExpiry sync.Once

	backupDir string
	// backedUp holds the objects in the last backup that no client overwrites.
	backedUp map[name]content
}

func TestLifetime(t *testing.T) {
	first, last := uint64(1), uint64(3)
	if text := os.Getenv("HANGAR_TEST_SEEDS"); text != "" {
		if _, err := fmt.Sscanf(text, "%d-%d", &first, &last); err != nil {
			t.Fatalf("HANGAR_TEST_SEEDS is written like 1-30: %v", err)
		}
	} else if harness.IsLong() {
		first = rand.Uint64N(1e9)
		last = first + 2
	}

	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			play(t, seed)
		})
	}
}

// newWorld returns a world without a store. It logs its story when the test ends.
func newWorld(t *testing.T, seed uint64) *world {
	w := &world{t: t, rng: rand.New(rand.NewPCG(seed, 0)), began: time.Now(), backupDir: t.TempDir()}
	t.Cleanup(func() { t.Logf("played %d days:\n%s", w.skipped()/day, strings.Join(w.story, "\n")) })
	return w
}

func play(t *testing.T, seed uint64) {
	t.Logf("to repeat this seed: %sHANGAR_TEST_SEEDS=%d-%[2]d", harness.Size("", "HANGAR_LONG=1 "), seed)
	w := newWorld(t, seed)

	upgrades := seed%4 == 3
	w.install(topology(seed%3), upgrades)
	w.createBuckets()
	w.abandonUpload()
	stopClients := w.startClients()
	defer stopClients()

	if upgrades {
		w.startBurst()
		w.exerciseClients()
		w.upgrade()
	}

	for _, o := range w.drawOperations() {
		w.playRound(o)
	}

	stopClients()
	w.checkData(everything)
	w.checkBackgroundCost()
	w.checkNoUploads()
	w.deleteEverything()
	w.checkSpace()
	w.checkIdle()
}

// playRound runs an operation and lets days or months pass, with a burst of writes during either. In
// the long form, half of the operations begin while a disk is down, or has just returned.
func (w *world) playRound(o operation) {
	w.record("## %s", o.name())
	burstFirst := w.rng.IntN(2) == 0
	if burstFirst {
		w.startBurst()
	}

	switch {
	case !harness.IsLong() || w.topology == singleServer || w.rng.IntN(2) == 0:
		o(w)
	case o.needsRedundancy():
		w.leaveDiskBehind()
		w.awaitReport("a disk may fail again", report.mayFail)
		o(w)
	default:
		w.withDiskDown(w.rng.IntN(len(w.disks)), o)
	}
	w.followAdvice()
	w.awaitBursts()

	if !burstFirst {
		w.startBurst()
	}
	w.passDays(pick(w.rng, []int{2, 7, monthDays, 90, 180, 365}))
	w.awaitBursts()
	w.followAdvice()

	w.checkData(sample)
	w.checkSpace()
}

// drawOperations returns all operations in random order. The short form divides them among the topologies.
// HANGAR_TEST_OPERATIONS selects operations by name instead, to shorten a story that fails.
func (w *world) drawOperations() (drawn []operation) {
	all := slices.Concat(slices.Concat(operations[:]...), longOperations, topologyOperations[w.topology])
	for name := range strings.FieldsSeq(os.Getenv("HANGAR_TEST_OPERATIONS")) {
		i := slices.IndexFunc(all, func(o operation) bool { return o.name() == name })
		if i < 0 {
			w.t.Fatalf("HANGAR_TEST_OPERATIONS: the topology of this seed has no operation %q", name)
		}
		drawn = append(drawn, all[i])
	}
	if drawn != nil {
		return drawn
	}

	drawn = harness.Size(slices.Clone(operations[w.topology]), all)
	w.rng.Shuffle(len(drawn), func(i, j int) { drawn[i], drawn[j] = drawn[j], drawn[i] })
	return drawn
}

// checkDeadline ends the test before go test does, which would neither print the story nor unmount disks.
func (w *world) checkDeadline() {
	if deadline, ok := w.t.Deadline(); ok && time.Until(deadline) < time.Minute {
		w.t.Fatal("expected the story to end a minute before the timeout of go test")
	}
}

func pick[T any](rng *rand.Rand, from []T) T { return from[rng.IntN(len(from))] }

// record adds a command or a comment to the story, with its real and its simulated time.
func (w *world) record(format string, args ...any) {
	w.checkDeadline()
	when := fmt.Sprintf("%4.0fs, day %4d:  ", time.Since(w.began).Seconds(), w.skipped()/day)
	w.story = append(w.story, when+fmt.Sprintf(format, args...))
}
