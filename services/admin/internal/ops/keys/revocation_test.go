package keys

import (
	"context"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/opstest"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/policy"
)

// countingFleet counts the surveys.
type countingFleet struct {
	ops.Fleet
	surveys int
}

func (f *countingFleet) Confirm(ctx context.Context, silence time.Duration) (fleet.Confirmed, error) {
	f.surveys++
	return f.Fleet.Confirm(ctx, silence)
}

func TestOnlyRevocationsWaitForASurvey(t *testing.T) {
	ctx := t.Context()
	cluster, _ := opstest.New(t)
	counter := &countingFleet{Fleet: cluster.Fleet}
	cluster.Fleet = counter
	o := Ops{cluster}
	_, _, err := o.Store.CreateCluster(ctx, catalog.Cluster{ID: "test", Region: "test", ReplicationFactor: 1, PartitionBits: 8, Level: feature.Newest})
	require.NoError(t, err)

	expect := func(name string, surveys int, err error) {
		t.Helper()
		require.NoError(t, err)
		if counter.surveys != surveys {
			t.Errorf("%s: got %d surveys, want %d", name, counter.surveys, surveys)
		}
		counter.surveys = 0
	}
	withEffect := func(effect string) **policy.Document {
		return new(require.Value(policy.ForKey([]byte(`{"Statement":[{"Effect":"` + effect + `","Action":"s3:*","Resource":"*"}]}`)))(t))
	}

	k, _, err := o.CreateKey(ctx, KeyChange{})
	expect("new key", 0, err)
	for _, step := range []struct {
		name    string
		change  KeyChange
		surveys int
	}{
		{"setup", KeyChange{Name: new("app"), AllowCreateBucket: new(true), Expiration: new(time.Now().Add(time.Hour))}, 0},
		{"first policy, which allows", KeyChange{Policy: withEffect("Allow")}, 0},
		{"policy removed", KeyChange{Policy: new(*policy.Document)}, 1},
		{"first policy, which denies", KeyChange{Policy: withEffect("Deny")}, 1},
		{"no new buckets", KeyChange{AllowCreateBucket: new(false)}, 1},
		{"expired", KeyChange{Expiration: new(time.Now())}, 1},
		{"disabled", KeyChange{Disabled: new(true)}, 1},
	} {
		_, err := o.UpdateKey(ctx, k.ID, step.change)
		expect(step.name, step.surveys, err)
	}
	_, _, err = o.RenewKey(ctx, k.ID, 0)
	expect("rotated key", 1, err)
	_, err = o.DeleteKey(ctx, k.ID)
	expect("deleted key", 1, err)

	_, token, _, err := o.CreateToken(ctx, nil, adminv2.TokenChange{})
	expect("new token", 0, err)
	_, _, err = o.UpdateToken(ctx, nil, token.ID, adminv2.TokenChange{Scope: &[]string{"Metrics"}})
	expect("narrowed token", 1, err)
	_, err = o.DeleteToken(ctx, token.ID)
	expect("deleted token", 1, err)
}
