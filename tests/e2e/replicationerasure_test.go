package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestTwoWayReplicationKeepsErasures deletes versions by their ids at one of two sites that do not
// replicate permanent deletions.
func TestTwoWayReplicationKeepsErasures(t *testing.T) {
	t.Parallel()
	a, b := sideOn(t, harness.Start(t), "files", withoutVersions), sideOn(t, harness.Start(t), "files", withVersions)
	a.put("null", "from before versioning")
	a.keepVersions()
	a.put("own", "stays")
	own, theirs, queued := a.put("own", "secret"), b.put("theirs", "secret"), a.put("queued", "secret")
	toB := a.replicate(b)
	b.replicate(a)
	b.awaitState("current")
	a.agree(b, true, "at first")

	a.remove("null", new("null"))
	a.remove("own", own)
	a.remove("theirs", theirs)
	a.awaitState("current")
	toB.cut()
	a.remove("queued", queued)
	want := a.inventory(true)

	b.tag("theirs", theirs, "changed")
	b.says("have deleted 4 versions", "compare")
	a.wantInventory(want, "after a comparison")

	toB.join()
	a.says(" 0 repaired", "compare")
	b.says("have deleted 4 versions", "compare")
	a.wantInventory(want, "after comparisons at both sites")
	if keys := b.keys(); keys != "null own queued theirs" {
		t.Errorf("the other site has %q, want all objects", keys)
	}

	b.says(" 4 repaired", "compare", "--force")
	a.agree(b, true, "after a forced comparison")
}

// TestErasuresSurviveLifecycleAndRestore removes versions by a lifecycle rule, before a backup and after it,
// and then restores that site.
func TestErasuresSurviveLifecycleAndRestore(t *testing.T) {
	t.Parallel()
	old, location := harness.Start(t), t.TempDir()
	a, b := sideOn(t, old, "files", withVersions), sideOn(t, harness.Start(t), "files", withVersions)
	a.put("stays", "content")
	before, expired := b.put("before", "secret"), a.put("expired", "secret")
	a.remove("expired", nil)
	a.replicate(b)
	toA := b.replicate(a)
	b.awaitState("current")
	a.agree(b, true, "at first")

	a.remove("before", before)
	a.remove("expired", expired)
	rule := types.LifecycleRule{
		Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{Prefix: new("")},
		Expiration: &types.LifecycleExpiration{ExpiredObjectDeleteMarker: new(true)},
	}
	require.Value(a.PutBucketLifecycleConfiguration(a.ctx, &s3.PutBucketLifecycleConfigurationInput{
		Bucket: &a.bucket, LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{rule}},
	}))(t)
	hangarOn(t, old, 0, "repair", "lifecycle", "--wait")
	a.awaitState("current")
	b.says("have deleted 3 versions", "compare")
	want := a.inventory(true)

	hangarOn(t, old, 0, "backup", location, "--new")
	after := a.put("after", "secret")
	a.awaitState("current")
	a.remove("after", after)
	a.awaitState("current")
	old.Stop()

	s := harness.Start(t, "HANGAR_S3_ADDR="+harness.Addr(old.S3))
	toA.cut()
	hangarOn(t, s, 0, "restore", location)
	hangarOn(t, s, 0, "promote")
	a.admin = s.Admin
	a.awaitState("current")
	toA.join()
	b.says("have deleted 4 versions", "compare")
	a.wantInventory(want, "after the restore")
}

// During a partition, one site extends a retention and places a legal hold. Later, the other site sets a
// shorter retention, and lifts the hold that it never had.
func TestTwoWayReplicationKeepsTheLongerRetention(t *testing.T) {
	t.Parallel()
	here, there := harness.Start(t), harness.Start(t)
	// A site learns only at its next probe that its target replicates back.
	for bucket, known := range map[string]bool{"known-to-be-mutual": true, "not-known-yet": false} {
		t.Run(bucket, func(t *testing.T) {
			t.Parallel()
			a, b := sideOn(t, here, bucket, withLocks), sideOn(t, there, bucket, withLocks)
			version := a.put("k", "content")
			toA := newWire(t, a.endpoint())
			if known {
				b.replicateOver(toA, a)
				b.awaitState("current")
			}
			toB := a.replicate(b)
			a.agree(b, true, "at first")

			toB.cut()
			toA.cut()
			a.retain("k", version, 48*time.Hour)
			a.hold("k", version, types.ObjectLockLegalHoldStatusOn)
			b.retain("k", version, 24*time.Hour)
			b.hold("k", version, types.ObjectLockLegalHoldStatusOff)
			want := a.inventory(true)
			toA.join()
			if known {
				b.awaitState("current")
			}
			toB.join()
			a.await("current", func(s targetStatus) bool { return s.State == "current" && s.Mutual == known })
			if !known {
				b.replicateOver(toA, a)
			}
			b.awaitState("current")
			a.wantInventory(want, "after the partition")
			b.wantInventory(want, "after the partition")
		})
	}
}

// replicateToHangar returns the mc command by which a MinIO replicates its bucket "files" to a Hangar.
func replicateToHangar(s *harness.Server) string {
	return "replicate add m/files --replicate delete-marker,existing-objects --remote-bucket " +
		strings.Replace(s.S3, "//", "//"+harness.AccessKey+":"+harness.SecretKey+"@", 1) + "/files"
}

