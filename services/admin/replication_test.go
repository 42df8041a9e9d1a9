package admin_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// otherStore returns the URL of a store that has no versions, and refuses every write.
func otherStore(t *testing.T) string {
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(map[string]int{http.MethodGet: http.StatusNotImplemented, http.MethodPut: http.StatusBadRequest}[r.Method])
	}))
	t.Cleanup(store.Close)
	return store.URL
}

// giveTarget sets up the replication target with the ARN arn:aws:s3:::copy.
func giveTarget(t *testing.T, do doing, bucket string) {
	do(200, "SetReplicationTarget", "?bucketId="+bucket, m{"url": otherStore(t) + "/copy", "accessKeyId": "id", "secretAccessKey": "secret"})
}

func walkReplication(t *testing.T, do doing) {
	store := otherStore(t)
	const secret = "secret-of-the-other-store"
	of := "?bucketId=" + do(200, "CreateBucket", "", m{"globalAlias": "replicated"}).json["id"].(string)
	target := func(bucket string, more m) m {
		more["url"], more["accessKeyId"], more["secretAccessKey"] = store+"/"+bucket, "id", secret
		return more
	}
	set := do(200, "SetReplicationTarget", of, target("copy", m{"name": "parents"}))
	do(409, "CompareReplicationTarget", of, m{"name": "parents"})
	do(200, "SetReplicationTarget", of, m{"name": "parents", "rule": m{"prefix": "a/"}, "limit": m{"send": m{"bitsPerSecond": 1_000_000}}})
	do(200, "CompareReplicationTarget", of, m{"name": "parents"})

	for _, wrong := range []m{
		{}, {"url": store + "/other"}, target("other", m{"name": "parents"}), target("copy", m{"name": "second"}), target("a/b", m{}),
		target("other", m{"name": "a b"}), target("other", m{"authority": "no certificate"}), target("other", m{"region": "a\nb"}),
		{"name": "parents", "limit": m{"send": m{"bitsPerSecond": 0}}}, {"name": "parents", "rule": m{"storageClass": "a\nb"}},
	} {
		do(400, "SetReplicationTarget", of, wrong)
	}

	for i := range 10 {
		do(map[bool]int{true: 200, false: 400}[i < 9], "SetReplicationTarget", of, target(fmt.Sprint("copy", i), m{}))
	}
	status := do(200, "GetReplicationStatus", of, nil)
	if all := status.json["targets"].([]any); len(all) != 10 || all[0].(m)["state"] != "copying" || all[1].(m)["state"] != "off" {
		t.Errorf("got %s, want 10 targets, the first copying and the second off", status.body)
	}

	for _, a := range []answer{set, status, do(200, "ListReplicationTargets", "", nil), do(200, "GetBucketInfo", "?globalAlias=replicated", nil)} {
		if strings.Contains(string(a.body), secret) {
			t.Errorf("the secret is in %s", a.body)
		}
	}

	do(200, "RemoveReplicationTarget", of, m{"name": "parents"})
	do(404, "RemoveReplicationTarget", of, m{"name": "parents"})
	do(200, "DeleteBucket", strings.Replace(of, "bucketId", "id", 1), nil)
}
