package admin_test

import "testing"

// TestAdminAPIVersion1 covers the part of Admin API v1 that Garage 2 still serves, with the methods
// and parameters of v1.
func TestAdminAPIVersion1(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	key := s.want(200, "POST", "/v1/key", m{"name": "old"}).json["accessKeyId"].(string)
	id := s.want(200, "POST", "/v1/bucket", m{"globalAlias": "photos"}).json["id"].(string)
	s.want(200, "POST", "/v1/bucket/allow", m{"bucketId": id, "accessKeyId": key, "permissions": m{"read": true}})
	s.want(200, "PUT", "/v1/bucket/alias/global?alias=pictures&id="+id, nil)
	s.want(200, "PUT", "/v1/bucket/alias/local?alias=mine&id="+id+"&accessKeyId="+key, nil)
	b := s.want(200, "GET", "/v1/bucket?globalAlias=pictures", nil).json
	if b["id"] != id || len(b["globalAliases"].([]any)) != 2 {
		t.Errorf("got %v, want the same bucket with 2 global aliases", b)
	}

	if k := s.want(200, "GET", "/v1/key?search=old", nil).json; len(k["buckets"].([]any)[0].(m)["localAliases"].([]any)) != 1 {
		t.Errorf("got %v, want one local alias", k)
	}
	s.want(200, "DELETE", "/v1/bucket/alias/global?alias=photos&id="+id, nil)
	s.want(200, "PUT", "/v1/bucket?id="+id, m{"quotas": m{"maxObjects": 5}})
	s.want(200, "GET", "/v1/bucket?list", nil)
	s.want(200, "GET", "/v1/health", nil)
	s.want(400, "PUT", "/v1/bucket/alias/global?id="+id, nil)
	s.want(400, "DELETE", "/v1/key?id="+key, nil) // only v2 can delete a key
	s.token = "wrong"
	s.want(403, "GET", "/v1/key?list", nil)
}
