package recovery

import (
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

func TestFreeingHeldSpaceKeepsMissedVersions(t *testing.T) {
	play(t, 3, func(s *story) {
		const key, held = "outlived", "deleted versions still take"
		content := bucketmodel.Seeded{Seed: 1, Size: blockBytes}
		var missed *string

		s.loseRows(func() { missed = s.putVersion(key, content) }, func() {
			s.putVersion(key, bucketmodel.Text("successor"))
			s.deleteVersion(key, s.putVersion(key, bucketmodel.Seeded{Seed: 2, Size: blockBytes}))
			time.Sleep(collectionTime)
			if status := s.status(); !strings.Contains(status, held) {
				s.t.Fatalf("the status does not show the held space:\n%s", status)
			}

			s.expectExit(exitPartial, "--free-space")
			time.Sleep(collectionTime)
			if status := s.status(); strings.Contains(status, held) {
				s.t.Errorf("the space is still held:\n%s", status)
			}
		})
		s.expectExit(0, "--revive")
		s.expectVersion(key, missed, content)
	})
}
