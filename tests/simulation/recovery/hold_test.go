package recovery

import (
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

func TestHeldSpaceIsShownAndFreedWithConsent(t *testing.T) {
	play(t, 3, func(s *story) {
		const held = "deleted versions still take"
		content := bucketmodel.Seeded{Seed: 1, Size: blockBytes}
		var missed *string
		time.Sleep(collectionTime) // deletions from before the rebuild would stay held
		first, second := s.machines[0].meta, s.machines[1].meta
		s.giveUp(first, second, func() { missed = s.putVersion("missed", content) })

		s.deleteVersion("deleted", s.putVersion("deleted", bucketmodel.Seeded{Seed: 2, Size: blockBytes}))
		time.Sleep(collectionTime)
		if status := s.status(); !strings.Contains(status, held) {
			s.t.Fatalf("the status does not show the held space:\n%s", status)
		}

		s.expectExit(exitPartial, "--free-space")
		time.Sleep(collectionTime)
		if status := s.status(); strings.Contains(status, held) {
			s.t.Errorf("the space is still held:\n%s", status)
		}

		bringBack(first, second)
		s.expectExit(0)
		s.expectVersion("missed", missed, content)
	})
}
