package recovery

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcli"
)

// The 66th version of an object moves its 49 oldest ones to a page.
const (
	historyKey                         = "long-history"
	versionsBeforePage, versionsOnPage = 65, 49
)

var inline = bucketmodel.Text("inline")

// putHistory adds versions, and returns their ids, oldest first. They are inline, except for the given ones.
func (s *story) putHistory(count int, large map[int]bucketmodel.Seeded) (ids []string) {
	for i := range count {
		var content bucketmodel.Content = inline
		if seeded, ok := large[i]; ok {
			content = seeded
		}
		ids = append(ids, *s.putVersion(historyKey, content))
	}
	return ids
}

// missPage rebuilds from a survivor that has missed only a delete marker, whose write must create a page.
// It returns the id of a version that follows the marker.
func (s *story) missPage(f fault) (newest string) {
	mark := func() {
		require.Value(bucketmodel.Client{S3: s.s3, Bucket: versionedBucket}.Delete(s.t.Context(), historyKey))(s.t)
	}
	s.missPartly(f, mark, func() { newest = *s.putVersion(historyKey, inline) })
	s.expectExit(exitPartial)
	return newest
}

// rot corrupts the survivor's blocks of some versions, and lets a scrub find them. Before that, it waits
// until the versions cannot be taken for writes in progress.
func (s *story) rot(contents map[int]bucketmodel.Seeded) {
	time.Sleep(15 * time.Minute)
	survivor := s.machines[2].blocks
	survivor.Stop()
	for _, content := range contents {
		corruptContent(s.t, survivor.Dir, content.Bytes())
	}
	survivor.Launch()
	time.Sleep(reactionTime)
	s.mustRun("repair", "scrub", "start", "--wait")
}

