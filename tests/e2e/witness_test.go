package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/internal/test/tmpfs"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/netns"
)

// found starts the first machine of a cluster, in a zone named after the machine.
func (h *home) found(env ...string) {
	h.t.Helper()
	h.start(append(env, "HANGAR_DEFAULT_ACCESS_KEY="+harness.AccessKey, "HANGAR_DEFAULT_SECRET_KEY="+harness.SecretKey,
		"HANGAR_DEFAULT_BUCKET="+harness.Bucket, "HANGAR_ZONE="+h.Name()), "server")
}

// says waits until a command's output contains the given text exactly the given number of times.
func (h *home) says(ctx context.Context, text string, times int, args ...string) {
	h.t.Helper()
	require.Eventually(h.t, fmt.Sprintf("hangar %s says %q %d times", strings.Join(args, " "), text, times), func() error {
		if out, _ := h.TryHangar(args...); strings.Count(out, text) != times {
			return errors.New(out)
		}
		return nil
	})
}

// stored maps the keys of acknowledged objects to their content.
type stored map[string][]byte

// add writes an object. The write is retried, because a machine needs some time to notice that
// another machine is down.
func (s stored) add(ctx context.Context, at *home, key string, size int) {
	at.t.Helper()
	s[key] = content(uint64(len(s)), size)
	require.Eventually(at.t, key+" is written at "+at.Name(), func() error { return put(ctx, at.s3(), key, s[key]) })
}

// check verifies the content of all objects through one machine.
func (s stored) check(ctx context.Context, at *home) {
	at.t.Helper()
	for key, want := range s {
		var got []byte
		require.Eventually(at.t, key+" is read at "+at.Name(), func() (err error) {
			got, err = get(ctx, at.s3(), key)
			return err
		})
		if !bytes.Equal(got, want) {
			at.t.Fatalf("%s at %s: %d bytes are not as they were stored", key, at.Name(), len(got))
		}
	}
}

// blockBytes returns the live bytes on the machine's block node.
func (h *home) blockBytes() (int64, error) {
	out, err := h.TryHangar("node", "statistics", "--node", h.nodes()[1], "--json")
	live := regexp.MustCompile(`"liveBytes": *(\d+)`).FindStringSubmatch(out)
	if err != nil || live == nil {
		return 0, errors.Join(err, errors.New(out))
	}
	return strconv.ParseInt(live[1], 10, 64)
}

// holds waits until the number of bytes on a machine's block node is within the given bounds.
func (h *home) holds(ctx context.Context, least, most int64) {
	h.t.Helper()
	require.Eventually(h.t, "the blocks on "+h.Name(), func() error {
		n, err := h.blockBytes()
		if err == nil && (n < least || n > most) {
			err = fmt.Errorf("%d bytes, want %d to %d", n, least, most)
		}
		return err
	})
}

// twoHomes starts two storage machines and a witness machine as tie-breaker. Two objects are
// written before the witness joins.
func twoHomes(ctx context.Context, t *testing.T, net *netns.Network) (a, b, w *home, all stored) {
	a = newHome(t, net, "a")
	b = newHome(t, net, "b")
	w = newHome(t, net, "w")
	all = stored{}
	a.found()
	all.add(ctx, a, "old photo", 3<<20)
	all.add(ctx, a, "old note", 10_000)
	b.start(nil, b.join(a)...)
	w.disk("8g")
	w.start(eager, append(w.join(a), "--witness")...)
	a.awaitControlHosts(ctx, 3)
	a.says(ctx, "2 and a witness (3 for metadata) instead of 1", 1, "layout", "preview")
	a.Hangar("layout", "apply", "--yes", "--wait")
	return a, b, w, all
}

// disk mounts a tmpfs as the machine's data directory, or resizes the existing tmpfs.
func (h *home) disk(size string) {
	h.t.Helper()
	mount := tmpfs.Resize
	if os.Mkdir(h.Dir, 0o700) == nil {
		mount = tmpfs.Mount
		h.t.Cleanup(func() { _ = tmpfs.Unmount(h.Dir) })
	}
	if err := mount(h.Dir, size); err != nil {
		h.t.Fatal(err)
	}
}

// eager is a setting that makes a witness node check every second for blocks that it can delete.
var eager = []string{"HANGAR_BLOCKS_REPAIR_INTERVAL=1s"}

// TestTwoSitesAndAWitness partitions one of two sites while reads and writes continue. The other
// site is then destroyed before the partitioned site has caught up, and no object may be lost.
func TestTwoSitesAndAWitness(t *testing.T) {
	t.Parallel()
	net, ctx := netns.New(t), harness.Context(t)
	a, b, w, all := twoHomes(ctx, t, net)
	b.holds(ctx, 3<<20, 4<<20)
	w.holds(ctx, 0, 0)
	all.add(ctx, a, "note", 10_000)
	b.holds(ctx, 3<<20+10_000, 4<<20) // the object is not inline, or the witness would store it

	const filling = "the witness in zone w has"
	a.says(ctx, filling, 0, "status")
	w.disk("1300m") // leaves less than a quarter free beyond the reserve
	a.says(ctx, filling, 1, "status")
	b.says(ctx, filling, 1, "health")
	w.disk("8g")
	a.says(ctx, filling, 0, "status")

	net.Cut(b.Name(), netns.Everyone)
	all.add(ctx, a, "while b is away", 2<<20)
	require.Eventually(t, "a copy", func() error {
		_, err := a.s3().CopyObject(ctx, &s3.CopyObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String("copy"), CopySource: aws.String(harness.Bucket + "/old%20photo")})
		return err
	})
	all["copy"] = all["old photo"]
	all.check(ctx, a)
	w.holds(ctx, 2<<20, 6<<20)

	a.Kill()
	if err := os.RemoveAll(a.Dir); err != nil {
		t.Fatal(err)
	}
	net.Heal()
	all.check(ctx, b)
	all.add(ctx, b, "while a is gone", 2<<20)
	if !harness.IsLong() {
		return
	}

	require.Eventually(t, "a is locked out", func() error {
		out, err := b.TryHangar("machine", "remove", "a", "--lost", "--yes")
		if err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	})
	c := newHome(t, net, "c")
	c.start(nil, c.join(b)...)
	b.Hangar("layout", "apply", "--yes", "--wait")
	w.holds(ctx, 0, 0)
	b.awaitControlHosts(ctx, 3)
	b.Kill()
	all.check(ctx, c)
}

// TestAFullWitness fills the witness node's disk and takes one site down. Writes of blocks must be
// refused, because the blocks would have only one copy, while other requests succeed. The witness
// is then decommissioned.
func TestAFullWitness(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	net, ctx := netns.New(t), harness.Context(t)
	a, b, w, all := twoHomes(ctx, t, net)
	w.Stop()
	w.start([]string{"HANGAR_BLOCKS_RESERVE_MIB=1000000000"}, "server") // a reserve larger than any disk
	all.add(ctx, a, "both homes are there", 2<<20)
	a.says(ctx, "refuses writes", 1, "health")

	b.Kill()
	all.add(ctx, a, "tiny", 500)
	all.check(ctx, a)
	err := put(ctx, a.s3(), "refused", content(99, 2<<20))
	t.Log(err)
	if err == nil {
		t.Error("a photo was acknowledged that one disk alone has")
	}
	b.start(nil, "server")
	all.add(ctx, a, "b is back", 2<<20)
	a.awaitControlHosts(ctx, 3)
	a.leaves(w)
	all.check(ctx, b)
}
