package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"hangar.example/hangar.git/bench/load"
)

const signedPut = "PUT 10MiB, signed"

// variant is a set of workloads, with a change to every server that takes part.
type variant struct {
	suffix    string
	workloads []workload
	// change is nil for the servers as they are.
	change func(*server)
}

func oneProcessVariants(ctx context.Context, o options) []variant {
	const size = 128 * kib
	medium := stock{"get128k", 200, size}
	uploads := func(name string, clients int, work func(*load.Client) load.Work) workload {
		return workload{name: name, clients: clients, limit: 400, work: work}
	}
	signed := []workload{
		uploads(signedPut, 16, signedPutWork(ctx, 10*mib, 16)),
		uploads(signedPut, 1, signedPutWork(ctx, 10*mib, 1)),
	}
	warp := warpWorkloads(ctx, o)
	named := func(name string) []workload {
		return slices.DeleteFunc(slices.Clone(warp), func(w workload) bool { return w.name != name })
	}

	variants := []variant{
		{workloads: slices.Concat(workloadsNamed("GET 4KiB", "HEAD", rangeName), []workload{
			{name: "GET 128KiB", clients: 16, limit: 1 << 30, prepare: medium.fillCache, work: medium.get},
		}, named(warpList), named(warpGet), workloadsNamed("PUT 4KiB"), []workload{
			{name: "PUT 4KiB, signed", clients: 1, limit: 1 << 30, work: signedPutWork(ctx, 4*kib, 1)},
			{name: "PUT 128KiB, signed", clients: 16, limit: 32_000, work: signedPutWork(ctx, size, 16)},
			uploads("PUT 10MiB, unsigned", 16, putWork(10*mib, 16)),
		}, signed, named(warpMixed))},
		{", HTTPS", named(warpGet), func(v *server) { v.https = true }},
	}
	if !hasSHAInstructions() {
		return variants
	}
	return append(variants, variant{withoutSHA, slices.Concat(workloadsNamed("HEAD"), signed, named(warpMixed)), disableSHA})
}

// withoutSHA ends the names of the rows that are measured after disableSHA. Garage, which is not written
// in Go, still uses the instructions.
const withoutSHA = ", no SHA instructions"

func hasSHAInstructions() bool {
	return strings.Contains(procField("/proc/cpuinfo", "flags"), "sha_ni")
}

func disableSHA(v *server) { v.env = append(v.env, "GODEBUG=cpu.sha=off") }

// signedPutWork is putWork with minio-go, which signs each chunk of 64 KiB.
func signedPutWork(ctx context.Context, size, clients int) func(*load.Client) load.Work {
	b := newBodies(clients, size)
	return withSDK(func(sdk *minio.Client) load.Work {
		return func(c, i int) (int64, int64, error) {
			key := fmt.Sprintf("signed%d/%d/%d", size, c, i%max(1, 64*mib/size))
			_, err := sdk.PutObject(ctx, bucket, key, bytes.NewReader(b.next(c)), int64(size), minio.PutObjectOptions{})
			return int64(size), 0, err
		}
	})
}

// reportOneProcess compares the CPU time and the throughput of single servers and the baseline.
func reportOneProcess(ctx context.Context, o options) error {
	all, err := chosen(o, oneProcessServers)
	if err != nil {
		return err
	}

	c := &comparison{o: o, servers: append(all, baselineServer())}
	for _, v := range oneProcessVariants(ctx, o) {
		if err := c.measureVariant(ctx, v); err != nil {
			return err
		}
	}
	if o.write != "" {
		page, err := o.pageOf(oneProcessSection)
		if err != nil {
			return err
		}
		if err := os.WriteFile(strings.TrimSuffix(page, ".md")+".svg", []byte(c.chart()), 0o644); err != nil {
			return err
		}
	}
	return c.o.publish(oneProcessSection, o.turnsCaption()+c.costTable()+versionsParagraph(ctx, o, all))
}

// measureVariant starts all servers, which then take turns in each workload.
func (c *comparison) measureVariant(ctx context.Context, v variant) error {
	var wanted []workload
	for _, w := range v.workloads {
		w.name += v.suffix
		if c.o.runs(w) {
			wanted = append(wanted, w)
		}
	}
	if len(wanted) == 0 {
		return nil
	}

	sides, err := openAll(ctx, c.o, c.servers, v.change)
	if err != nil {
		return err
	}
	defer stopAll(sides)

	for _, w := range wanted {
		fmt.Fprintf(os.Stderr, "running %s…\n", w.name)
		medians, err := w.measure(ctx, c.o, sides...)
		if err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		results := map[string]load.Result{}
		for i, s := range sides {
			results[s.name] = medians[i]
		}
		c.add(w, results)
	}
	return nil
}

// costTable returns each server's CPU time per operation and its throughput, with the ratios of the
// first server to the best peer in each measure.
func (c *comparison) costTable() string {
	header := []string{""}
	for _, v := range c.servers {
		header = append(header, v.name)
	}
	rows := [][]string{append(header, "CPU time ÷ best peer's", "rate ÷ best peer's")}

	peaks := make([]int64, len(c.servers))
	for _, w := range c.done {
		cells := []string{w.title()}
		var peerCPU []time.Duration
		var peers []server
		for i, v := range c.servers {
			r, measured := w.results[v.name]
			if !measured {
				cells = append(cells, "")
				continue
			}
			cells = append(cells, short(r.CPUPerOp())+", "+w.cell(r))
			peaks[i] = max(peaks[i], r.Peak)
			if v.program != "" {
				peers, peerCPU = append(peers, v), append(peerCPU, r.CPUPerOp())
			}
		}

		ratios := []string{"", ""}
		if ours := w.results[c.servers[0].name]; len(peers) > 0 {
			ratios = []string{ratio(float64(ours.CPUPerOp()), float64(slices.Min(peerCPU))), ratio(throughput(ours), w.best(peers))}
		}
		rows = append(rows, append(cells, ratios...))
	}

	memory := []string{"peak memory"}
	for _, peak := range peaks {
		memory = append(memory, commas(int(peak/mib))+" MiB")
	}
	return table(append(rows, append(memory, "", "")))
}
