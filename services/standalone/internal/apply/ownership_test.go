package apply_test

import (
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/apply"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/policy"
)

// createByHand creates the bucket payroll, which the key human may write and a principal may read.
func (s *server) createByHand(principal string) {
	s.post("CreateBucket", nil, adminv2.NewBucket{GlobalAlias: new("payroll")})
	s.post("SetKeySecret", nil, adminv2.KeySecret{AccessKeyID: "human", SecretAccessKey: firstSecret, Create: true})
	s.post("AllowBucketKey", nil, adminv2.PermissionChange{BucketID: s.bucketID("payroll"), AccessKeyID: "human", Permissions: &adminv2.BucketPermChange{Write: true}})
	document, err := policy.ForBucket([]byte(`{"Version": "2012-10-17", "Statement": [
		{"Effect": "Allow", "Principal": {"AWS": "`+principal+`"}, "Action": "s3:GetObject", "Resource": "arn:aws:s3:::payroll/*"}]}`), "payroll")
	if err != nil {
		s.t.Fatal(err)
	}
	s.post("UpdateBucket", url.Values{"id": {s.bucketID("payroll")}}, map[string]any{"settings": map[string]any{"policy": document}})
}

func TestPruneRevokesExportedAccess(t *testing.T) {
	t.Parallel()
	for _, edited := range []string{"keys: {human: {}}\nbuckets: {payroll: {}}", "buckets: {}"} {
		s := start(t)
		s.createByHand("*")
		s.expect(s.export(), plain)
		s.expectS3(200, "human", firstSecret, http.MethodPut, "payroll/may")
		s.expectS3(200, "human", firstSecret, http.MethodGet, "payroll/may")
		s.apply(edited, prune)
		s.expectS3(403, "human", firstSecret, http.MethodPut, "payroll/may")
		s.expectS3(403, "human", firstSecret, http.MethodGet, "payroll/may")
	}
}

func TestPruneRecognizesEarlierVersionsOfUnnamedFiles(t *testing.T) {
	t.Parallel()
	s, dir := start(t), t.TempDir()
	existing := func(name string) string {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, nil, 0o600))
		return path
	}

	const (
		shared   = "\nbuckets: {shared: {}}"
		reduced  = "keys: {app: {}}" + shared
		replaced = "keys: {new: {}}" + shared
		disjoint = "keys: {new: {}}"
	)
	for _, c := range []struct {
		first, second, text string
		revoked, fails      bool
	}{
		{first: "stdin", second: "stdin", text: reduced, fails: true},
		{first: "stdin", second: "stdin", text: "keys: {app: {}, old: {}, new: {}}" + shared},
		{first: "hangar.yaml", second: "hangar.yaml", text: reduced, revoked: true},
		{first: "/dev/stdin", second: "/dev/stdin", text: disjoint, fails: true},
		{first: "/dev/fd/63", second: "/dev/fd/63", text: disjoint, fails: true},
		{first: "stdin", second: "stdin", text: disjoint, fails: true},
		{first: "stdin", second: "stdin", text: replaced, fails: true},
		{first: "stdin", second: "stdin", text: shared, fails: true},
		{first: "stdin", second: "stdin", text: "keys: {app: {}}", fails: true},
		{first: "stdin", second: "stdin", text: "keys: {app: {}, new: {}}" + shared, fails: true},
		{first: "tmp.Ab3dEf9hIj", second: "tmp.kLmn0pQrsT", text: reduced, fails: true},
		{first: "tmp.Ab3dEf9hIj/hangar.yaml", second: "tmp.kLmn0pQrsT/hangar.yaml", text: disjoint, fails: true},
		{first: "a/hangar.yaml", second: "b/hangar.yaml", text: reduced, fails: true},
		{first: "a/hangar.yaml", second: "b/hangar.yaml", text: replaced, fails: true},
		{first: "a/hangar.yaml", second: "b/hangar.yaml", text: disjoint},
		{first: "deleted.yaml", second: "renamed.yaml", text: reduced, fails: true},
		{first: "deleted.yaml", second: "renamed.yaml", text: replaced, fails: true},
		{first: "loki.yaml", second: "nextcloud.yaml", text: disjoint},
		{first: "loki.yaml", second: "stdin", text: replaced},
		{first: existing("app1.yaml"), second: existing("app2.yaml"), text: disjoint},
		{first: existing("loki.yaml"), second: existing("nextcloud.yaml"), text: reduced},
		{first: existing("run-17.yaml"), second: existing("run-18.yaml"), text: reduced, fails: true},
	} {
		s.path = c.first
		s.apply("keys: {app: {}, old: {}}"+shared, prune)
		before := s.records()
		s.path = c.second
		_, err := s.try(c.text, prune)

		revoked := !strings.Contains(s.export(), "old:")
		if revoked != c.revoked || (err != nil) != c.fails {
			t.Errorf("revoked: %t, error: %v, want %+v", revoked, err, c)
		}
		if err != nil && (s.records() != before || !strings.Contains(err.Error(), "key old (from")) {
			t.Errorf("%+v: got %v, want an unchanged store and an error that names the key", c, err)
		}

		s.apply("name: reset\nkeys: {app: {}, old: {}, new: {}}"+shared, plain)
		s.apply("name: reset\nkeys: {}", prune)
	}
}

func TestStartAppliesAnAmbiguousFileWithoutPruning(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.path = "stdin"
	s.apply("keys: {old: {}}", prune)

	result := require.Value(s.try("keys: {new: {}}", apply.Options{Prune: true, SkipMissing: true}))(t)
	if len(result.Failures) != 1 || len(result.Changes) != 1 || result.Changes[0].Action != apply.Add {
		t.Errorf("got %+v, want one failure and the new key", result)
	}
}

