package e2e

import (
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestReplication replicates buckets from a Hangar server with encryption at rest to another
// server.
func TestReplication(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "seal.key")
	harness.Command(t, nil, harness.Bin(t, "hangar"), "seal", "key", "new", key)
	here := harness.Start(t, "HANGAR_SEAL_KEY_FILE="+key, "HANGAR_BEHIND_TLS=true")
	there := harness.Start(t, "HANGAR_SEAL_KEY="+newRootKey(t))

	for name, c := range map[string]struct {
		from, to int
		test     func(t *testing.T, from, to *side)
	}{
		"everything": {withLocks, withLocks, func(t *testing.T, from, to *side) { copiesEverything(t, from, to, newWire(t, there.S3)) }},
		"history": {withLocks, withLocks, func(t *testing.T, from, to *side) {
			w := newWire(t, there.S3)
			w.plain.Store(true)
			copiesEverything(t, from, to, w)
		}},
		"latest":      {withVersions, withoutVersions, copiesLatest},
		"unversioned": {withoutVersions, withVersions, keepsWhatIsOverwritten},
		"filters":     {withVersions, withVersions, followsRulesOfOwners},
		"care":        {withVersions, withVersions, func(t *testing.T, from, to *side) { followsHangarsOwnWork(t, from, to, here) }},
		"many":        {withVersions, withVersions, copiesManyPages},
		"refusals":    {withLocks, withVersions, namesWhatCannotBeCopied},
		"wrong":       {withoutVersions, withoutVersions, refusesWrongTargets},
		"trouble":     {withVersions, withVersions, waitsForTheTarget},
		"parts":       {withVersions, withVersions, goesOnWithParts},
		"limit":       {withVersions, withVersions, keepsToTheLimit},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.test(t, sideOn(t, here, name, c.from), sideOn(t, there, name+"-copy", c.to))
		})
	}
}

// copiesEverything makes every kind of change to an Object Lock bucket, before and after its
// replication target is added.
func copiesEverything(t *testing.T, from, to *side, w *wire) {
	ids := !w.plain.Load()
	const odd = "folder/a b+c%20&ü?#.txt"
	old := from.put("notes", "first", func(in *s3.PutObjectInput) {
		in.Metadata = map[string]string{"author": "me"}
		in.CacheControl = aws.String("no-cache")
		in.Tagging = aws.String("a=b%20c&d=e")
		in.ChecksumAlgorithm = types.ChecksumAlgorithmSha256
	})
	from.remove("notes", nil)
	from.put("notes", "second")
	from.put("empty", "")
	from.put("dir/", "", func(in *s3.PutObjectInput) { in.Metadata = map[string]string{"title": "=?UTF-8?B?w7w=?="} })
	from.put(odd, string(content(1, 1<<20+7)))
	from.putParts("film", 1)
	from.put("gone", "soon")
	marker := from.remove("gone", nil)
	locked := from.put("locked", "keep")
	from.retain("locked", locked, time.Hour)
	from.hold("locked", locked, types.ObjectLockLegalHoldStatusOn)
	from.replicateOver(w, to, "--deletes")
	from.agree(to, ids, "after the first copy")

	from.put("notes", "third")
	from.tag("notes", old, "read")
	from.tag("film", nil, "")
	from.tag(odd, nil, "odd")
	from.remove("empty", nil)
	from.retain("locked", locked, 2*time.Hour)
	from.hold("locked", locked, types.ObjectLockLegalHoldStatusOff)
	mistake := from.put("mistake", "oops")
	from.agree(to, ids, "after changes")

	if ids { // a target with its own version ids keeps the delete marker and gets the object again
		from.remove("gone", marker)
		from.remove("mistake", mistake)
	}
	from.remove("notes", old)
	from.agree(to, ids, "after deletions")

	before := w.writes.Load()
	from.says(" 0 repaired", "compare")
	if w.writes.Load() != before {
		t.Error("the comparison of equal buckets has written to the target")
	}
	copied, err := to.HeadObject(to.ctx, &s3.HeadObjectInput{Bucket: &to.bucket, Key: aws.String("film")})
	require.NoError(t, err)
	to.remove("film", copied.VersionId)
	to.tag(odd, nil, "tampered")
	theirs := to.put("theirs", "stays")
	from.says("2 repaired\nOnly the target has 1 object", "compare")
	to.remove("theirs", theirs)
	from.agree(to, ids, "after a comparison")
}

