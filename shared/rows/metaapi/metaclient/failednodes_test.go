package metaclient_test

import (
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/failednodes"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
)

func TestErrorsNameFailedNodes(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, ctx := newCluster(t, 3, 3), t.Context()
		var want []string
		for _, n := range c.nodes[1:] {
			c.net.Cut(n, true)
			want = append(want, n.String())
		}

		slices.Sort(want)
		for zones, client := range map[string]*metaclient.Client{"one zone": c.client, "three zones": zonedClient(c)} {
			errs := map[string]error{"batch": client.GetMany(ctx, []metaapi.RowKey{key("k"), key("l")})[1].Err}
			_, errs["get"] = client.Get(ctx, key("k"))
			_, errs["put"] = client.Put(ctx, key("k"), val("x"))
			_, errs["scan"] = client.Scan(ctx, metaapi.Range{Table: metaapi.Objects, Bucket: bucket, Limit: 1})
			for op, err := range errs {
				if got := failednodes.Of(err); !slices.Equal(got, want) {
					t.Errorf("%s, %s: %v names %v, want %v", zones, op, err, got, want)
				}
			}
		}
	})
}

func TestBatchErrorsNameNodesThatFailBetweenRounds(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, 3, 3)
		cut := func(metaapi.Row) (*metaapi.Value, error) {
			c.net.Cut(c.nodes[1], true)
			c.net.Cut(c.nodes[2], true)
			return val("x"), nil
		}

		want := []string{c.nodes[1].String(), c.nodes[2].String()}
		slices.Sort(want)
		for _, changed := range c.client.UpdateMany(t.Context(), []metaapi.Change{{Key: key("k"), Decide: cut}, {Key: key("l"), Decide: cut}}) {
			if got := failednodes.Of(changed.Err); !slices.Equal(got, want) {
				t.Errorf("%v names %v, want %v", changed.Err, got, want)
			}
		}
	})
}
