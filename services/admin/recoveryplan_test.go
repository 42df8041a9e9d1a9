package admin_test

import (
	"context"
	"encoding/base64"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/causal"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

// formerItem is the database of a former node, in which every row is the same K2V item.
type formerItem struct{ salvage.Rows }

func (formerItem) Get(metaapi.RowKey) (salvage.Row, error) {
	return salvage.Row{Value: record.EncodeItem(causal.Set{}.Insert(1, nil, 1, causal.Value{Data: []byte("value")}))}, nil
}

func (formerItem) Close() error { return nil }

// storageNode starts a node that offers the former data below a directory.
func (s *site) storageNode(service, root string) object.NodeID {
	conn, mirror := s.join(service, nil)
	instance := &telemetry.Instance{Logger: quiet, Health: telemetry.NewHealth()}
	serving := make(chan struct{})
	s.run(func(ctx context.Context) error {
		return lifecycle.Run(ctx, func(g *lifecycle.Group) error {
			defer close(serving)
			return salvage.Serve(g, conn, instance, salvage.Options{
				Service: service, Node: conn.Node(), View: mirror.View, Roots: []string{root},
				OpenRows: func(string) (salvage.Rows, error) { return formerItem{}, nil },
			})
		})
	})
	<-serving
	return conn.Node()
}

// walkRecovery checks the recovery's answers against the contract, in a cluster with a dead block node.
func walkRecovery(t *testing.T, c *contract) {
	s := start(t)
	do := func(status int, name string, in m) answer {
		t.Helper()
		o := c.operations[name]
		a := s.want(status, o.method, o.path, in)
		c.check(o, a)
		return a
	}

	root := t.TempDir()
	roles := []catalog.Role{{Node: object.NewNodeID(), Service: "blocks", Zone: "z", CapacityBytes: 1 << 30}}
	for range 3 {
		for _, service := range []string{"meta", "blocks"} {
			roles = append(roles, catalog.Role{Node: s.storageNode(service, root), Service: service, Zone: "z", CapacityBytes: 1 << 30})
		}
	}
	require.Value(s.svc.Bootstrap(s.ctx(), admin.BootstrapInput{Region: "hangar", ReplicationFactor: 3, Roles: roles}))(t)

	do(200, "MergeControlState", m{})
	do(200, "MergeRecoverySources", m{})
	plan := do(200, "PlanRecovery", m{})
	if plan.json["step"] != adminv2.StepRebuild {
		t.Fatalf("got the plan %s, want a rebuild", plan.body)
	}
	do(200, "ApplyRecovery", m{"id": plan.json["id"]})

	require.NoError(t, os.MkdirAll(filepath.Join(root, "before-1", "rows"), 0o700))
	item := base64.RawURLEncoding.EncodeToString([]byte(`{"key":{"table":5}}`))
	if got, want := do(200, "ReadFormerContent", m{"content": item}).json["data"], base64.StdEncoding.EncodeToString([]byte(`["dmFsdWU="]`)); got != want {
		t.Errorf("former K2V item: got %v, want %s", got, want)
	}
	do(400, "ReadFormerContent", m{"content": "malformed"})
}