func largeVersions(positions ...int) map[int]bucketmodel.Seeded {
	all := map[int]bucketmodel.Seeded{}
	for _, i := range positions {
		all[i] = bucketmodel.Seeded{Seed: uint64(i), Size: blockBytes}
	}
	return all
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

// deleteLost expects one run of the command to leave nothing lost.
func (s *story) deleteLost() {
	s.t.Helper()
	s.mustRun("object", "lost", "--delete", "--yes")
	if lost := s.lostObjects(); len(lost) > 0 {
		s.t.Errorf("after the deletion: got %+v, want nothing lost", lost)
	}
	time.Sleep(reactionTime)
	if status := s.status(); strings.Contains(status, "lost-data") {
		s.t.Errorf("expected no lost data, got:\n%s", status)
	}
}

// expectHistory expects exactly these inline versions, oldest first, and a number of rebuilt ones with
// other ids. It ignores delete markers.
func (s *story) expectHistory(want []string, wantRebuilt int) {
	s.t.Helper()
	var listed []string
	rebuilt := 0
	for _, v := range require.Value(bucketmodel.Client{S3: s.s3, Bucket: versionedBucket}.List(s.t.Context()))(s.t) {
		if v.Key != historyKey || v.ETag == "" {
			continue
		}
		s.expectVersion(historyKey, &v.ID, inline)
		if slices.Contains(want, v.ID) {
			listed = append(listed, v.ID)
		} else {
			rebuilt++
		}
	}
	slices.Reverse(listed)
	if !slices.Equal(listed, want) || rebuilt != wantRebuilt {
		s.t.Errorf("got %d rebuilt versions and %v, want %d and %v", rebuilt, listed, wantRebuilt, want)
	}
}

func TestALostPageOfAHistoryCanBeGivenUp(t *testing.T) {
	play(t, 3, func(s *story) {
		const besidePage = 59
		large := largeVersions(0, 1, besidePage)
		ids := append(s.putHistory(versionsBeforePage, large), s.missPage(dead))
		s.rot(large)

		for _, flags := range [][]string{nil, {"--quick"}} {
			lost := s.lostObjects(flags...)
			if len(lost) != 2 || lost[0].HistoryEntries != versionsOnPage || lost[0].VersionID != "" || lost[1].VersionID != ids[besidePage] {
				s.t.Fatalf("%v: got %+v, want the page and version %s", flags, lost, ids[besidePage])
			}
		}
		s.deleteLost()
		s.expectHistory(slices.Concat(ids[versionsOnPage:besidePage], ids[besidePage+1:]), versionsOnPage-2) // two on the page have lost their blocks
	})
}

func TestABlockThatIsLostAfterItsPageCanBeGivenUp(t *testing.T) {
	play(t, 3, func(s *story) {
		large := largeVersions(0)
		s.putHistory(versionsBeforePage, large)
		s.missPage(dead)
		s.deleteLost()

		s.rot(large)
		if lost := s.lostObjects(); len(lost) != 1 {
			s.t.Fatalf("got %+v, want the report of the block", lost)
		}
		s.deleteLost()
	})
}

func TestAPageThatWasGivenUpCanBeRevived(t *testing.T) {
	play(t, 3, func(s *story) {
		ids := append(s.putHistory(versionsBeforePage, nil), s.missPage(returns))
		s.deleteLost()

		s.machines[0].launch()
		s.machines[1].launch()
		time.Sleep(reactionTime)
		s.expectExit(exitPartial)
		s.expectHistory(ids[versionsOnPage:], versionsOnPage)
		s.expectExit(0, "--revive")
		s.expectHistory(ids, versionsOnPage-1) // the oldest one has kept its id
	})
}

func TestABackupRestoresAPageThatWasGivenUp(t *testing.T) {
	dir := t.TempDir()
	play(t, 3, func(s *story) {
		ids := s.putHistory(versionsBeforePage, nil)
		s.mustRun("backup", dir, "--new")
		ids = append(ids, s.missPage(dead))

		// Further backups have everything else, and name the loss.
		s.putVersion("beside", inline)
		if output, exitCode := simcli.Run(s.c, "backup", dir); exitCode != exitPartial || !strings.Contains(output, historyKey+" (version history)") {
			s.t.Errorf("got the exit code %d, want %d and the key:\n%s", exitCode, exitPartial, output)
		}
		require.Value(bucketmodel.Client{S3: s.s3, Bucket: versionedBucket}.Delete(s.t.Context(), "beside"))(s.t)
		simcli.Run(s.c, "restore", dir, "--bucket", versionedBucket, "--prefix", "beside")
		s.expectContent(versionedBucket, "beside", inline)

		s.deleteLost()
		s.mustRun("restore", dir, "--backup", "1", "--bucket", versionedBucket, "--prefix", historyKey)
		s.expectHistory(ids, versionsOnPage-1) // the oldest one has kept its id
		s.mustRun("backup", dir)
	})
}

// putReplica adds a version with a UUID as its id, as MinIO's replication does.
func (s *story) putReplica(n int) {
	time.Sleep(time.Millisecond) // the modification time orders replicas
	asReplica := middleware.BuildMiddlewareFunc("replica", func(ctx context.Context, in middleware.BuildInput, next middleware.BuildHandler) (middleware.BuildOutput, middleware.Metadata, error) {
		if r, ok := in.Request.(*smithyhttp.Request); ok {
			r.URL.RawQuery += fmt.Sprintf("&versionId=%08x-1111-4111-8111-111111111111", n+1)
			r.Header.Set("X-Minio-Source-Replication-Request", "true")
			r.Header.Set("X-Amz-Replication-Status", "REPLICA")
			r.Header.Set("X-Minio-Source-Mtime", time.Now().UTC().Format(time.RFC3339Nano))
		}
		return next.HandleBuild(ctx, in)
	})
	request := &s3.PutObjectInput{Bucket: new(versionedBucket), Key: new(historyKey), Body: strings.NewReader("inline")}
	require.Value(s.s3.PutObject(s.t.Context(), request, s3.WithAPIOptions(func(stack *middleware.Stack) error {
		return stack.Build.Add(asReplica, middleware.After)
	})))(s.t)
}

// The search for a UUID reads every page that has UUIDs.
func TestIntactReplicasBelowALostPageAreNotListed(t *testing.T) {
	play(t, 3, func(s *story) {
		for n := range versionsBeforePage + versionsOnPage {
			s.putReplica(n)
		}
		s.missPage(dead)
		if lost := s.lostObjects(); len(lost) != 1 || lost[0].HistoryEntries != versionsOnPage {
			s.t.Errorf("got %+v, want only the page", lost)
		}
		s.deleteLost()
	})
}

func TestVersionsOfALostPageAreHeldUnderObjectLock(t *testing.T) {
	play(t, 3, func(s *story) {
		require.Value(s.s3.PutObjectLockConfiguration(s.t.Context(), &s3.PutObjectLockConfigurationInput{
			Bucket: new(versionedBucket), ObjectLockConfiguration: &types.ObjectLockConfiguration{ObjectLockEnabled: types.ObjectLockEnabledEnabled},
		}))(s.t)
		ids := append(s.putHistory(versionsBeforePage, nil)[versionsOnPage:], s.missPage(dead))

		s.deleteLost()
		held := 0
		for _, v := range require.Value(bucketmodel.Client{S3: s.s3, Bucket: versionedBucket}.List(s.t.Context()))(s.t) {
			if v.Key != historyKey || v.ETag == "" || slices.Contains(ids, v.ID) {
				continue
			}
			held++
			s.expectVersion(historyKey, &v.ID, inline)
			_, err := s.s3.DeleteObject(s.t.Context(), &s3.DeleteObjectInput{Bucket: new(versionedBucket), Key: new(historyKey), VersionId: &v.ID})
			if err == nil || !strings.Contains(err.Error(), "AccessDenied") {
				s.t.Errorf("deletion of %s: got %v, want AccessDenied", v.ID, err)
			}
		}
		if held != versionsOnPage {
			s.t.Errorf("got %d rebuilt versions, want %d", held, versionsOnPage)
		}
		s.expectVersion(historyKey, nil, inline)
	})
}
