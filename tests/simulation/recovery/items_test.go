package recovery

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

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
	// An empty one is not written. The merge must give the values in the last column.
	histories := map[string][4]string{
		"missed insert":                 {"", "missed", "", "missed"},
		"missed overwrite":              {"old", "missed", "", "missed"},
		"missed deletion":               {"old", deleted, "", deleted},
		"missed insert after deletion":  {deleted, "missed", "", "missed"},
		"overwritten since":             {"old", "", "new", "new"},
		"deleted since":                 {"old", "", deleted, deleted},
		"missed, and overwritten since": {"old", "missed", "new", "new,missed"},
		"missed, and deleted since":     {"old", "missed", deleted, "missed"},
		"deleted, and written since":    {"old", deleted, "new", "new"},
	}

	for _, padding := range []int{0, 2000} {
		t.Run(fmt.Sprint("padding ", padding), func(t *testing.T) {
			play(t, 3, func(s *story) {
				ctx, items := s.t.Context(), s.k2v(harness.Bucket)
				pad := strings.Repeat(" ", padding)
				writePhase := func(phase int) {
					for key, values := range histories {
						if value := values[phase]; value != "" {
							require.NoError(s.t, items.InsertItem(ctx, "p", key, "", []byte("superseded")))
							token := require.Value(items.ReadItem(ctx, "p", key))(s.t).Token
							if value == deleted {
								require.NoError(s.t, items.DeleteItem(ctx, "p", key, token))
							} else {
								require.NoError(s.t, items.InsertItem(ctx, "p", key, token, []byte(value+pad)))
							}
						}
					}
				}

				writePhase(0)
				time.Sleep(replicationTime)
				require.NoError(s.t, items.InsertItem(ctx, "p", "common to both sides", "", []byte("value")))
				s.loseChanges(func() {
					time.Sleep(reactionTime) // until the survivor is known to be behind
					writePhase(1)
				}, func() { writePhase(2) })
				s.expectExit(0)
				for key, values := range histories {
					item := require.Value(items.ReadItem(ctx, "p", key))(s.t)
					got := deleted
					if len(item.Values) > 0 {
						got = strings.ReplaceAll(string(bytes.Join(item.Values, []byte(","))), " ", "")
					}
					if got != values[3] {
						s.t.Errorf("%s: got %q, want %q", key, got, values[3])
					}
				}
			})
		})
	}
}
