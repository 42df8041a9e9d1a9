package recovery

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcli"
)

// The 66th version of an object moves its 49 oldest ones to a page.
const (
	historyKey                         = "long-history"
	versionsBeforePage, versionsOnPage = 65, 49
	rottenBesidePage                   = 59
)

// loseHistoryPage leaves a survivor that has missed only the write of an object's page, and returns the
// ids of the object's versions, oldest first. Two versions on the page and one beside it have lost blocks.
func (s *story) loseHistoryPage() (ids []string) {
	survivor := s.machines[2]
	put := func(content bucketmodel.Content) { ids = append(ids, *s.putVersion(historyKey, content)) }

	rotten := map[int]bucketmodel.Seeded{}
	for _, i := range []int{0, 1, rottenBesidePage} {
		rotten[i] = bucketmodel.Seeded{Seed: uint64(i), Size: blockBytes}
	}
	for i := range versionsBeforePage {
		if content, ok := rotten[i]; ok {
			put(content)
		} else {
			put(bucketmodel.Text("inline"))
		}
	}
	time.Sleep(replicationTime)
	s.c.Crash(survivor.meta)
	require.Value(bucketmodel.Client{S3: s.s3, Bucket: versionedBucket}.Delete(s.t.Context(), historyKey))(s.t)

	s.inflict(dead, s.machines[0])
	survivor.meta.Launch()
	survivor.meta.Start()
	put(bucketmodel.Text("newest"))
	s.inflict(dead, s.machines[1])

	survivor.blocks.Stop()
	for _, content := range rotten {
		corruptContent(s.t, survivor.blocks.Dir, content.Bytes())
	}
	survivor.blocks.Launch()

	time.Sleep(reactionTime)
	s.expectExit(exitPartial)
	s.mustRun("repair", "scrub", "start", "--wait")
	return ids
}

func (s *story) lostObjects(flags ...string) []adminv2.LostObject {
	s.t.Helper()
	output, exitCode := simcli.Run(s.c, append([]string{"object", "lost", "--json"}, flags...)...)
	var list adminv2.LostObjects
	if err := json.Unmarshal([]byte(output), &list); err != nil || exitCode != 0 {
		s.t.Fatalf("got the exit code %d and the error %v, want a list:\n%s", exitCode, err, output)
	}
	return list.Objects
}

func TestALostPageOfAHistoryCanBeGivenUp(t *testing.T) {
	play(t, 3, func(s *story) {
		ids := s.loseHistoryPage()
		for _, flags := range [][]string{nil, {"--quick"}} {
			lost := s.lostObjects(flags...)
			if len(lost) != 2 || lost[0].HistoryEntries != versionsOnPage || lost[0].VersionID != "" || lost[1].VersionID != ids[rottenBesidePage] {
				s.t.Fatalf("%v: got %+v, want the page and version %s", flags, lost, ids[rottenBesidePage])
			}
		}

		s.mustRun("object", "lost", "--delete", "--yes")
		if lost := s.lostObjects(); len(lost) > 0 {
			s.t.Errorf("after the deletion: got %+v, want nothing lost", lost)
		}

		bucket := bucketmodel.Client{S3: s.s3, Bucket: versionedBucket}
		var listed []string
		for _, v := range require.Value(bucket.List(s.t.Context()))(s.t) {
			if v.Key == historyKey && v.ETag != "" {
				listed = append(listed, v.ID)
				require.Value(bucket.Read(s.t.Context(), historyKey, &v.ID, bucketmodel.Text("inline"), bucketmodel.Text("newest")))(s.t)
			}
		}
		slices.Reverse(listed)
		if want := slices.Concat(ids[versionsOnPage:rottenBesidePage], ids[rottenBesidePage+1:]); !slices.Equal(listed, want) {
			s.t.Errorf("versions: got %v, want %v", listed, want)
		}

		time.Sleep(reactionTime)
		if status := s.status(); strings.Contains(status, "lost-data") {
			s.t.Errorf("expected no lost data, got:\n%s", status)
		}
	})
}

func TestALostPageIsKeptUnderObjectLock(t *testing.T) {
	play(t, 3, func(s *story) {
		require.Value(s.s3.PutObjectLockConfiguration(s.t.Context(), &s3.PutObjectLockConfigurationInput{
			Bucket: new(versionedBucket), ObjectLockConfiguration: &types.ObjectLockConfiguration{ObjectLockEnabled: types.ObjectLockEnabledEnabled},
		}))(s.t)
		ids := s.loseHistoryPage()

		output, exitCode := simcli.Run(s.c, "object", "lost", "--delete", "--yes")
		if exitCode != exitPartial || !strings.Contains(output, "may have locked versions") {
			s.t.Errorf("got the exit code %d, want %d and the cause:\n%s", exitCode, exitPartial, output)
		}
		if lost := s.lostObjects(); len(lost) == 0 || lost[0].HistoryEntries != versionsOnPage {
			s.t.Errorf("got %+v, want the page", lost)
		}
		s.expectVersion(historyKey, &ids[len(ids)-1], bucketmodel.Text("newest"))
	})
}