func copiesLatest(t *testing.T, from, to *side) {
	from.put("a", "old")
	from.put("a", "new")
	from.put("b", "b")
	from.remove("b", nil)
	from.put("c", "c")
	w := from.replicate(to)
	if status := from.awaitState("current"); status.Mode != "latest" || status.CopiedVersions != 2 {
		t.Errorf("got %+v, want mode latest with 2 copied versions", status)
	}

	from.remove("a", from.put("a", "a mistake"))
	from.tag("a", nil, "good")
	from.remove("c", nil)
	from.awaitState("current")
	if ours, theirs := from.describe(aws.String("a"), nil), to.describe(aws.String("a"), nil); to.keys() != "a c" || ours != theirs {
		t.Errorf("without --deletes the target has %s, and a as %s, not as %s", to.keys(), theirs, ours)
	}

	from.replicateOver(w, to, "--deletes")
	from.awaitState("current")
	if to.keys() != "a" {
		t.Errorf("with --deletes the target has %s", to.keys())
	}
}

func keepsWhatIsOverwritten(t *testing.T, from, to *side) {
	from.put("a", "1")
	from.replicate(to)
	for _, body := range []string{"2", "3"} {
		from.awaitState("current")
		from.put("a", body)
	}
	from.awaitState("current")
	from.remove("a", nil)
	from.awaitState("current")
	if all := to.inventory(false); strings.Count(all, `"a" false`) != 3 || !strings.HasSuffix(all, `"a" true deleted`) {
		t.Errorf("the target has\n%s", all)
	}
}

func followsRulesOfOwners(t *testing.T, from, to *side) {
	rules := func(destination string) error {
		_, err := from.PutBucketReplication(from.ctx, &s3.PutBucketReplicationInput{Bucket: &from.bucket, ReplicationConfiguration: &types.ReplicationConfiguration{
			Role: aws.String("arn:aws:iam::1:role/any"), Rules: []types.ReplicationRule{{
				Status: types.ReplicationRuleStatusEnabled, Destination: &types.Destination{Bucket: &destination}, Priority: aws.Int32(1),
				DeleteMarkerReplication: &types.DeleteMarkerReplication{Status: types.DeleteMarkerReplicationStatusDisabled},
				Filter: &types.ReplicationRuleFilter{And: &types.ReplicationRuleAndOperator{
					Prefix: aws.String("b/"), Tags: []types.Tag{{Key: aws.String("state"), Value: aws.String("final")}},
				}},
			}},
		}})
		return err
	}

	for _, destination := range []string{"arn:aws:s3:::" + to.bucket, to.endpoint() + "/" + to.bucket} {
		if err := rules(destination); code(err) != "InvalidArgument" {
			t.Errorf("the destination %s, which no operator has set up: %v", destination, err)
		}
	}

	kept := from.put("a/1", "1")
	from.put("b/draft", "2")
	from.put("b/final", "3", func(in *s3.PutObjectInput) { in.Tagging = aws.String("state=final") })
	from.replicate(to, "--prefix", "a/")
	from.awaitState("current")
	from.remove("a/1", kept)
	from.awaitState("current")
	if to.keys() != "a/1" {
		t.Errorf("by prefix, and without --deletes, the target has %s", to.keys())
	}

	require.NoError(t, rules("arn:aws:s3:::"+to.bucket))
	from.put("a/2", "4")
	from.put("b/later", "5")
	from.tag("b/later", nil, "final")
	from.remove("b/final", nil)
	from.awaitState("current")
	if to.keys() != "a/1 b/final b/later" {
		t.Errorf("by tag, and without delete markers, the target has %s", to.keys())
	}

	got, err := from.GetBucketReplication(from.ctx, &s3.GetBucketReplicationInput{Bucket: &from.bucket})
	require.NoError(t, err)
	if *got.ReplicationConfiguration.Rules[0].Filter.And.Prefix != "b/" {
		t.Errorf("the rules come back as %+v", got.ReplicationConfiguration.Rules)
	}

	_, err = from.DeleteBucketReplication(from.ctx, &s3.DeleteBucketReplicationInput{Bucket: &from.bucket})
	require.NoError(t, err)
	from.says("No rule of the bucket names the target", "status")
	from.says("no longer replicated", "remove", "--yes")
	from.says("No bucket is replicated", "list")
}

