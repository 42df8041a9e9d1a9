package admin_test

import (
	"encoding/json"
	"testing"
)

// TestKeyForAFolder: the API generates the policy of an access key that is limited to one prefix,
// and reports the key's permissions. List operations return the requested ids in the requested
// order.
func TestKeyForAFolder(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	bucket := s.want(200, "POST", "/v2/CreateBucket", m{"globalAlias": "photos"}).json["id"].(string)
	folder := func(more m) m {
		f := m{"bucketId": bucket, "prefix": "in/", "read": true}
		for name, value := range more {
			f[name] = value
		}
		return m{"name": "scanner", "folder": f}
	}

	for name, body := range map[string]m{
		"no bucket": folder(m{"bucketId": "00"}), "nothing allowed": folder(m{"read": false}), "a pattern": folder(m{"prefix": "*"}),
		"the start of other folders": folder(m{"prefix": "in"}), "the same in Unicode": folder(m{"prefix": "a/cafe\u0301"}),
		"an id and a name": folder(m{"globalAlias": "photos"}), "an unknown name": folder(m{"bucketId": "", "globalAlias": "none"}),
		"a policy too": {"folder": folder(nil)["folder"], "policy": m{"Version": "2012-10-17", "Statement": []m{{"Effect": "Allow", "Action": "*", "Resource": "*"}}}},
	} {
		if status := s.call("POST", "/v2/CreateKey", body).status; status != 400 && status != 404 {
			t.Errorf("%s: %d", name, status)
		}
	}

	k := s.want(200, "POST", "/v2/CreateKey", folder(m{"bucketId": "", "globalAlias": "photos"})).json
	part := k["policyBuckets"].([]any)[0].(m)
	if within := part["within"].(m); part["prefixes"].([]any)[0] != "in/" || within["read"] != true || within["write"] != false {
		t.Errorf("got %v, want read-only access to in/", part)
	}

	other := s.want(200, "POST", "/v2/CreateKey", m{"name": "other"}).json
	ids := other["accessKeyId"].(string) + ",GKgone," + k["accessKeyId"].(string)
	var got []m
	if err := json.Unmarshal(s.want(200, "GET", "/v2/ListKeysInfo?ids="+ids, nil).body, &got); err != nil || len(got) != 2 || got[0]["name"] != "other" {
		t.Errorf("got %v, %v; want two keys, the first named other", got, err)
	}
}
