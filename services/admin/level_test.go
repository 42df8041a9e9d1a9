package admin_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/runtime/process"
)

// TestFeatureLevel checks that the feature level of a cluster created by an earlier version of
// Hangar rises when the last process is upgraded. Until the level rises, the status lists the
// outdated processes.
func TestFeatureLevel(t *testing.T) { onFakeClock(t, testFeatureLevel) }

func testFeatureLevel(t *testing.T, s *site) {
	s.boot()
	s.setLevel(feature.Oldest)
	for _, r := range s.mirrors[0].View().Layout.Roles {
		if r.Service == "meta" {
			s.announce(r.Service, r.Node, feature.Newest)
		}
	}

	old := object.NewNodeID()
	leave := s.announce("gateway", old, feature.Oldest)
	outdated := func(want ...string) {
		t.Helper()
		require.Eventually(t, fmt.Sprintf("the status has %q", want), func() error {
			st := s.want(200, "GET", "/v2/GetClusterStatus", nil).json
			got := fmt.Sprint(st["featureLevel"], st["outdated"])
			all := len(st["outdated"].([]any)) == len(want)-1
			for _, w := range want {
				all = all && strings.Contains(got, w)
			}
			return require.That(all, "got %s", got)
		})
	}

	outdated("20", "gateway node "+old.String(), "is down")
	for _, r := range s.mirrors[0].View().Layout.Roles {
		if r.Service == "blocks" {
			s.announce(r.Service, r.Node, feature.Newest)
		}
	}

	outdated("20", "gateway node "+old.String())
	leave()
	s.announce("gateway", old, feature.Newest)
	outdated(fmt.Sprint(int(feature.Newest)))
}

// TestFeatureLevelIsHeld checks that the limit of one process holds the whole cluster back.
func TestFeatureLevelIsHeld(t *testing.T) { onFakeClock(t, testFeatureLevelIsHeld) }

func testFeatureLevelIsHeld(t *testing.T, s *site) {
	s.boot()
	held := process.Describe("admin", "v1", "a", object.NewNodeID())
	held.MaxLevel = feature.Oldest
	leave := s.register(held)
	for _, r := range s.mirrors[0].View().Layout.Roles {
		s.announce(r.Service, r.Node, feature.Newest)
	}
	s.setLevel(feature.Oldest)

	time.Sleep(time.Minute) // on the fake clock
	status := s.want(200, "GET", "/v2/GetClusterStatus", nil).json
	if status["featureLevel"] != float64(feature.Oldest) || status["maxFeatureLevel"] != float64(feature.Oldest) {
		t.Errorf("the status shows the level %v and the limit %v, want 20 for both", status["featureLevel"], status["maxFeatureLevel"])
	}

	leave()
	s.awaitLevel(feature.Newest)
}

func TestLimitBelowOldestLevelIsRefused(t *testing.T) {
	for level, refused := range map[feature.Level]bool{0: false, 1: true, 19: true, 20: false, 21: false} {
		err := (&admin.Config{Token: token, MaxLevel: level}).Validate()
		if got := err != nil && strings.Contains(err.Error(), "HANGAR_MAX_FEATURE_LEVEL"); got != refused {
			t.Errorf("limit %d: got %v, want refused = %v", level, err, refused)
		}
	}
}

