package recovery

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcli"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// slowConfirmation calls a function between the preview of a merge and its first change.
type slowConfirmation struct {
	next      http.RoundTripper
	meanwhile func()
	once      sync.Once
}

func (c *slowConfirmation) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		r = r.Clone(r.Context())
		r.Body = io.NopCloser(bytes.NewReader(body))
		if bytes.Contains(body, []byte(`"apply":true`)) {
			c.once.Do(c.meanwhile)
		}
	}
	return c.next.RoundTrip(r)
}

// Garbage collection rewrites the tombstone of an object with blocks, which makes its deletion doubtful.
func TestOnlyConfirmedVersionsAreRevived(t *testing.T) {
	play(t, 3, func(s *story) {
		const (
			deletedKey   = "deleted-meanwhile"
			severalPages = 300
		)
		ctx := s.t.Context()
		kept := bucketmodel.Client{S3: s.s3, Bucket: harness.Bucket}
		require.Value(kept.Put(ctx, deletedKey, bucketmodel.Seeded{Size: blockBytes}))(s.t)
		time.Sleep(replicationTime)

		survivor := s.machines[2]
		s.powerOff(survivor)
		var doubtful []*record
		for i := range severalPages {
			doubtful = append(doubtful, &record{bucket: versionedBucket, key: fmt.Sprint("doubtful-", i)})
			require.NoError(s.t, s.send(doubtful[i], bucketmodel.Text("content")))
		}
		s.inflict(returns, s.machines[0])
		s.inflict(returns, s.machines[1])
		survivor.launch()
		time.Sleep(reactionTime)
		s.expectExit(0, "--accept-loss")
		for _, r := range doubtful {
			require.NoError(s.t, s.send(r, bucketmodel.Deletion))
		}

		s.machines[0].launch()
		s.machines[1].launch()
		time.Sleep(reactionTime)
		s.expectExit(exitPartial)

		deleteMeanwhile := func() {
			require.Value(kept.Delete(ctx, deletedKey))(s.t)
			require.Until(s.t, "the deletion is doubtful", func() bool {
				preview, _ := simcli.Run(s.c, "recover", "--dry-run")
				return strings.Contains(preview, deletedKey+"  ("+adminv2.ConflictMaybeDeleted)
			}, require.Every(20*time.Second), require.Within(15*time.Minute))
		}
		client := &http.Client{Transport: &slowConfirmation{next: s.c.HTTP.Transport, meanwhile: deleteMeanwhile}}
		if output, exitCode := simcli.Run(s.c, "recover", "--yes", "--revive"); exitCode == 0 || strings.Contains(output, "Merged:") {
			s.t.Fatalf("got exit code %d, want a refusal of --revive without --plan:\n%s", exitCode, output)
		}
		confirmed := append([]string{"recover", "--yes"}, s.withPlans("--revive", "--accept-loss")...)
		output, exitCode := simcli.RunWith(s.c, client, confirmed...)

		want := fmt.Sprintf("Merged: conflict 1, restore %d\n", severalPages)
		if !strings.Contains(output, want) || exitCode != exitPartial {
			s.t.Fatalf("got exit code %d, want %d and the summary %q", exitCode, exitPartial, want)
		}
		if output, exitCode := simcli.Run(s.c, confirmed...); exitCode == 0 || strings.Contains(output, "Merged:") {
			s.t.Fatalf("got exit code %d, want a refusal of the outdated digest:\n%s", exitCode, output)
		}
		s.expectExit(exitPartial) // the sources do not count as merged
		if _, _, err := kept.Get(ctx, deletedKey, nil); bucketmodel.ErrorCode(err) != "NoSuchKey" {
			s.t.Fatalf("reading the deleted object: got %v, want NoSuchKey", err)
		}
	})
}

