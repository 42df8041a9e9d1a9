package apply_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

func TestReplication(t *testing.T) {
	t.Parallel()
	near, far := start(t), start(t)
	const farFile = appKey + "buckets: {copy: {permissions: {app: [read, write]}}}"
	file := func(rules string) string {
		return appKey + fmt.Sprintf(`buckets:
  photos:
    permissions: {app: [write]}
    replication:
      far: {url: %s/copy, accessKeyId: app, secret: {env: SECRET_PHOTOS_FAR}, acceptPlaintext: true, limit: 50Mbit, hours: [01-06=off], rules: %s}`, far.access.S3Endpoint, rules)
	}
	first := file("[{prefix: a/}, {prefix: b/, disabled: true}]")
	near.env["SECRET_PHOTOS_FAR"] = firstSecret
	if result, err := near.try(first, plain); err != nil || !result.TargetsFailed || len(result.Changes) != 3 {
		t.Fatalf("the target does not exist yet, and the rest should be applied: %+v, %v", result, err)
	}
	far.apply(farFile, plain)
	near.apply(first, plain)
	near.expect(first, plain)
	near.expect(near.export(), prune)
	near.expectS3(200, "app", firstSecret, http.MethodPut, "photos/a/cat")
	require.Until(t, "the copy", func() bool {
		status, _ := far.s3("app", firstSecret, http.MethodHead, "copy/a/cat")
		return status == 200
	}, require.Within(2*time.Minute))

	far.env["SECRET_APP"], near.env["SECRET_PHOTOS_FAR"] = secondSecret, secondSecret
	far.apply(farFile, plain)
	near.expect(file("[]"), plain, "~ bucket photos: replication far secret",
		"- bucket photos: replication far rules: [{id: far, prefix: a/}, {id: far-2, disabled: true, prefix: b/}]")
	if exported := near.export(); !strings.Contains(exported, "rules: []") {
		t.Errorf("a target without rules is exported as one that copies everything:\n%s", exported)
	}
	near.expect(appKey+"buckets: {photos: {permissions: {app: [write]}}}", prune, "- bucket photos: replication far: "+far.access.S3Endpoint+"/copy")
}
