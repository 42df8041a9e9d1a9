package recovery

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
	"hangar.example/hangar.git/tests/internal/simnet"
)

// The survivors refuse a write that was sent with the previous layout. Its gateway can repeat it
// without an answer from the dead node only if the new layout has the next epoch.
func TestNoWriteFailsWhileOneMachineIsGivenUp(t *testing.T) {
	play(t, 4, func(s *story) {
		const writers = 8
		s.inflict(dead, s.machines[0])
		time.Sleep(reactionTime)
		gateway := simcluster.IPs(s.c.Gateways[0])
		defer s.c.Net.Inject(simnet.Fault{From: gateway, To: simcluster.IPs(s.c.Nodes()...), Delay: 100 * time.Millisecond})()

		recovering, stop := context.WithCancel(s.t.Context())
		var writing sync.WaitGroup
		defer writing.Wait()
		defer stop()
		for i := range writers {
			writing.Go(func() {
				r := &record{bucket: harness.Bucket, key: fmt.Sprint("written meanwhile ", i)}
				for recovering.Err() == nil {
					if err := s.send(r, bucketmodel.Text("content")); err != nil {
						s.t.Errorf("writing during the recovery: %v", err)
						return
					}
				}
			})
		}
		if r := s.await(s.startRecover()); r.exitCode != 0 {
			s.t.Fatalf("exit code: got %d, want 0", r.exitCode)
		}
	})
}
