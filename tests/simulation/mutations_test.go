//go:build mutations

package simulation

import (
	"fmt"
	"regexp"
	"testing"

	"hangar.example/hangar.git/tests/internal/simcluster"
)

// maxSeeds bounds the search for a violation.
const maxSeeds = 5

// TestMutations shows that the simulation can fail: it notices each rule that is switched off.
func TestMutations(t *testing.T) {
	for _, s := range scenarios {
		for _, mutation := range s.mutations {
			t.Run(mutation+" in "+s.name, func(t *testing.T) {
				t.Parallel()
				for seed := range uint64(maxSeeds) {
					if s.notices(t, mutation, seed+1) {
						return
					}
				}
				t.Errorf("none of %d seeds has caused a violation of %s", maxSeeds, s.promise)
			})
		}
	}
}

func (s scenario) notices(t *testing.T, mutation string, seed uint64) (noticed bool) {
	t.Run(fmt.Sprint(seed), func(t *testing.T) {
		options, story := s.draw(seed)
		outcome := simcluster.Try(t, options, story, "MUTATION="+mutation)
		violation := regexp.MustCompile("VIOLATION of " + s.promise + ".*").FindString(outcome.Output)
		noticed = violation != ""
		t.Log(violation)
		if outcome.Err != nil && !noticed {
			t.Errorf("the story has failed for another reason:\n%s", outcome.Output)
		}
	})
	return noticed
}