// TestMigrationNamesObstacles checks that an older store stays untouched while an old process or a
// limit is in the way, and that storage nodes which are down are no obstacle.
func TestMigrationNamesObstacles(t *testing.T) {
	for name, c := range map[string]struct {
		level, limit feature.Level
		advice       string
	}{
		"release 0.1":      {0, 0, "stop all of them"},
		"release 1.2":      {19, 0, "stop all of them"},
		"release 1.3 held": {20, 19, "HANGAR_MAX_FEATURE_LEVEL"},
	} {
		t.Run(name, func(t *testing.T) {
			onFakeClock(t, func(t *testing.T, s *site) {
				s.boot()
				old := process.Describe("gateway", "v1", "a", object.NewNodeID())
				old.Level = c.level
				old.MaxLevel = c.limit
				leave := s.register(old)
				s.setLevel(19)

				_, err := s.svc.Bootstrap(s.ctx(), bootInput())
				if err == nil || !strings.Contains(err.Error(), "gateway node "+old.ID.String()) || !strings.Contains(err.Error(), c.advice) {
					t.Errorf("got %v, want the node and %q", err, c.advice)
				}
				s.want(503, "POST", "/v2/CreateKey", map[string]any{"name": "too early"})
				if got := s.mirrors[0].View().Cluster.Level; got != 19 {
					t.Errorf("the level is %d after the refusal, want 19", got)
				}

				leave()
				s.awaitLevel(feature.Oldest)
				s.want(200, "POST", "/v2/CreateKey", map[string]any{"name": "in time"})
			})
		})
	}
}

// awaitLevel waits until the store is migrated and has the given level.
func (s *site) awaitLevel(want feature.Level) {
	s.t.Helper()
	require.Eventually(s.t, fmt.Sprint("feature level ", want), func() error {
		c := s.mirrors[0].View().Cluster
		return require.That(c.Level == want && !c.NeedsMigration(), "got %+v", c)
	})
}

// setLevel lowers the feature level of a new cluster.
func (s *site) setLevel(l feature.Level) {
	s.t.Helper()
	conn, mirror := s.connect(object.NewNodeID())
	js, err := jetstream.New(conn.NATS())
	if err != nil {
		s.t.Fatal(err)
	}

	kv, err := js.KeyValue(s.ctx(), "hangar_control")
	if err != nil {
		s.t.Fatal(err)
	}

	e, err := kv.Get(s.ctx(), "cluster")
	if err != nil {
		s.t.Fatal(err)
	}

	old := strings.Replace(string(e.Value()), fmt.Sprintf(`"format":%d`, feature.Newest), fmt.Sprintf(`"format":%d`, l), 1)
	rev, err := kv.Update(s.ctx(), "cluster", []byte(old), e.Revision())
	if err != nil {
		s.t.Fatal(err)
	}

	for _, m := range append(s.mirrors, mirror) {
		if err := m.WaitRevision(s.ctx(), rev); err != nil {
			s.t.Fatal(err)
		}
	}
}

// announce registers a process with a feature level.
func (s *site) announce(service string, id object.NodeID, l feature.Level) (leave func()) {
	s.t.Helper()
	n := process.Describe(service, "v1", "a", id)
	n.Level = l
	return s.register(n)
}

func (s *site) register(n nodeapi.Node) (leave func()) {
	s.t.Helper()
	conn, _ := s.connect(n.ID)
	stop, err := nodeapi.Register(conn.NATS(), n, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return func() {
		if err := stop(); err != nil {
			s.t.Error(err)
		}
	}
}

// TestMigrationGivesOldPoliciesTheSemanticsOfMinIO starts from the policy that a release below level 17
// stored for a user. In MinIO, a policy for a bucket's objects also allows listing them.
func TestMigrationGivesOldPoliciesTheSemanticsOfMinIO(t *testing.T) {
	onFakeClock(t, func(t *testing.T, plain *site) {
		s := plain.withOwner()
		text := strings.Replace(reading, "photos", "photos/*", 1)
		s.manage("root", "PUT add-canned-policy", "name=reading", text, 200, "")
		s.manage("root", "PUT add-user", "accessKey=amy", `{"secretKey":"a-secret","policy":"reading"}`, 200, "")
		_, _, err := s.store.UpdateKey(s.ctx(), "amy", func(k *catalog.Key) (err error) {
			k.Policy, err = policy.ForKey([]byte(text))
			return err
		})
		require.NoError(t, err)
		s.setLevel(16)
		if s.may("amy", "photos", "s3:ListBucket") {
			t.Fatal("the old policy already allows listing")
		}

		s.awaitLevel(feature.Oldest)
		if !s.may("amy", "photos", "s3:ListBucket") {
			t.Error("the migrated policy does not allow listing")
		}
	})
}
