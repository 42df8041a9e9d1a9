package ops_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/opstest"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
)

// withGateway is a fleet that also lists one gateway.
type withGateway struct {
	ops.Fleet
	gateway nodeapi.Node
}

func (f withGateway) Cached() fleet.Cached { return fleet.Cached{{Node: f.gateway, Up: true}} }

func TestRequireRaisesTheLevelOrNamesTheObstacle(t *testing.T) {
	id := object.NewNodeID()
	for name, c := range map[string]struct {
		needed, supported, limit feature.Level
		wantLevel                feature.Level
		wantRefusal              string
	}{
		"reached":       {needed: feature.Oldest, supported: feature.Oldest, wantLevel: feature.Oldest},
		"raised":        {needed: feature.Newest, supported: feature.Newest, wantLevel: feature.Newest},
		"old process":   {needed: feature.Newest, supported: feature.Oldest, wantLevel: feature.Oldest, wantRefusal: id.String()},
		"held":          {needed: feature.Newest, supported: feature.Newest, limit: feature.Oldest, wantLevel: feature.Oldest, wantRefusal: "HANGAR_MAX_FEATURE_LEVEL"},
		"unknown level": {needed: feature.Newest + 1, supported: feature.Newest, wantLevel: feature.Oldest, wantRefusal: "not implemented"},
	} {
		t.Run(name, func(t *testing.T) {
			o, conn := opstest.New(t)
			o.Fleet = withGateway{o.Fleet, nodeapi.Node{ID: id, Service: ops.ServiceGateway, Level: c.supported, MaxLevel: c.limit}}
			js := require.Value(jetstream.New(conn.NATS()))(t)
			kv := require.Value(js.KeyValue(t.Context(), control.BucketName))(t)
			record := fmt.Sprintf(`{"format":%d,"data":{"id":"one","region":"r","replicationFactor":1,"partitionBits":1}}`, feature.Oldest)
			require.Value(kv.PutString(t.Context(), "cluster", record))(t)
			require.Value(o.Store.Sync(t.Context(), o.Mirror))(t)

			err := o.Require(t.Context(), c.needed, "The feature")
			if c.wantRefusal == "" {
				require.NoError(t, err)
			} else if !fault.Is(err, fault.NotImplemented) || !strings.Contains(err.Error(), c.wantRefusal) {
				t.Errorf("got %v, want NotImplemented with %q", err, c.wantRefusal)
			}
			if got := o.View().Cluster.Level; got != c.wantLevel {
				t.Errorf("level: got %d, want %d", got, c.wantLevel)
			}
		})
	}
}
