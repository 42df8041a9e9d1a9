package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"hangar.example/hangar.git/bench/load"
)

// filledStore is a server with many objects, and the costs that depend on their number.
type filledStore struct {
	*side
	objects       int
	start, repair time.Duration
	memory        int64 // private bytes of the idle process
}

// reportScale compares a store of o.objects tiny objects with one of a hundredth as many.
func reportScale(ctx context.Context, o options) error {
	var stores []*filledStore
	var sides []*side
	objects := map[*load.Client]int{}
	for _, n := range []int{o.objects / 100, o.objects} {
		n = max(n, 2*pageOfListing)
		s, err := hangarServer(commas(n)+" objects").open(ctx, o)
		if err != nil {
			return err
		}
		defer s.stop()

		f := &filledStore{side: s, objects: n}
		if err := f.fill(ctx, o); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		if err := f.measureUpkeep(ctx, o); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}

		stores = append(stores, f)
		sides = append(sides, s)
		objects[s.client] = f.objects
	}

	few, many := stores[0], stores[1]
	rows := [][]string{{"", few.name, many.name, "ratio"}}
	var peaks [2]int64
	for _, w := range scaleWorkloads(objects) {
		r, err := w.measure(ctx, o, sides...)
		if err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		rows = append(rows, []string{w.title(), w.cell(r[0]), w.cell(r[1]), ratio(r[1].PerSecond(), r[0].PerSecond())})
		peaks = [2]int64{max(peaks[0], r[0].Peak), max(peaks[1], r[1].Peak)}
	}

	add := func(name, unit string, a, b float64) {
		rows = append(rows, []string{name, thousands(a) + " " + unit, thousands(b) + " " + unit, ratio(b, a)})
	}
	add("start until healthy", "s", few.start.Seconds(), many.start.Seconds())
	add("private memory after the start", "MiB", float64(few.memory)/mib, float64(many.memory)/mib)
	add("peak memory under load, with mapped files", "MiB", float64(peaks[0])/mib, float64(peaks[1])/mib)
	add("`hangar repair tables`", "s", few.repair.Seconds(), many.repair.Seconds())
	return o.publish("scale", o.turnsCaption()+table(rows))
}

// fill writes the objects into the database of the stopped server with the command fill, which is
// much faster than S3 requests. It then runs the server until its background work has ended.
func (f *filledStore) fill(ctx context.Context, o options) error {
	var info struct{ ID string }
	if err := f.admin.call(ctx, http.MethodGet, "GetBucketInfo?globalAlias="+bucket, nil, &info); err != nil {
		return err
	}
	if err := f.terminate(ctx, "hangar"); err != nil {
		return err
	}

	fmt.Fprintf(os.Stderr, "writing %s…\n", f.name)
	cmd := exec.CommandContext(ctx, filepath.Join(o.bin, "fill"), "-data", f.metaDir(), "-bucket", info.ID, "-objects", fmt.Sprint(f.objects))
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("fill, which `make bench-report` builds: %w", err)
	}
	if err := f.startOne(ctx, o, f.dataDir()); err != nil {
		return err
	}
	return f.awaitIdle(ctx)
}

func (f *filledStore) metaDir() string { return filepath.Join(f.dataDir(), "meta") }

// measureUpkeep measures a restart and a repair.
func (f *filledStore) measureUpkeep(ctx context.Context, o options) error {
	if err := f.terminate(ctx, "hangar"); err != nil {
		return err
	}

	began := time.Now()
	if err := f.startOne(ctx, o, f.dataDir()); err != nil {
		return err
	}

	f.start = time.Since(began)
	if err := f.awaitIdle(ctx); err != nil {
		return err
	}

	var err error
	if f.memory, err = load.PrivateMemory(f.pids()[0]); err != nil {
		return err
	}

	fmt.Fprintf(os.Stderr, "repairing %s…\n", f.name)
	began = time.Now()
	err = f.operator(o).do(ctx, "repair", "tables", "--wait")
	f.repair = time.Since(began)
	return err
}

// awaitIdle waits until the server is almost idle for two seconds. Unlike calm, it fails otherwise.
func (s *side) awaitIdle(ctx context.Context) error {
	const window = 2 * time.Second
	return s.awaitFor(ctx, backgroundTimeout, func() error {
		before, err := load.CPU(s.pids()...)
		if err != nil {
			return err
		}
		time.Sleep(window)
		after, err := load.CPU(s.pids()...)
		if err == nil && after-before > window/20 {
			err = fmt.Errorf("it used %v of CPU time in %v", after-before, window)
		}
		return err
	})
}

// pageOfListing is the number of keys in a full page of ListObjectsV2.
const pageOfListing = 1000

// scaleWorkloads returns workloads on uniformly random keys. objects maps each store's client to
// the store's object count. PUTs overwrite, so the count stays constant. They run last, because they
// enlarge the objects.
func scaleWorkloads(objects map[*load.Client]int) []workload {
	const clients = 16
	key := func(below int) string { return fmt.Sprintf("filled/%010d", rand.IntN(below)) }
	bodies := newBodies(clients, 4*kib)
	return []workload{
		{name: "GET 5 bytes", clients: clients, limit: 1 << 30, work: func(cl *load.Client) load.Work {
			return func(int, int) (int64, int64, error) {
				r, err := cl.Do(http.MethodGet, key(objects[cl]), "", nil, false)
				return r.Bytes, 0, err
			}
		}},
		{name: "LIST a page", clients: 4, limit: 1 << 30, work: func(cl *load.Client) load.Work {
			return func(int, int) (int64, int64, error) {
				r, err := cl.Do(http.MethodGet, "", load.Query("list-type", "2", "start-after", key(objects[cl]-pageOfListing)), nil, true)
				if keys := strings.Count(string(r.Body), "<Key>"); err == nil && keys != pageOfListing {
					err = fmt.Errorf("listed %d of %d keys", keys, pageOfListing)
				}
				return r.Bytes, pageOfListing, err
			}
		}},
		{name: "PUT 4KiB", clients: clients, limit: 1 << 30, work: func(cl *load.Client) load.Work {
			return func(c, _ int) (int64, int64, error) {
				_, err := cl.Do(http.MethodPut, key(objects[cl]), "", bodies.next(c), true)
				return 4 * kib, 0, err
			}
		}},
	}
}
