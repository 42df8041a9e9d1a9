package httpapi

import (
	"slices"
	"testing"

	"hangar.example/hangar.git/services/admin/internal/openapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func readOf[Out any](name string) operation {
	return read(name, tagCluster, "", func(call) (out Out, _ error) { return out, nil })
}

func TestNewOperationsAreReadOnlyOnlyIfHarmless(t *testing.T) {
	type target struct{ Password *string }
	type state struct {
		Name      string
		HasSecret bool
		Children  []state
	}
	answer := func(call, nothing) (state, error) { return state{}, nil }

	got := readOnlyOperations([]operation{
		readOf[state]("Get"),
		query("Query", tagCluster, "", answer),
		write("Write", tagCluster, "", answer),
		unaudited(write("UnauditedWrite", tagCluster, "", answer)),
		readOf[openapi.Octets]("Content"),
		readOf[struct{ Rows [][]byte }]("Rows"),
		readOf[map[string][]target]("NestedPassword"),
		readOf[adminv2.NewToken]("Token"),
	})
	if want := []string{"Get", "Metrics", "Query"}; !slices.Equal(got, want) {
		t.Errorf("read-only operations: got %v, want %v", got, want)
	}
}