// followsHangarsOwnWork checks that changes by a lifecycle rule and by an operator are replicated,
// although they bypass the gateways.
func followsHangarsOwnWork(t *testing.T, from, to *side, s *harness.Server) {
	from.put("before", "x")
	from.replicate(to, "--only-new", "--deletes")
	from.put("logs/1", "x")
	from.put("restored", "x")
	from.remove("restored", nil)
	from.awaitState("current")
	if to.keys() != "logs/1" {
		t.Errorf("of what is new the target has %s", to.keys())
	}

	_, err := from.PutBucketLifecycleConfiguration(from.ctx, &s3.PutBucketLifecycleConfigurationInput{
		Bucket: &from.bucket, LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{{
			Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{Prefix: aws.String("logs/")},
			Expiration: &types.LifecycleExpiration{Date: aws.Time(time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC))},
		}}},
	})
	require.NoError(t, err)

	env := []string{"HANGAR_ADMIN_ENDPOINT=" + s.Admin, "HANGAR_ADMIN_TOKEN=" + harness.AdminToken}
	harness.Command(t, env, harness.Bin(t, "hangar"), "object", "restore", from.bucket, "restored")
	require.Eventually(t, "the rule deletes", func() error {
		s.AdminCall(http.MethodPost, "/v2/LaunchRepairOperation?node=*", map[string]string{"repairType": "lifecycle"}, nil)
		if keys := from.keys(); keys != "before restored" {
			return errors.New(keys)
		}
		return nil
	})

	from.put("wake", "x") // wakes the replicator, which otherwise polls every 15 s
	from.awaitState("current")
	if to.keys() != "restored wake" {
		t.Errorf("the target has %s", to.keys())
	}
}

// copiesManyPages replicates a bucket in which the versions of one object span two listing pages.
func copiesManyPages(t *testing.T, from, to *side) {
	var writing sync.WaitGroup
	for w := range 10 {
		writing.Go(func() {
			for i := range 99 {
				from.put(fmt.Sprintf("%d/%d", w, i), "x")
			}
		})
	}
	writing.Wait()
	for i := range 20 {
		from.put("many", fmt.Sprint(i))
	}

	from.put("next", "x")
	from.replicate(to)
	if status := from.awaitState("current"); status.CopiedVersions != 1011 {
		t.Errorf("got %+v, want 1011 copied versions", status)
	}
	from.agree(to, true, "after the first copy")
}

func namesWhatCannotBeCopied(t *testing.T, from, to *side) {
	from.replicate(to)
	secret := content(3, 32)
	digest := md5.Sum(secret)
	private := from.put("private", "x", func(in *s3.PutObjectInput) {
		in.SSECustomerAlgorithm = aws.String("AES256")
		in.SSECustomerKey = aws.String(base64.StdEncoding.EncodeToString(secret))
		in.SSECustomerKeyMD5 = aws.String(base64.StdEncoding.EncodeToString(digest[:]))
	})

	from.put("held", "x", func(in *s3.PutObjectInput) { in.ObjectLockLegalHoldStatus = types.ObjectLockLegalHoldStatusOn })
	from.put("usual", "x")
	status := from.await("incomplete, with one copy", func(s targetStatus) bool { return s.State == "incomplete" && s.CopiedVersions > 0 })
	if status.Refused != 2 || to.keys() != "usual" {
		t.Errorf("%+v, and the target has %s", status, to.keys())
	}

	for _, text := range []string{"SSE-C", "Object Lock", "Encrypted objects are decrypted"} {
		from.says(text, "status")
	}
	if out, err := from.try(aws.Credentials{}, "compare"); err == nil || !strings.Contains(out, "2 changes could not be copied") {
		t.Errorf("compare says %s", out)
	}

	from.remove("private", private)
	_, err := to.PutObjectLockConfiguration(to.ctx, &s3.PutObjectLockConfigurationInput{
		Bucket: &to.bucket, ObjectLockConfiguration: &types.ObjectLockConfiguration{ObjectLockEnabled: types.ObjectLockEnabledEnabled},
	})
	require.NoError(t, err)
	from.says("Compared 2 versions", "compare")
	from.agree(to, true, "once the target has locks")
}

