package admin_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/process"
)

// TestFeatureLevel checks that the feature level of a cluster created by an earlier version of
// Hangar rises when the last process is upgraded. Until the level rises, the status lists the
// outdated processes.
func TestFeatureLevel(t *testing.T) { onFakeClock(t, testFeatureLevel) }

func testFeatureLevel(t *testing.T, s *site) {
	s.boot()
	s.setBack()
	for _, r := range s.mirrors[0].View().Layout.Roles {
		if r.Service == "meta" {
			s.announce(r.Service, r.Node, feature.Newest)
		}
	}

	old := object.NewNodeID()
	leave := s.announce("gateway", old, 0) // released versions announce no level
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

	outdated("1", "gateway node "+old.String(), "is down")
	for _, r := range s.mirrors[0].View().Layout.Roles {
		if r.Service == "blocks" {
			s.announce(r.Service, r.Node, feature.Newest)
		}
	}

	outdated("1", "gateway node "+old.String())
	leave()
	s.announce("gateway", old, feature.Newest)
	outdated(fmt.Sprint(int(feature.Newest)))
}

// TestFeatureLevelIsHeld checks that the limit of one process holds the whole cluster back.
func TestFeatureLevelIsHeld(t *testing.T) { onFakeClock(t, testFeatureLevelIsHeld) }

func testFeatureLevelIsHeld(t *testing.T, s *site) {
	s.boot()
	s.setBack()
	held := process.Describe("admin", "v1", "a", object.NewNodeID())
	held.MaxLevel = feature.MinIO
	leave := s.register(held)
	for _, r := range s.mirrors[0].View().Layout.Roles {
		s.announce(r.Service, r.Node, feature.Newest)
	}

	awaitRise := func(from, want feature.Level) {
		t.Helper()
		ctx, mirror := s.ctx(), s.mirrors[0]
		for next := mirror.Updated(); mirror.View().Cluster.Level == from && ctx.Err() == nil; next = mirror.Updated() {
			select {
			case <-next:
			case <-ctx.Done():
			}
		}
		if got := mirror.View().Cluster.Level; got != want {
			t.Fatalf("the feature level is %d, want %d", got, want)
		}
	}

	awaitRise(feature.Released, feature.MinIO)
	if got := s.want(200, "GET", "/v2/GetClusterStatus", nil).json["maxFeatureLevel"]; got != float64(feature.MinIO) {
		t.Errorf("the status shows the limit %v", got)
	}
	leave()
	awaitRise(feature.MinIO, feature.Newest)
}

func TestKeyPolicyWorksRightAfterAnUpgrade(t *testing.T) {
	onFakeClock(t, func(t *testing.T, s *site) {
		s.boot()
		s.setBack()
		key := map[string]any{"policy": json.RawMessage(`{"Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"*"}]}`)}
		if got := fmt.Sprint(s.want(501, "POST", "/v2/CreateKey", key).json); !strings.Contains(got, "which is down") {
			t.Errorf("got %s, want the nodes that hold the level back", got)
		}

		for _, r := range s.mirrors[0].View().Layout.Roles {
			s.announce(r.Service, r.Node, feature.Newest)
		}
		s.want(200, "POST", "/v2/CreateKey", key)
	})
}

// setBack resets the cluster to the first feature level.
func (s *site) setBack() {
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

	old := strings.Replace(string(e.Value()), fmt.Sprintf(`"format":%d`, feature.Newest), `"format":1`, 1)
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
