package admin_test

import (
	"slices"
	"testing"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// TestRootUser: the configured root user has all permissions, and former root users lose them.
func TestRootUser(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	own := func(o admin.Owner) {
		t.Helper()
		k, err := s.svc.Own(s.ctx(), o)
		if err != nil {
			t.Fatal(err)
		}
		if k.ID != o.ID || k.Secret != o.Secret || !k.AllowCreateBucket {
			t.Errorf("got %+v, want the same id and secret, allowed to create buckets", k)
		}

		v := s.mirrors[0].View()
		for _, b := range v.Buckets() {
			if b.Keys[o.ID] != catalog.AllPermissions {
				t.Errorf("%s may not do everything with bucket %s: %+v", o.ID, b.ID, b.Keys)
			}
		}

		for _, id := range o.Former {
			if id != o.ID && v.Key(id) != nil {
				t.Errorf("%s is the owner still", id)
			}
		}
	}

	own(admin.Owner{ID: "bob", Secret: "password", Buckets: []string{"photos", "first"}})
	photos := s.mirrors[0].View().Alias("photos")
	s.want(200, "POST", "/v2/DeleteBucket?id="+photos.ID.String(), nil)
	own(admin.Owner{ID: "bob", Secret: "another-password", Former: []string{"bob"}, Buckets: []string{"photos"}})
	if s.mirrors[0].View().Alias("photos") != nil {
		t.Error("a bucket that was deleted is back")
	}

	own(admin.Owner{ID: "eve", Secret: "password", Former: []string{"bob", "nobody"}})
	own(admin.Owner{ID: "bob", Secret: "password", Former: []string{"bob", "eve"}}) // recreates the deleted key
	if a := s.want(400, "POST", "/v2/ImportKey", m{"accessKeyId": "tim", "secretAccessKey": "a-secret-long-enough"}); !slices.Contains([]any{"InvalidRequest"}, a.json["code"]) {
		t.Errorf("short ids are for owners alone: %s", a.body)
	}
}