// TestReplicationBothWays partitions two servers that replicate to each other, writes to both
// servers, kills both, and heals the partition.
func TestReplicationBothWays(t *testing.T) {
	t.Parallel()
	servers := []*harness.Server{harness.Start(t), harness.Start(t)}
	a := sideOn(t, servers[0], "photos", withoutVersions)
	b := sideOn(t, servers[1], "photos", withoutVersions)
	for _, s := range []*side{a, b} {
		s.put("before-versions", "of "+s.endpoint())
		s.keepVersions()
	}
	shared, doomed := a.put("shared", "0"), a.put("doomed", "0")
	wires := []*wire{a.replicate(b, "--deletes"), b.replicate(a, "--deletes")}
	agree := func(when string) {
		t.Helper()
		a.awaitState("current")
		b.awaitState("current")
		a.agree(b, true, when)
	}
	agree("at first")

	for _, w := range wires {
		w.cut()
	}
	written := []*string{shared}
	for i := range 6 {
		s := []*side{a, b}[i%2]
		written = append(written, s.put("shared", fmt.Sprint("version ", i)), s.put(fmt.Sprint("own-", i), "x"))
	}
	written = append(written, a.remove("contested", nil), b.put("contested", "written after the deletion"))
	a.tag("shared", shared, "earlier")
	b.tag("shared", shared, "later")
	b.remove("doomed", doomed)
	if status := a.awaitState("blocked"); status.Waiting != 8 {
		t.Errorf("cut off: %+v", status)
	}
	env := []string{"HANGAR_ADMIN_ENDPOINT=" + a.admin, "HANGAR_ADMIN_TOKEN=" + harness.AdminToken}
	for _, s := range servers {
		s.Kill()
		s.Restart()
	}
	require.Eventually(t, "status and metrics tell of the cut", func() error {
		out, _ := harness.TryCommand(t, env, harness.Bin(t, "hangar"), "status")
		if !strings.Contains(out, "bucket photos is not replicated") || metric(t, servers[0], `hangar_replication_waiting_changes\{target="127.0.0.1"\}`) != 8 {
			return errors.New(out)
		}
		return nil
	})
	for _, w := range wires {
		w.join()
	}
	agree("after the cut")
	all := a.inventory(true)
	for _, id := range written {
		if !strings.Contains(all, *id) {
			t.Errorf("version %s is lost", *id)
		}
	}
	for text, want := range map[string]int{`"shared" true ` + *written[11]: 1, `"contested" true ` + *written[14]: 1, "state=later": 1, `"before-versions"`: 2, "doomed": 0} {
		if strings.Count(all, text) != want {
			t.Errorf("%s is not %d times in\n%s", text, want, all)
		}
	}
	writes := wires[0].writes.Load() + wires[1].writes.Load()
	a.says(" 0 repaired", "compare")
	b.says(" 0 repaired", "compare")
	if wires[0].writes.Load()+wires[1].writes.Load() != writes {
		t.Error("the two go on writing to each other")
	}
}

// TestReplicationOutlivesProcesses kills each kind of process, and the replication target, while
// clients write.
func TestReplicationOutlivesProcesses(t *testing.T) {
	t.Parallel()
	cluster := harness.StartCluster(t, "--meta", "3", "--blocks", "3", "--gateways", "2", "--restart", "100ms")
	target := harness.Start(t)
	from := newSide(t, harness.SDK(cluster.S3[0]), cluster.Admin, "photos", withVersions)
	to := sideOn(t, target, "photos", withVersions)
	from.replicate(to)
	const writers, writes = 4, 45
	acked, progress := make(chan string, writers*writes), make(chan struct{})

	for w := range writers {
		go func() {
			c := harness.SDK(cluster.S3[w%2])
			for n := range writes {
				key, body := fmt.Sprint(n%10), string(content(uint64(n), 1+n%3*40_000))
				if out, err := c.PutObject(from.ctx, &s3.PutObjectInput{Bucket: &from.bucket, Key: &key, Body: strings.NewReader(body)}); err == nil {
					acked <- *out.VersionId
				}
				progress <- struct{}{}
			}
		}()
	}

	kills := []func(){func() { target.Kill(); target.Restart() }}
	most := map[string]int{"gateway": 2, "meta": 1, "blocks": 1, "admin": 1}
	for _, p := range cluster.Processes {
		most[p.Service]--
		if most[p.Service] >= 0 {
			kills = append(kills, func() { cluster.Signal(p.Name, syscall.SIGKILL) })
		}
	}

	for n := range writers * writes {
		<-progress
		if n%25 == 24 && len(kills) > 0 {
			kills[0]()
			kills = kills[1:]
		}
	}

	close(acked)
	if len(acked) == 0 {
		t.Fatal("no write was acknowledged")
	}

	from.awaitState("current")
	theirs := to.inventory(true)
	for id := range acked {
		if !strings.Contains(theirs, id) {
			t.Errorf("the target lacks version %s, which was acknowledged", id)
		}
	}
	from.says("repaired", "compare") // a write through a killed gateway may become visible only now
	from.agree(to, true, "after the kills")
}
