package recovery

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcli"
)

// In these stories, the survivor gets an object's row from a later write, without the rows that it
// depends on. The object's row has the content of the current version only until the next write.

const partialKey = "partly received"

// missPartly lets the survivor's metadata node miss some changes, and receive later ones. The other
// machines then fail.
func (s *story) missPartly(f fault, missed, received func()) {
	survivor := s.machines[2].meta
	time.Sleep(replicationTime)
	s.c.Crash(survivor)
	missed()

	s.inflict(f, s.machines[0])
	survivor.Launch()
	survivor.Start()
	received()
	s.inflict(f, s.machines[1])
	time.Sleep(reactionTime)
}

func (s *story) touchPartialKey() { s.setTag(versionedBucket, partialKey, "later") }

func (s *story) expectToSurviveOverwrite(id *string, want bucketmodel.Content) {
	s.t.Helper()
	s.putVersion(partialKey, bucketmodel.Text("newer"))
	s.expectVersion(partialKey, id, want)
}

// finishRecovery waits until writes no longer check content rows themselves.
func (s *story) finishRecovery() {
	s.expectExit(0, "--accept-loss")
	time.Sleep(time.Minute)
}

func TestARecoveryRepairsAMissedContentRow(t *testing.T) {
	play(t, 3, func(s *story) {
		var id *string
		s.missPartly(dead, func() { id = s.putVersion(partialKey, inline) }, s.touchPartialKey)
		s.finishRecovery()
		s.expectToSurviveOverwrite(id, inline)
	})
}

func TestALatestVersionWithLostContentCanBeInspected(t *testing.T) {
	play(t, 3, func(s *story) {
		var newer *string
		s.missPartly(returns, func() { s.putVersion(partialKey, inline) }, func() { newer = s.putVersion(partialKey, bucketmodel.Text("newer")) })
		s.expectExit(exitPartial)
		s.deleteVersion(partialKey, newer)
		expectLost := func(want bool) {
			output, exitCode := simcli.Run(s.c, "bucket", "inspect-object", versionedBucket, partialKey)
			if exitCode != 0 || strings.Contains(output, "content lost") != want {
				s.t.Errorf("got the exit code %d, want 0 and lost content: %t\n%s", exitCode, want, output)
			}
		}
		expectLost(true)

		s.machines[0].launch()
		s.machines[1].launch()
		time.Sleep(reactionTime)
		s.runRecover()
		expectLost(false)
	})
}

func TestAWriteRepairsAMissedContentRowBeforeTheCheckReachesIt(t *testing.T) {
	play(t, 3, func(s *story) {
		const earlierKeys = 900
		for i := range earlierKeys {
			s.putVersion(fmt.Sprint("earlier/", i), inline)
		}
		var id *string
		s.missPartly(dead, func() { id = s.putVersion(partialKey, inline) }, s.touchPartialKey)

		recovery := s.startRecover("--accept-loss")
		require.Eventually(s.t, "the store accepts writes", func() error {
			_, err := bucketmodel.Client{S3: s.s3, Bucket: versionedBucket}.Put(s.t.Context(), partialKey, bucketmodel.Text("newer"))
			return err
		}, require.Every(10*time.Millisecond))
		s.await(recovery)
		s.expectVersion(partialKey, id, inline)
	})
}

func TestACompletedUploadThatStillExistsCannotBeCompletedWithOtherParts(t *testing.T) {
	play(t, 3, func(s *story) {
		content := bucketmodel.Seeded{Seed: 1, Size: blockBytes}
		u := s.beginUpload(versionedBucket, partialKey)
		u.sendPart(content)
		s.missPartly(dead, u.complete, s.touchPartialKey)
		s.finishRecovery()

		u.sendPart(bucketmodel.Seeded{Seed: 2, Size: blockBytes})
		if _, err := u.tryToComplete(); bucketmodel.ErrorCode(err) != "NoSuchUpload" {
			s.t.Errorf("got %v, want NoSuchUpload", err)
		}
		u.abort()
		s.collectGarbage()
		s.expectToSurviveOverwrite(u.version, content)
	})
}
