package apply_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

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

func TestUnnamedFilesPruneOnlyTheirOwnKeys(t *testing.T) {
	t.Parallel()
	s := start(t)
	for _, run := range [][2]string{{"a/hangar.yaml", "aaa"}, {"b/hangar.yaml", "bbb"}, {"a/loki.yaml", "ccc"}, {"stdin", "ddd"}, {"stdin", "eee"}} {
		s.path = run[0]
		s.expect("keys: {"+run[1]+": {secret: {env: SECRET_APP}}}\nbuckets: {"+run[1]+": {}}", prune, "+ key "+run[1], "+ bucket "+run[1])
	}
	s.expect("buckets: {ddd: {}}", prune, "- key ddd")
	s.path = "moved/hangar.yaml"
	s.expect("buckets: {bbb: {}}", prune, "- key bbb")
}

func TestUnnamedFileInheritsOnlyDeclaredEntriesOfRelease10(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.apply("name: default\nkeys: {loki: {}, nextcloud: {}}", plain)
	if out := s.apply("keys: {loki: {}}", prune); !strings.HasPrefix(out, "key nextcloud is kept") {
		t.Fatal(out)
	}
	if out := s.apply("keys: {}", prune); !strings.HasPrefix(out, "- key loki\nkey nextcloud is kept") {
		t.Fatal(out)
	}
	s.expect("name: default\nkeys: {}", prune, "- key nextcloud")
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
