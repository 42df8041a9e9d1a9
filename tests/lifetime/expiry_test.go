package lifetime

import (
	"fmt"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestExpiryAfterAPowerOff is the short form of seed 1045705909. After a long downtime, expiry waits
// 15 minutes for NTP, so it starts during compareReplicas. A backlog of logs prolongs that run.
func TestExpiryAfterAPowerOff(t *testing.T) {
	harness.Long(t)
	w := newWorld(t, 0)
	w.install(threeDisks, false)
	w.createBuckets()
	writeLogs := func(count int) {
		for range count {
			require.NoError(t, w.write(name{plainBucket, fmt.Sprint(logPrefix, w.rng.Uint64())}, drawContent(w.rng, 100, 200)))
		}
	}

	writeLogs(5000)
	w.powerOffFor(60 * day)
	writeLogs(100)
	w.passDays(180)
	w.checkData(everything)
}
