package apply_test

import (
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"

	"hangar.example/hangar.git/services/standalone/internal/apply"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

var plain, dryRun, prune = apply.Options{}, apply.Options{DryRun: true}, apply.Options{Prune: true}

const appKey = "keys: {app: {secret: {env: SECRET_APP}}}\n"

func TestApplyMakesTheStoreMatch(t *testing.T) {
	t.Parallel()
	s := start(t)
	const first = appKey + "buckets: {photos: {permissions: {app: [read, write]}, maxBytes: 1GiB}}"
	changes := []string{"+ key app", "+ bucket photos", "+ bucket photos: maxBytes: 1GiB", "+ bucket photos: permissions of app: [read, write]"}
	empty := s.records()
	s.expect(first, dryRun, changes...)
	if s.records() != empty {
		t.Fatal("a dry run changed the store")
	}
	s.expect(first, plain, changes...)
	s.expectS3(200, "app", firstSecret, http.MethodPut, "photos/cat")
	applied := s.records()
	s.expect(first, prune)
	if s.records() != applied {
		t.Fatal("a second run changed the store")
	}

	s.expect(appKey+"buckets: {photos: {permissions: {app: [read, owner]}, maxBytes: 2GiB}}", plain,
		"~ bucket photos: permissions of app: [read, write] -> [read, owner]", "~ bucket photos: maxBytes: 1GiB -> 2GiB")
	s.expectS3(200, "app", firstSecret, http.MethodGet, "photos/cat")
	s.expectS3(403, "app", firstSecret, http.MethodPut, "photos/cat")
}

func TestConflictsWithTheStoreChangeNothing(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.apply("buckets: {locked: {objectLock: {}}, two: {aliases: [names]}}", plain)
	before := s.records()
	for text, want := range map[string]string{
		"locked: {versioning: Suspended}":         "f.yaml:3:24: buckets.locked.versioning: invalid setting for this bucket",
		"locked: {aliases: [two]}":                "two is a name of another bucket",
		"two: {}\n  names: {}":                    "names and two are the same bucket",
		"two: {permissions: {nobody: [read]}}":    `f.yaml:3:23: buckets.two.permissions.nobody: there is no access key with the id "nobody"`,
		"two: {permissions: {default: [read]}}":   "default is the name of a key: write its id, " + s.access.AccessKey,
		"two: {logging: {bucket: zzz, key: app}}": `there is no bucket "zzz"`,
		"two: {encryption: {algorithm: AES256}}":  "the store has no root key",
		"two: {notifications: [{arn: 'arn:hangar:sqs::a:webhook', events: ['s3:ObjectCreated:*']}]}": "no such event target",
		"two: {replication: {far: {url: 'http://127.0.0.1:1/far', accessKeyId: abc}}}":               "needs its secret",
	} {
		if _, err := s.try("buckets:\n  aaa: {}\n  "+text+"\n"+appKey, plain); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}

	const openPrefix = "keys: {app: {folder: {bucket: aaa, prefix: in, read: true}}}\nbuckets: {aaa: {}}"
	if _, err := s.try(openPrefix, plain); err == nil || !strings.Contains(err.Error(), "keys.app.folder.prefix: the prefix in would also open") {
		t.Errorf("a prefix without a separator: %v", err)
	}

	if s.records() != before {
		t.Error("a refused file changed the store")
	}
}

// TestAdviceForASharedKeyName: recommending one of the ids could give the wrong key access.
func TestAdviceForASharedKeyName(t *testing.T) {
	t.Parallel()
	s := start(t)
	for range 2 {
		s.post("CreateKey", nil, map[string]string{"name": "backup"})
	}

	const want = "write its id (2 keys have this name: see hangar key list)"
	for _, text := range []string{
		"buckets: {photos: {permissions: {backup: [read]}}}",
		strings.Replace(appKey, "app", "backup", 1),
	} {
		if _, err := s.try(text, plain); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

func TestPruneRemovesOnlyWhatTheFileCreated(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.post("CreateBucket", nil, adminv2.NewBucket{GlobalAlias: new("by-hand")})
	s.post("SetKeySecret", nil, adminv2.KeySecret{AccessKeyID: "human", SecretAccessKey: firstSecret, Create: true})
	s.post("UpdateBucket", url.Values{"id": {s.bucketID("by-hand")}}, adminv2.BucketUpdate{Quotas: &adminv2.QuotaUpdate{MaxObjects: new(int64(5))}})
	s.apply("name: other\nbuckets: {of-other: {}}", plain)
	s.apply(`
keys: {app: {secret: {env: SECRET_APP}}, human: {createBuckets: true}}
buckets:
  by-hand: {maxObjects: 6, tags: {a: b}, aliases: [alias], versioning: Enabled}
  empty: {}
  full: {permissions: {app: [write], human: [read]}, maxObjects: 9}
  recreated: {}
  uploading: {permissions: {app: [write]}}`, plain)
	s.expectS3(200, "app", firstSecret, http.MethodPut, "full/cat")
	s.expectS3(200, "app", firstSecret, http.MethodPost, "uploading/cat?uploads")
	s.post("DeleteBucket", url.Values{"id": {s.bucketID("recreated")}}, nil)
	s.post("CreateBucket", nil, adminv2.NewBucket{GlobalAlias: new("recreated")})

	before := s.records()
	if out := s.apply("buckets: {}", plain); s.records() != before || !strings.Contains(out, "bucket empty is no longer in the file: --prune") {
		t.Fatalf("a run without --prune changed the store, or lacks a notice:\n%s", out)
	}
	if out := s.apply("buckets: {}", prune); !strings.Contains(out, "bucket full is no longer in the file, and is kept") {
		t.Errorf("no notice about the bucket with data:\n%s", out)
	}
	const want = `keys:
  human:
    secret: {env: SECRET_HUMAN, optional: true}
buckets:
  by-hand:
    maxObjects: 6
    versioning: Enabled
  full:
    maxObjects: 9
  of-other: {}
  recreated: {}
  uploading: {}
`
	if got := s.export(); got != want {
		t.Errorf("got:\n%s", got)
	}
}

func TestPruneForgetsRemovedParts(t *testing.T) {
	t.Parallel()
	s := start(t)
	const without = appKey + "buckets: {photos: {}}"
	s.apply(appKey+"buckets: {photos: {permissions: {app: [read]}}}", plain)
	s.expect(without, prune, "- bucket photos: permissions of app: [read]")
	s.post("AllowBucketKey", nil, adminv2.PermissionChange{BucketID: s.bucketID("photos"), AccessKeyID: "app", Permissions: &adminv2.BucketPermChange{Read: true}})
	s.expect(without, prune, "bucket photos: access that the file does not declare: app: read, list, by bucket permission")
	s.expect("buckets: {photos: {permissions: {app: [read]}}}", prune, "key app is no longer under keys, and is kept because the file still refers to it")
}

func TestSecretsFollowTheFileButNotPastARotation(t *testing.T) {
	t.Parallel()
	s := start(t)
	const file = appKey + "buckets: {photos: {permissions: {app: [read]}}}"
	s.apply(file, plain)
	s.env["SECRET_APP"] = secondSecret
	s.expect(file, plain, "~ key app: secret")
	s.expectS3(403, "app", firstSecret, http.MethodGet, "photos")
	s.expectS3(200, "app", secondSecret, http.MethodGet, "photos")

	var rotated adminv2.KeyInfo
	if err := s.post("RenewKey", url.Values{"id": {"app"}}, adminv2.KeyRenewal{KeepSeconds: new(int64(0))}).Decode(&rotated); err != nil {
		t.Fatal(err)
	}
	if result, err := s.try(file, plain); err != nil || len(result.Failures) != 1 || !strings.Contains(result.Failures[0], "rotated by hand") {
		t.Fatalf("got %+v, %v; want one failure about a manual rotation", result, err)
	}
	s.expectS3(403, "app", secondSecret, http.MethodGet, "photos")

	s.env["SECRET_APP"] = *rotated.SecretAccessKey
	s.expect(file, plain)
	s.env["SECRET_APP"] = secondSecret
	if result, err := s.try(file, plain); err != nil || len(result.Failures) != 1 || !strings.Contains(result.Failures[0], "revoked by hand") {
		t.Fatalf("got %+v, %v; want one failure about the revoked secret", result, err)
	}
	s.expectS3(403, "app", secondSecret, http.MethodGet, "photos")

	s.env["SECRET_APP"] = firstSecret
	s.expect(file, plain, "~ key app: secret")
}

func TestAPrunedKeyDoesNotReturnWithARevokedSecret(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.apply(appKey, plain)
	s.post("RenewKey", url.Values{"id": {"app"}}, adminv2.KeyRenewal{KeepSeconds: new(int64(0))})
	s.post("DeleteKey", url.Values{"id": {"app"}, "pruned": {"true"}}, nil)
	if result, err := s.try(appKey, plain); err != nil || len(result.Failures) != 1 || !strings.Contains(result.Failures[0], "not created again") {
		t.Fatalf("got %+v, %v; want one failure about the revoked secret", result, err)
	}

	s.env["SECRET_APP"] = secondSecret
	s.expect(appKey, plain, "+ key app")
}

func TestADeletedKeyReturnsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	s := start(t)
	const file = appKey + `buckets:
  logs:
    policy: {Version: "2012-10-17", Statement: [{Effect: Allow, Principal: {AWS: app}, Action: "s3:GetObject", Resource: "arn:aws:s3:::logs/*"}]}
  photos: {permissions: {app: [read, write]}, localAliases: {app: [mine]}, logging: {bucket: logs, key: app}}`
	s.apply(file, plain)
	s.post("DeleteKey", url.Values{"id": {"app"}}, nil)

	for _, o := range []apply.Options{plain, prune} {
		result, err := s.try(file+"\n  videos: {}", o)
		if err != nil || len(result.Failures) != 1 || !strings.Contains(result.Failures[0], "--recreate-key app") {
			t.Fatalf("got %+v, %v; want one failure about the deletion", result, err)
		}
		s.expectS3(403, "app", firstSecret, http.MethodGet, "photos")
	}
	s.bucket("videos") // the rest of the file is applied

	s.env["SECRET_APP"] = secondSecret
	s.apply(file, apply.Options{Recreate: []string{"app"}})
	s.expectS3(200, "app", secondSecret, http.MethodGet, "mine")

	s.apply("buckets: {photos: {}}", prune)
	s.expectS3(403, "app", secondSecret, http.MethodGet, "photos")
	s.apply(file, plain)
	s.expectS3(200, "app", secondSecret, http.MethodGet, "photos")
}

func TestASuccessorOfADeletedKeyKeepsItsSecret(t *testing.T) {
	t.Parallel()
	s := start(t)
	const file = "keys: {app: {secret: {env: SECRET_APP, optional: true}}}\nbuckets: {photos: {permissions: {app: [read]}}}"
	expectRefusal := func() {
		t.Helper()
		result, err := s.try(file, plain)
		if err != nil || len(result.Failures) != 1 || !strings.Contains(result.Failures[0], "--recreate-key app") {
			t.Fatalf("got %+v, %v; want one failure about the deletion", result, err)
		}
		s.expectS3(403, "app", s.env["SECRET_APP"], http.MethodGet, "photos")
	}
	s.apply(file, plain)

	// The operator creates the key again, with a new secret.
	s.post("DeleteKey", url.Values{"id": {"app"}}, nil)
	s.post("SetKeySecret", nil, adminv2.KeySecret{AccessKeyID: "app", SecretAccessKey: secondSecret, Create: true})
	expectRefusal()
	s.expectS3(200, "app", secondSecret, http.MethodGet, "photos")

	// Once the file has had that secret, its changes apply again.
	s.env["SECRET_APP"] = secondSecret
	s.expect(file, plain)
	s.env["SECRET_APP"] = "third-secret"
	s.expect(file, plain, "~ key app: secret")

	// A run without the optional variable creates the key again, with a random secret.
	s.post("DeleteKey", url.Values{"id": {"app"}}, nil)
	s.env["SECRET_APP"] = ""
	s.apply(file, plain)
	s.env["SECRET_APP"] = "third-secret"
	expectRefusal()

	s.env["SECRET_APP"] = "fourth-secret"
	s.expect(file, apply.Options{Recreate: []string{"app"}}, "~ key app: secret")
	s.env["SECRET_APP"] = "fifth-secret"
	s.expect(file, plain, "~ key app: secret")
}

func TestADeletedKeyKeepsItsFolderFromPruning(t *testing.T) {
	t.Parallel()
	s := start(t)
	const key = "keys: {app: {secret: {env: SECRET_APP}, folder: {bucket: photos, prefix: in/, read: true}}}\n"
	s.apply(key+"buckets: {photos: {}}", plain)
	s.post("DeleteKey", url.Values{"id": {"app"}}, nil)
	if result, err := s.try(key, prune); err != nil || len(result.Changes) > 0 {
		t.Errorf("got %+v, %v; want no change", result, err)
	}
}

func TestConcurrentRuns(t *testing.T) {
	t.Parallel()
	s, file := start(t, everythingEnv...), everything(t)
	var runs sync.WaitGroup
	for range 4 {
		runs.Go(func() {
			if result, err := s.try(file, prune); err != nil || len(result.Failures) > 0 {
				t.Errorf("got %v, %q; want no failures", err, result.Failures)
			}
		})
	}
	runs.Wait()
	if got := s.export(); got != file {
		t.Errorf("got:\n%s", got)
	}
}
