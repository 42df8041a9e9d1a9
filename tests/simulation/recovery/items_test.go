package recovery

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

func (s *story) k2v(bucket string) *k2v.Client {
	return require.Value(k2v.New(k2v.Options{
		Endpoint: s.c.Gateways[0].URL(simcluster.K2VPort), HTTP: s.c.HTTP, Region: harness.Region, Bucket: bucket,
		AccessKeyID: harness.AccessKey, SecretAccessKey: harness.SecretKey,
	}))(s.t)
}

// Small values are in the head of an item's row, and large ones in its body.
func TestMergeOfItems(t *testing.T) {
	const deleted = "deleted"
	// Each item has a value from before the survivor's outage, from during it, and from after the loss.
	// An empty one is not written.
	histories := map[string][3]string{
		"missed insert":                 {"", "missed", ""},
		"missed overwrite":              {"old", "missed", ""},
		"missed deletion":               {"old", deleted, ""},
		"missed insert after deletion":  {deleted, "missed", ""},
		"overwritten since":             {"old", "", "new"},
		"deleted since":                 {"old", "", deleted},
		"missed, and overwritten since": {"old", "missed", "new"},
		"missed, and deleted since":     {"old", "missed", deleted},
		"deleted, and written since":    {"old", deleted, "new"},
	}

	for _, padding := range []int{0, 2000} {
		t.Run(fmt.Sprint("padding ", padding), func(t *testing.T) {
			play(t, 3, func(s *story) {
				ctx, items := s.t.Context(), s.k2v(harness.Bucket)
				pad := strings.Repeat(" ", padding)
				want := map[string]string{}
				writePhase := func(phase int) {
					for key, values := range histories {
						if value := values[phase]; value != "" {
							require.NoError(s.t, items.InsertItem(ctx, "p", key, "", []byte("superseded")))
							token := require.Value(items.ReadItem(ctx, "p", key))(s.t).Token
							want[key] = value
							if value == deleted {
								require.NoError(s.t, items.DeleteItem(ctx, "p", key, token))
							} else {
								require.NoError(s.t, items.InsertItem(ctx, "p", key, token, []byte(value+pad)))
							}
						}
					}
				}

				writePhase(0)
				s.loseChanges(func() { writePhase(1) }, func() { writePhase(2) })
				s.expectExit(0)
				for key, value := range want {
					item := require.Value(items.ReadItem(ctx, "p", key))(s.t)
					got := deleted
					if len(item.Values) > 0 {
						got = strings.TrimSpace(string(bytes.Join(item.Values, []byte(","))))
					}
					if got != value {
						s.t.Errorf("%s: got %q, want %q", key, got, value)
					}
				}
			})
		})
	}
}