func TestKnownPipelinesPruneOnlyTheirOwnEntries(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.path = "stdin"
	s.apply("keys: {aaa: {}}\nbuckets: {aaa: {maxObjects: 1}}", plain)
	s.apply("keys: {bbb: {}}\nbuckets: {bbb: {maxObjects: 1}}", plain)

	out := s.apply("keys: {aaa: {}}\nbuckets: {aaa: {}}", prune)
	if !strings.HasPrefix(out, "- bucket aaa: maxObjects") || strings.Contains(out, "\n- ") {
		t.Errorf("got %q, want only the quota of aaa removed", out)
	}
}

func TestOnlyUnnamedFileInheritsEntriesOfRelease10(t *testing.T) {
	t.Parallel()
	s := start(t)
	expect := func(want string) {
		t.Helper()
		if out := s.apply("keys: {loki: {}}", prune); !strings.HasPrefix(out, want) {
			t.Fatalf("got %q, want the prefix %q", out, want)
		}
	}

	s.apply("name: default\nkeys: {loki: {}, removed: {}}", plain)
	expect("- key removed\nThis file has no name")

	s.apply("name: default\nkeys: {immich: {}, nextcloud: {}}", plain)
	s.path = "immich.yaml"
	s.apply("keys: {immich: {}}", plain)
	s.path = "f.yaml"
	expect("key nextcloud is kept")
}

func TestPruneKeepsHandMadeRestrictions(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.apply(`name: by-hand
keys:
  app:
    secret: {env: SECRET_APP}
    expires: 2099-01-01T00:00:00Z
    policy:
      Version: "2012-10-17"
      Statement:
        - {Effect: Allow, Action: "s3:ListBucket", Resource: "*"}
        - {Effect: Deny, Action: "s3:PutObject", Resource: "arn:aws:s3:::records/closed"}
buckets:
  records:
    maxObjects: 7
    lifecycle: [{expireAfterDays: 30}]
    policy:
      Version: "2012-10-17"
      Statement:
        - {Effect: Allow, Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::records/*"}
        - {Effect: Deny, Principal: "*", Action: "s3:DeleteObject", Resource: "arn:aws:s3:::records/*"}`, plain)
	parts := []string{"key", "bucket", "expires", "policy", "maxObjects", "lifecycle"}
	s.post("MarkApplied", nil, adminv2.AppliedChange{AccessKeyID: "app", File: "by-hand", Remove: parts})
	s.post("MarkApplied", nil, adminv2.AppliedChange{BucketID: s.bucketID("records"), File: "by-hand", Remove: parts})

	s.expect(s.export(), plain)
	out := s.apply(appKey+"buckets: {records: {permissions: {app: [write]}}}", prune)
	for _, want := range []string{"expires is kept", "maxObjects is kept", "keeps its Deny", "- bucket records: lifecycle"} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
	s.expectS3(200, "app", firstSecret, http.MethodPut, "records/open")
	s.expectS3(403, "app", firstSecret, http.MethodPut, "records/closed")
	s.expectS3(403, "app", firstSecret, http.MethodDelete, "records/open")
	s.expectS3(403, "app", firstSecret, http.MethodGet, "records/open")
	s.expectS3(403, "app", firstSecret, http.MethodGet, "records")
}

func TestExportAppliesAfterAKeyWasDeleted(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.createByHand("human")
	s.post("DeleteKey", url.Values{"id": {"human"}}, nil)
	s.expect(s.export(), prune, "bucket payroll: the policy names the deleted key human")
}

func TestStartSkipsReferencesToDeletedKeysAndBuckets(t *testing.T) {
	t.Parallel()
	s := start(t, applyFileEnv(t, `buckets:
  photos:
    permissions: {app: [write], phone: [read]}
    localAliases: {phone: [camera]}
    logging: {bucket: gone, key: phone}`))
	s.expectS3(200, "app", firstSecret, http.MethodPut, "photos/cat")
}

func TestUnnamedFilesPruneOnlyTheirOwnKeys(t *testing.T) {
	t.Parallel()
	s := start(t)
	for _, run := range [][2]string{
		{"a/hangar.yaml", "aaa"}, {"b/hangar.yaml", "bbb"}, {"a/loki.yaml", "ccc"},
		{"stdin", "ddd"}, {"stdin", "eee"}, {"tmp.Ab3dEf9hIj", "fff"},
	} {
		s.path = run[0]
		result, err := s.try("keys: {"+run[1]+": {}}\nbuckets: {"+run[1]+": {maxObjects: 1}}", prune)
		if err != nil || len(result.Failures) > 0 || len(result.Changes) < 2 || slices.ContainsFunc(result.Changes, func(c apply.Change) bool { return c.Action != apply.Add }) {
			t.Fatalf("%v: got %+v, %v, want only a new key and a new bucket", run, result, err)
		}
	}

	for path, name := range map[string]string{"stdin": "ddd", "moved/hangar.yaml": "bbb"} {
		s.path = path
		out := s.apply("keys: {"+name+": {}}\nbuckets: {"+name+": {}}", prune)
		if !strings.HasPrefix(out, "- bucket "+name+": maxObjects") || strings.Contains(out, "\n- ") || !strings.Contains(out, "key eee is kept") {
			t.Errorf("%s: got %q, want only the quota of %s removed, and a notice of key eee", path, out, name)
		}
	}
}