// The item is listed as missed, and becomes doubtful when a client deletes its bucket.
func TestOnlyConfirmedItemsAreRevived(t *testing.T) {
	play(t, 3, func(s *story) {
		ctx, bucket := s.t.Context(), "mail"
		require.Value(s.s3.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &bucket}))(s.t)
		items := s.k2v(bucket)
		time.Sleep(replicationTime)

		survivor := s.machines[2]
		s.powerOff(survivor)
		require.NoError(s.t, items.InsertItem(ctx, "inbox", "first", "", []byte("content")))
		s.inflict(returns, s.machines[0])
		s.inflict(returns, s.machines[1])
		survivor.launch()
		time.Sleep(reactionTime)
		s.expectExit(0, "--accept-loss")
		s.machines[0].launch()
		s.machines[1].launch()
		time.Sleep(reactionTime)

		deleteBucket := func() { require.Value(s.s3.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: &bucket}))(s.t) }
		client := &http.Client{Transport: &slowConfirmation{next: s.c.HTTP.Transport, meanwhile: deleteBucket}}
		output, exitCode := simcli.RunWith(s.c, client, "recover", "--yes", "--revive", "--accept-loss")

		const want = "Merged: conflict 1\n"
		if !strings.Contains(output, want) || exitCode != exitPartial {
			s.t.Fatalf("got exit code %d, want %d and the summary %q", exitCode, exitPartial, want)
		}
		if _, err := s.s3.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: &bucket}); bucketmodel.ErrorCode(err) != "NotFound" {
			s.t.Fatalf("looking for the deleted bucket: got %v, want NotFound", err)
		}
	})
}

// The preview offers no revival of such a version, which must not make it count as unconfirmed.
func TestUnreadableDoubtfulVersionCanBeGivenUp(t *testing.T) {
	play(t, 3, func(s *story) {
		content := bucketmodel.Seeded{Seed: 1, Size: 2 << 10} // a row body that is kept in a segment file
		rotten := &record{bucket: versionedBucket, key: "rotten"}
		survivor := s.machines[2]
		s.powerOff(survivor)
		require.NoError(s.t, s.send(rotten, content))
		successor := &record{bucket: rotten.bucket, key: rotten.key} // keeps the object's row readable
		require.NoError(s.t, s.send(successor, bucketmodel.Text("intact")))
		for _, m := range s.machines[:2] {
			m.meta.Stop() // after which the journal is not replayed
			s.inflict(returns, m)
			corruptContent(s.t, m.meta.Dir, content.Bytes())
		}
		survivor.launch()
		time.Sleep(reactionTime)
		s.expectExit(0, "--accept-loss")
		require.NoError(s.t, s.send(rotten, bucketmodel.Deletion))

		s.machines[0].launch()
		s.machines[1].launch()
		time.Sleep(reactionTime)
		const want = "Merged: restore 1, unreadable 1\n"
		if r := s.runRecover("--revive", "--accept-loss"); r.exitCode != 0 || !strings.Contains(r.output, want) {
			s.t.Fatalf("got exit code %d, want 0 and the summary %q", r.exitCode, want)
		}
	})
}

// The only copy of the deleted object's block is on a node that has missed the deletion.
func TestRevivedBlocksAreReplicated(t *testing.T) {
	play(t, 3, func(s *story) {
		const key = "revived"
		bucket := bucketmodel.Client{S3: s.s3, Bucket: harness.Bucket}
		content := bucketmodel.Seeded{Seed: 1, Size: blockBytes}
		require.Value(bucket.Put(s.t.Context(), key, content))(s.t)
		time.Sleep(replicationTime)

		source, holder := s.machines[0].meta, s.machines[0].blocks
		s.c.Crash(source)
		s.c.Add(simcluster.Meta, source.Zone)
		time.Sleep(reactionTime)
		s.expectExit(0)

		s.c.Crash(holder)
		require.Value(bucket.Delete(s.t.Context(), key))(s.t)
		time.Sleep(collectionTime)
		bringBack(source, holder)
		s.expectExit(0, "--revive")

		s.c.Crash(holder)
		s.expectContent(bucket.Bucket, key, content)
		bringBack(holder)
	})
}

// corruptContent zeroes every copy of an object's content in the segment files of a stopped node.
func corruptContent(t *testing.T, dir string, content []byte) {
	for _, name := range require.Value(fs.Glob(os.DirFS(dir), simcluster.Segments))(t) {
		path := filepath.Join(dir, name)
		data := bytes.ReplaceAll(require.Value(os.ReadFile(path))(t), content, make([]byte, len(content)))
		require.NoError(t, os.WriteFile(path, data, 0o600))
	}
}
