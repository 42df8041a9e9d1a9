package replicator

import (
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/wire/remote"
)

// A row with a negative time cannot be decoded, and a huge serial gives all later versions invalid ids.
func TestFetchRefusesTimesThatCannotBeStored(t *testing.T) {
	j := job{session: &session{supervisor: new(supervisor), targetConfig: new(targetConfig)}}
	for name, from := range map[string]provenance{
		"no time":       {},
		"1969":          {modified: time.Unix(-1, 0)},
		"2100":          {modified: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)},
		"a huge serial": {modified: time.Now(), order: 1 << 52},
	} {
		if err := j.fetch(t.Context(), new(remote.Head), from, nil); err == nil || !strings.Contains(err.Error(), "before 1970 or after 2099") {
			t.Errorf("%s: got %v, want a refusal", name, err)
		}
	}
}
