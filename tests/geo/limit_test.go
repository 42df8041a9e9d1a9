package geo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/tests/harness/geo"
	"hangar.example/hangar.git/tests/harness/netns"
)

// limitedRepair checks that a block node repairs its missed blocks no faster than its zone's
// background bandwidth limit.
func limitedRepair(t *testing.T, c *geo.Cluster) {
	c.Net.LinkZones(netns.Link{}) // comparing takes a round trip for each partition
	defer c.Net.LinkZones(netns.Link{Delay: 10 * time.Millisecond})

	const objects, size, limit, enough = 8, 2 << 20, 8_000_000 / 8, 11 << 20 // limit is in bytes a second
	// Some blocks arrive unthrottled: blocks that writers report as missed, and transfers that start
	// before the node has learned the bandwidth limit.
	const atOnce = 6 << 20
	set := func(line map[string]any) {
		line["zone"] = c.Zone(3)
		if err := c.Admin(t.Context(), "POST", "/v2/SetZoneLimit", line, nil); err != nil {
			t.Fatal(err)
		}
	}

	set(map[string]any{"receive": map[string]any{"bitsPerSecond": limit * 8}})
	defer set(map[string]any{})

	away := c.Process("blocks-3")
	away.Kill()
	content := make([]byte, size)
	for i := range objects {
		_, _ = rand.NewChaCha8([32]byte{3, byte(i)}).Read(content) // never fails
		if err := put(t.Context(), c.S3(1), fmt.Sprintf("missed/%d", i), string(content)); err != nil {
			t.Fatal(err)
		}
	}

	away.Start()
	began, before := time.Now(), received(t, away)
	eventually(t, "fetching what was missed", func(context.Context) error {
		passed, took := received(t, away)-before, time.Since(began)
		if most := 1.05*limit*took.Seconds() + atOnce; float64(passed) > most {
			t.Fatalf("%d bytes came in %v", passed, took)
		}
		if passed < enough {
			return fmt.Errorf("%d bytes of %d", passed, enough)
		}
		return nil
	})
}

// received returns the bytes that a process's host has received, excluding loopback.
func received(t *testing.T, p *geo.Process) (bytes int64) {
	t.Helper()
	all, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/dev", p.PID()))
	if err != nil {
		t.Fatal(err)
	}

	for line := range strings.Lines(string(all)) {
		name, figures, ok := strings.Cut(line, ":")
		if n := int64(0); ok && strings.TrimSpace(name) != "lo" {
			if _, err := fmt.Sscan(figures, &n); err != nil {
				t.Fatal(err)
			}
			bytes += n
		}
	}
	return bytes
}
