package admin_test

import "testing"

func walkAccess(t *testing.T, do doing) {
	id := do(200, "CreateBucket", "?access=true", m{"globalAlias": "analyzed"}).json["id"].(string)
	key := do(200, "CreateKey", "?access=true", m{"folder": m{"bucketId": id, "prefix": "in/", "read": true}}).json["accessKeyId"].(string)
	for action, want := range map[string]bool{"read": true, "list": true, "write": false} {
		if a := do(200, "CheckAccess", "", m{"accessKeyId": key, "action": action, "bucket": "analyzed", "object": "in/a"}); a.json["allowed"] != want {
			t.Errorf("%s: %s", action, a.body)
		}
	}

	do(400, "CheckAccess", "", m{"action": "fly", "bucket": "analyzed"})
	do(200, "ListBucketAccess", "?bucket=analyzed", nil)
	do(404, "ListBucketAccess", "?bucket=missing", nil)
	do(200, "ListDenials", "", nil)
	do(200, "ListRequests", "?kind=deleted&bucket=analyzed", nil)
	do(400, "ListRequests", "?kind=odd", nil)
	do(200, "WatchRequests", "", nil)
	do(200, "GetKeyInfo", "?access=true&id="+key, nil)

	for _, query := range []string{"", "?folderPolicy=true"} {
		a := do(200, "DenyBucketKey", query, m{"bucketId": id, "accessKeyId": key, "permissions": m{"read": true}})
		if remains := a.json["remainingAccess"] != nil; remains != (query == "") {
			t.Errorf("DenyBucketKey%s: %s", query, a.body)
		}
	}
}
