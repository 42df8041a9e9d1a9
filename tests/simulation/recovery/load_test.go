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

// The survivors refuse a write that was sent with the previous layout. Its gateway can prove that,
// and repeat the write, only if the new layout has the next epoch.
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
			size := []int{inlineBytes, blockBytes}[i%2]
			writing.Go(func() {
				if err := s.overwriteUntil(recovering, fmt.Sprint("written meanwhile ", i), size); err != nil {
					s.t.Errorf("writing during the recovery: %v", err)
				}
			})
		}
		if r := s.await(s.startRecover()); r.exitCode != 0 {
			s.t.Fatalf("exit code: got %d, want 0", r.exitCode)
		}
	})
}

// overwriteUntil writes new content to a key until stop ends, and then reads the last content back.
func (s *story) overwriteUntil(stop context.Context, key string, size int) error {
	client := bucketmodel.Client{S3: s.s3, Bucket: harness.Bucket}
	content := bucketmodel.Seeded{Size: size}
	for stop.Err() == nil {
		content.Seed++
		if _, err := client.Put(s.t.Context(), key, content); err != nil {
			return err
		}
	}

	_, err := client.Read(s.t.Context(), key, nil, content)
	return err
}
