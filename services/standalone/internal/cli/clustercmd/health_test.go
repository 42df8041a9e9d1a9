package clustercmd

import (
	"slices"
	"testing"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func TestAdviceOfEachRelease(t *testing.T) {
	problems := []adminv2.Problem{{Message: "first\nsecond"}}
	warnings := []string{"first", "second", "advice"}
	for release, c := range map[string]struct {
		health adminv2.ClusterHealth
		want   []string
	}{
		"1.0":     {adminv2.ClusterHealth{Warnings: warnings}, nil},
		"1.2":     {adminv2.ClusterHealth{Warnings: warnings, Problems: problems}, []string{"advice"}},
		"current": {adminv2.ClusterHealth{Warnings: warnings, Problems: problems, Advice: []string{"first"}}, []string{"first"}},
	} {
		if got := adviceOf(c.health); !slices.Equal(got, c.want) {
			t.Errorf("%s: got the advice %q, want %q", release, got, c.want)
		}
	}
}