// Two MinIOs replicate to Hangar with the same key, and Hangar replicates back to one of them.
func TestTwoWayReplicationTellsMinIOsApart(t *testing.T) {
	t.Parallel()
	first, second, s := newMinIOVolume(t, "d1"), newMinIOVolume(t, "d1"), harness.Start(t, "HANGAR_S3_MINIO_HEALTH=true")
	first.startMinIO()
	second.startMinIO()
	ours := sideOn(t, s, "files", withVersions)
	upstream, peer := newSide(t, first.root, "", "files", withVersions), newSide(t, second.root, "", "files", withVersions)
	first.admin(replicateToHangar(s))
	second.admin(replicateToHangar(s))
	w := ours.replicate(peer)
	ours.await("mutual and current", func(s targetStatus) bool { return s.Mutual && s.State == "current" })

	w.cut()
	upstream.put("passed-on", "content")
	erased := peer.put("erased", "secret")
	require.Until(t, "both versions in Hangar", func() bool { return ours.keys() == "erased passed-on" })
	peer.remove("erased", erased)
	w.join()
	ours.awaitState("current")
	if keys := peer.keys(); keys != "passed-on" {
		t.Errorf("the two-way MinIO has %q, want passed-on", keys)
	}
	ours.says("have deleted 1 version", "compare")
}

func TestTwoWayReplicationKeepsDeletionsAtMinIO(t *testing.T) {
	t.Parallel()
	v, s := newMinIOVolume(t, "d1"), harness.Start(t, "HANGAR_S3_MINIO_HEALTH=true")
	v.startMinIO()
	ours, theirs := sideOn(t, s, "files", withVersions), newSide(t, v.root, "", "files", withVersions)
	replicateBack := replicateToHangar(s)
	v.admin(replicateBack)
	early := ours.put("early", "secret")
	w := ours.replicate(theirs)
	ours.awaitState("current")
	late := ours.put("late", "secret")
	ours.await("mutual and current", func(s targetStatus) bool { return s.Mutual && s.State == "current" })

	for _, version := range require.Value(theirs.ListObjectVersions(v.ctx, &s3.ListObjectVersionsInput{Bucket: new("files")}))(t).Versions {
		if id := strings.ReplaceAll(*version.VersionId, "-", ""); id == *early || id == *late {
			theirs.remove(*version.Key, version.VersionId)
		}
	}
	w.cut()
	ours.put("queued", "content")
	w.join()
	ours.awaitState("current")
	ours.says("have deleted 2 versions", "compare")
	if keys := theirs.keys(); keys != "queued" {
		t.Errorf("after a comparison, MinIO has %q, want queued", keys)
	}

	ours.says(" 2 repaired", "compare", "--force")

	w.cut() // so that Hangar never sees the bucket absent
	v.admin("replicate rm --all --force m/files\nrb --force m/files\nmb --with-versioning m/files\n" + replicateBack)
	w.join()
	ours.says("Compared 3 versions", "compare")
	if keys := theirs.keys(); keys != "early late queued" {
		t.Errorf("after a comparison, the new bucket has %q, want early late queued", keys)
	}
}

// While the source is down, clients change objects at the target in ways that keep the metadata by which
// a copy names its original.
func TestRestoreKeepsEditsAtTheTarget(t *testing.T) {
	t.Parallel()
	old, target, location := harness.Start(t), harness.Start(t), t.TempDir()
	var sources, targets []*side
	for name, kinds := range map[string][2]int{"history": {withVersions, withVersions}, "latest": {withVersions, withoutVersions}, "plain": {withoutVersions, withoutVersions}} {
		from, to := sideOn(t, old, name, kinds[0]), sideOn(t, target, name, kinds[1])
		w := newWire(t, to.endpoint())
		w.plain.Store(true)
		from.replicateOver(w, to)
		from.put("rollback", "good")
		from.awaitState("current")
		for _, key := range []string{"content", "header", "rollback"} {
			from.put(key, "old")
		}
		from.awaitState("current")
		sources, targets = append(sources, from), append(targets, to)
	}
	hangarOn(t, old, 0, "backup", location, "--new")
	old.Stop()

	for _, to := range targets {
		keepMark := func(in *s3.PutObjectInput) {
			in.Metadata = require.Value(to.HeadObject(to.ctx, &s3.HeadObjectInput{Bucket: in.Bucket, Key: in.Key}))(t).Metadata
		}
		to.put("content", "new", keepMark)
		to.put("header", "old", keepMark, func(in *s3.PutObjectInput) { in.CacheControl = new("no-store") })
		if to.bucket == "history" {
			versions := require.Value(to.ListObjectVersions(to.ctx, &s3.ListObjectVersionsInput{Bucket: &to.bucket, Prefix: new("rollback")}))(t).Versions
			source := "history/rollback?versionId=" + *versions[1].VersionId
			require.Value(to.CopyObject(to.ctx, &s3.CopyObjectInput{Bucket: &to.bucket, Key: new("rollback"), CopySource: &source, MetadataDirective: types.MetadataDirectiveCopy}))(t)
		}
	}
	current := func(s *side) string {
		return strings.Join([]string{s.describe(new("content"), nil), s.describe(new("header"), nil), s.describe(new("rollback"), nil)}, "\n")
	}

	var wanted []string
	for _, to := range targets {
		wanted = append(wanted, current(to))
	}
	s := harness.Start(t)
	hangarOn(t, s, 0, "restore", location)
	hangarOn(t, s, 0, "promote")
	for i, from := range sources {
		from = from.on(s)
		from.awaitState("ahead")
		from.says("Fetched", "fetch")
		from.awaitState("current")
		for name, bucket := range map[string]*side{"source": from, "target": targets[i]} {
			if got := current(bucket); got != wanted[i] {
				t.Errorf("%s: the %s has\n%s\nwant\n%s", from.bucket, name, got, wanted[i])
			}
		}
	}
}
