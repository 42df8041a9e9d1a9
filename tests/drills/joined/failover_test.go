package joined

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
)

// BenchmarkFailover measures how long two machines are unavailable after the third loses power.
// Each iteration powers off the next machine, as soon as hangar status reports that the previous
// one is back. The metrics are the longest outages of PutObject and of CreateBucket, which needs a
// new Raft leader for the control state.
//
//	go test ./tests/drills/joined -run '^$' -bench Failover -benchtime 9x
func BenchmarkFailover(b *testing.B) {
	for _, history := range []string{"new", "replaced"} {
		b.Run(history, func(b *testing.B) {
			s := newStore(b, "attic", "parents", "office")
			if history == "replaced" {
				s.replace(s.machines[2], "cellar")
			}

			var object, bucket time.Duration
			for i := 0; b.Loop(); i++ {
				off, others := s.machines[i%3], []*machine{s.machines[(i+1)%3], s.machines[(i+2)%3]}
				s.write(others[0])
				off.powerOff()
				o, c := s.firstWrites(others)
				b.Logf("without %s: PutObject after %.1f s, CreateBucket after %.1f s", off.name, o.Seconds(), c.Seconds())
				object, bucket = max(object, o), max(bucket, c)
				off.start()
				s.awaitHealthy()
				off.says("Any one machine may fail")
			}

			b.ReportMetric(0, "ns/op")
			b.ReportMetric(object.Seconds(), "s/PutObject")
			b.ReportMetric(bucket.Seconds(), "s/CreateBucket")
		})
	}
}

// needsReplacement is in the output of a recovery that has too few machines left for a rebuild.
const needsReplacement = "no place for the missing replicas"

// replace powers off a machine and replaces it with a new machine, using the commands that hangar
// status suggests.
func (s *store) replace(lost *machine, name string) {
	s.t.Helper()
	lost.powerOff()
	s.forget(lost)
	at := s.machines[0]
	at.says("hangar recover --lost " + lost.name)
	at.refuses(needsReplacement, "recover", "--lost", lost.name, "--yes")
	at.says("hangar invite")
	s.join(name)
	at.says("hangar layout apply --wait")
	at.Hangar("layout", "apply", "--yes", "--wait")
}

// firstWrites returns the time until all machines have stored an object, and the time until all
// machines have created a bucket.
func (s *store) firstWrites(on []*machine) (object, bucket time.Duration) {
	s.t.Helper()
	var mu sync.Mutex // guards the results and the variable `failed`
	var failed error
	var writing sync.WaitGroup
	began := time.Now()

	measure := func(m *machine, longest *time.Duration, write func(context.Context, *s3.Client, string) error) {
		name := strings.ToLower(rand.Text())
		err := require.Poll(s.t.Context(), func() error {
			ctx, cancel := context.WithTimeout(s.t.Context(), attemptTimeout)
			defer cancel()
			return write(ctx, m.client(), name)
		}, require.Within(timeout))
		mu.Lock()
		defer mu.Unlock()
		*longest = max(*longest, time.Since(began))
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", m.name, err))
		}
	}

	for _, m := range on {
		writing.Go(func() {
			measure(m, &object, func(ctx context.Context, c *s3.Client, name string) error {
				return new(drills.Facts).Put(ctx, c, name, strings.Repeat(name, 10_000))
			})
		})
		writing.Go(func() { measure(m, &bucket, new(drills.Facts).CreateBucket) })
	}
	writing.Wait()
	require.NoError(s.t, failed)
	return object, bucket
}
