package control

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
)

// TestUnknownFieldsStay checks that updating a record written by a later version preserves its
// unknown fields.
func TestUnknownFieldsStay(t *testing.T) {
	type part struct {
		Name string `json:"name"`
		On   bool   `json:"on,omitempty"`
	}
	type record struct {
		Part  *part           `json:"part,omitempty"`
		Parts []part          `json:"parts,omitempty"`
		Named map[string]part `json:"named,omitempty"`
		Count int             `json:"count"`
	}

	const stored = `{"count":1,"more":[1,2],"part":{"name":"a","size":3,"on":false},` +
		`"parts":[{"name":"x","size":1},{"name":"y","size":2}],"named":{"k":{"name":"n","size":4},"l":{"name":"m","size":5}}}`
	for _, c := range []struct {
		what   string
		change func(*record)
		want   string
	}{
		{"nothing", func(*record) {}, stored},
		{"a field", func(r *record) { r.Count = 2 }, strings.Replace(stored, `"count":1`, `"count":2`, 1)},
		{"a field within", func(r *record) { r.Part.On = true }, strings.Replace(stored, `"on":false`, `"on":true`, 1)},
		{"what is removed goes whole", func(r *record) { r.Part = nil; delete(r.Named, "k") },
			`{"count":1,"more":[1,2],"parts":[{"name":"x","size":1},{"name":"y","size":2}],"named":{"l":{"name":"m","size":5}}}`},
		{"a new element of a list", func(r *record) { r.Parts = []part{{Name: "z"}, r.Parts[1]}; r.Part, r.Named = nil, nil },
			`{"count":1,"more":[1,2],"parts":[{"name":"z"},{"name":"y","size":2}]}`},
	} {
		v, err := decodeRecord[record]([]byte(`{"format":1,"data":` + stored + `}`))
		if err != nil {
			t.Fatal(err)
		}

		c.change(v)
		b, err := rewriteRecord([]byte(`{"format":2,"data":`+stored+`}`), v)
		if err != nil {
			t.Fatal(err)
		}

		var got struct {
			Format feature.Level
			Data   any
		}
		var want any
		if err := json.Unmarshal(b, &got); err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal([]byte(c.want), &want); err != nil {
			t.Fatal(err)
		}

		if d := cmp.Diff(want, got.Data); d != "" || got.Format != feature.Oldest {
			t.Errorf("%s (format %d, -want +got):\n%s", c.what, got.Format, d)
		}
	}
}

// TestEveryChangeKeepsUnknownFields checks every Store operation that rewrites a record.
func TestEveryChangeKeepsUnknownFields(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	k, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "k"})
	if err != nil {
		t.Fatal(err)
	}

	bkt, _, err := s.CreateBucket(ctx(t), NewBucket{Name: "photos"})
	if err != nil {
		t.Fatal(err)
	}

	_, token, _, err := s.CreateToken(ctx(t), catalog.Token{Name: "t"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.ApplyLayout(ctx(t), catalog.Layout{Version: 1}, 0, 0); err != nil {
		t.Fatal(err)
	}

	keys := []string{keyOfKey(k.ID), keyOfBucket(bkt.ID), keyOfToken(token.ID), keyLayout}
	for _, key := range keys {
		e := require.Value(s.read(ctx(t), key))(t)
		e.value = []byte(strings.Replace(string(e.value), `"data":{`, `"data":{"later":{"a":[1]},`, 1))
		require.Value(s.write(ctx(t), key, e, e.rev))(t)
	}

	require.Value(s.Allow(ctx(t), bkt.ID, k.ID, catalog.AllPermissions))(t)
	require.Value(s.Deny(ctx(t), bkt.ID, k.ID, catalog.Permission{Owner: true}))(t)
	require.Value(s.AddLocalAlias(ctx(t), bkt.ID, k.ID, "mine"))(t)
	if _, _, err := s.UpdateToken(ctx(t), token.ID, func(t *catalog.Token) error { t.Name = "u"; return nil }); err != nil {
		t.Fatal(err)
	}

	l, rev, err := s.Layout(ctx(t))
	if err != nil {
		t.Fatal(err)
	}

	l.Version = 2
	l.Roles = []catalog.Role{{Node: object.NewNodeID(), Service: catalog.ServiceMeta, Zone: "z"}}
	require.Value(s.ApplyLayout(ctx(t), *l, rev, 0))(t)
	if _, err := s.DeleteKey(ctx(t), b.sync(s, m), k.ID); err != nil {
		t.Fatal(err)
	}

	for _, key := range keys[1:] {
		if e := require.Value(s.read(ctx(t), key))(t); !strings.Contains(string(e.value), `"later":{"a":[1]}`) {
			t.Errorf("%s: %s", key, e.value)
		}
	}
}
