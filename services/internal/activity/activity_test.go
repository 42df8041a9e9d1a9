package activity

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

func TestKeyUseMergesGateways(t *testing.T) {
	rows, start := metatest.NewRows(), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	k := &catalog.Key{ID: "app", Created: start, Rotations: 1}
	var first, second KeyTracker
	first.Record("app", k.Generation(), start.Add(3*time.Hour))
	second.Record("app", k.Generation(), start.Add(time.Hour))
	second.Record("app", k.Generation()-1, start.Add(2*time.Hour))
	second.Record("deleted", 1, start)

	for _, gateway := range []*KeyTracker{&first, &second} {
		err := gateway.Flush(t.Context(), rows, func(id string) *catalog.Key { return map[string]*catalog.Key{"app": k}[id] }, start.AddDate(0, 1, 0))
		if err != nil || len(gateway.unstored()) > 0 {
			t.Fatalf("%v remains: %v", gateway.unstored(), err)
		}
	}

	use := KeyUse{}
	if err := use.Load(t.Context(), rows); err != nil || len(use) != 1 {
		t.Fatalf("loaded %v: %v", use, err)
	}
	if key, old := use.Of(k); key == nil || old == nil || key.Sub(start) != 3*time.Hour || old.Sub(start) != 2*time.Hour {
		t.Errorf("the key was used at %v, and its old secret at %v", key, old)
	}
	if key, _ := use.Of(&catalog.Key{ID: "app", Created: start.AddDate(0, 0, 1)}); key != nil {
		t.Errorf("a new key with the same id was used at %v", key)
	}
}
