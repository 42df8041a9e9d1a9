package admin_test

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
)

// TestAttachedPoliciesDuringAnUpgrade checks that while an older process runs, user records are
// stored in a form that the older process can read. After the upgrade, the users' policies have
// MinIO's semantics.
func TestAttachedPoliciesDuringAnUpgrade(t *testing.T) {
	onFakeClock(t, testAttachedPoliciesDuringAnUpgrade)
}

func testAttachedPoliciesDuringAnUpgrade(t *testing.T, plain *site) {
	s := plain.withOwner()
	s.setBack()
	old := object.NewNodeID()
	leave := s.announce("gateway", old, feature.MinIO-1)
	for _, r := range s.mirrors[0].View().Layout.Roles {
		s.announce(r.Service, r.Node, feature.Newest)
	}
	awaitLevel := func(l feature.Level, also func() bool) {
		t.Helper()
		for v := s.mirrors[0].View(); v.Cluster.Level < l || !also(); v = s.mirrors[0].View() {
			if err := s.mirrors[0].WaitRevision(s.ctx(), v.Revision+1); err != nil {
				t.Fatalf("level %d: %v", v.Cluster.Level, err)
			}
		}
	}
	awaitLevel(feature.MinIO-1, func() bool { return true })

	s.manage("root", "PUT add-user", "accessKey=amy@example.org", `{"secretKey":"a-secret"}`, 501, "feature level 17")
	s.manage("root", "PUT add-canned-policy", "name=admins", `{"Statement":[{"Effect":"Allow","Action":["admin:*"]}]}`, 501, "feature level 17")
	s.manage("root", "PUT add-canned-policy", "name=reading", strings.Replace(reading, "photos", "photos/*", 1), 200, "")
	s.manage("root", "PUT add-user", "accessKey=amy", `{"secretKey":"a-secret","policy":"reading"}`, 200, "")
	s.manage("root", "PUT add-user", "accessKey=bob", `{"secretKey":"a-secret","policy":"consoleAdmin"}`, 200, "")
	s.manage("bob", "GET list-users", "", "", 200, `"amy"`)
	for _, k := range s.mirrors[0].View().Keys() {
		if k.ReadableFrom() >= feature.MinIO {
			t.Errorf("the old gateway cannot read the key %s", k.ID)
		}
	}

	leave()
	s.announce("gateway", old, feature.Newest)
	awaitLevel(feature.MinIO, func() bool { return s.may("amy", "photos", "s3:ListBucket") })
}
