package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

func TestReplicationNeedsConsentForPlaintext(t *testing.T) {
	t.Parallel()
	here, there := harness.Start(t), harness.Start(t)
	from, to := sideOn(t, here, "files", withVersions), sideOn(t, there, "files", withVersions)
	w := from.replicate(to)
	from.put("plain", "content")
	from.awaitState("current")

	here.Env = append(here.Env, "HANGAR_SEAL_KEY="+newRootKey(t))
	here.Stop()
	here.Restart()
	from.put("encrypted", "secret")
	from.awaitState("incomplete")
	from.says("the target would store it in plaintext", "status")
	if out, err := from.try(to.key(), "add", w.URL+"/files"); err == nil || !strings.Contains(out, "--accept-plaintext") {
		t.Errorf("adding the target: got %q, want a refusal that names --accept-plaintext", out)
	}
	if keys := to.keys(); keys != "plain" {
		t.Errorf("without consent, the target has %q, want plain", keys)
	}

	from.replicateOver(w, to, "--accept-plaintext")
	from.agree(to, true, "with consent")
	from.replicateOver(w, to)
	from.says("may store them in plaintext", "status")

	from.replicateOver(w, to, "--accept-plaintext=false")
	from.says(" 0 repaired", "compare") // ends after the session has the new configuration
	from.put("later", "secret")
	from.awaitState("incomplete")
}

// MinIO encrypts only on request or by a bucket's default, and rewrites a replica that is copied onto itself.
func TestReplicationMakesMinIOEncrypt(t *testing.T) {
	t.Parallel()
	v, keyless := newMinIOVolume(t, "d1", "MINIO_KMS_SECRET_KEY="+miniosKey), newMinIOVolume(t, "d1")
	v.startMinIO()
	keyless.startMinIO()
	s := harness.Start(t, "HANGAR_SEAL_KEY="+newRootKey(t))

	from, to := sideOn(t, s, "files", withVersions), newSide(t, keyless.root, "", "files", withVersions)
	if out, err := from.try(to.key(), "add", to.endpoint()+"/files"); err == nil || !strings.Contains(out, "would store them in plaintext") {
		t.Errorf("adding a MinIO without a key: got %q, want a refusal", out)
	}

	for bucket, want := range map[string]types.ServerSideEncryption{"asked": types.ServerSideEncryptionAes256, "default": types.ServerSideEncryptionAwsKms} {
		from, to := sideOn(t, s, bucket, withLocks), newSide(t, v.root, "", bucket, withLocks)
		if bucket == "default" {
			v.admin("encrypt set sse-kms my-key m/default")
		}
		version := from.put("retagged", "secret")
		from.put("small", "secret")
		from.putParts("parts", 1)
		from.replicate(to)
		from.awaitState("current")
		from.tag("retagged", version, "changed")
		from.tag("parts", nil, "")
		from.retain("small", nil, time.Hour)
		from.agree(to, true, "in "+bucket)
		from.says(" 0 repaired", "compare")

		for key := range strings.FieldsSeq(to.keys()) {
			head := require.Value(to.HeadObject(to.ctx, &s3.HeadObjectInput{Bucket: &bucket, Key: &key}))(t)
			if head.ServerSideEncryption != want {
				t.Errorf("%s/%s: got the encryption %q, want %q", bucket, key, head.ServerSideEncryption, want)
			}
		}
	}
}

// The requests that change an encrypted version in MinIO have no timestamps, so MinIO cannot defend its hold or tags.
func TestTwoWayReplicationKeepsAttributesOfEncryptedVersions(t *testing.T) {
	t.Parallel()
	v := newMinIOVolume(t, "d1", "MINIO_KMS_SECRET_KEY="+miniosKey)
	v.startMinIO()
	s := harness.Start(t, "HANGAR_SEAL_KEY="+newRootKey(t), "HANGAR_S3_MINIO_HEALTH=true")
	ours, theirs := sideOn(t, s, "files", withLocks), newSide(t, v.root, "", "files", withLocks)
	back := newWire(t, s.S3)
	v.admin(strings.Replace(replicateToHangar(s), strings.TrimPrefix(s.S3, "http://"), strings.TrimPrefix(back.URL, "http://"), 1))
	ours.put("k", "content")
	ours.replicate(theirs)
	ours.await("mutual and current", func(s targetStatus) bool { return s.Mutual && s.State == "current" })
	holdAtMinIO := func() types.ObjectLockLegalHoldStatus {
		return require.Value(theirs.HeadObject(v.ctx, &s3.HeadObjectInput{Bucket: new("files"), Key: new("k")}))(t).ObjectLockLegalHoldStatus
	}

	back.cut()
	theirs.hold("k", nil, types.ObjectLockLegalHoldStatusOn)
	ours.hold("k", nil, types.ObjectLockLegalHoldStatusOff)
	ours.awaitState("current")
	ours.says(" 0 repaired", "compare")
	if got := holdAtMinIO(); got != types.ObjectLockLegalHoldStatusOn {
		t.Errorf("after lifting a hold that Hangar never had, MinIO has the hold %q, want ON", got)
	}

	ours.hold("k", nil, types.ObjectLockLegalHoldStatusOn)
	ours.hold("k", nil, types.ObjectLockLegalHoldStatusOff)
	require.Until(t, "the hold is lifted in MinIO", func() bool { return holdAtMinIO() == types.ObjectLockLegalHoldStatusOff })

	tagsAtMinIO := func() (values string) {
		for _, tag := range require.Value(theirs.GetObjectTagging(v.ctx, &s3.GetObjectTaggingInput{Bucket: new("files"), Key: new("k")}))(t).TagSet {
			values += *tag.Value
		}
		return values
	}
	theirs.tag("k", nil, "theirs")
	ours.hold("k", nil, types.ObjectLockLegalHoldStatusOn)
	require.Until(t, "the hold is placed in MinIO", func() bool { return holdAtMinIO() == types.ObjectLockLegalHoldStatusOn })
	out, err := ours.try(aws.Credentials{}, "compare")
	if got := tagsAtMinIO(); got != "theirs" || err == nil {
		t.Errorf("after a change of the hold and a comparison, MinIO has the tag %q, want its own and a failure:\n%s", got, out)
	}

	ours.tag("k", nil, "ours")
	require.Until(t, "the later tag reaches MinIO", func() bool { return tagsAtMinIO() == "ours" })
}
