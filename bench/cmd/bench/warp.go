package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/bench/load"
)

const warpSection = "warp"

// warpRun is one command of MinIO's benchmark tool warp.
type warpRun struct {
	workload // only its name and its clients are set
	args     string
}

func warpRuns(o options) []warpRun {
	run := func(name string, clients int, args ...any) warpRun {
		return warpRun{workload{name: name, clients: clients}, fmt.Sprintln(args...)}
	}
	return []warpRun{
		run("stat 1KiB", 16, "stat --obj.size 1KiB --objects 1000"),
		run("get 4KiB", 16, "get --obj.size 4KiB --objects 1000"),
		run("put 4KiB", 16, "put --obj.size 4KiB"),
		run(warpList, warpClients, "list --objects", warpClients*warpPrefixKeys),
		run(warpGet, warpClients, "get --objects", o.stock),
		run(warpMixed, warpClients, "mixed --objects", max(o.stock, 5*warpClients)), // its deletions must not exhaust them
		run(warpPut, warpClients, "put"),
	}
}

// reportWarp compares the stores with a load generator that is not Hangar's.
func reportWarp(ctx context.Context, o options) error {
	all, err := chosen(o, "^(Hangar|Garage|MinIO)$")
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(o.peers, "warp")); err != nil {
		return fmt.Errorf("%w: run `make peers`, or copy warp into the directory of -peers", err)
	}

	c := &comparison{o: o, servers: all}
	for _, w := range warpRuns(o) {
		if !o.runs(w.workload) {
			continue
		}
		results, err := w.compare(ctx, o, all)
		if err != nil {
			return err
		}
		c.add(w.workload, results)
	}

	return o.publish(warpSection, o.turnsCaption()+c.summary("ratio to the best peer")+
		"\nCPU time per operation, of the server + of warp:\n\n"+c.cpuTable())
}

// compare returns the median turn of each server. Every turn gets a new instance.
func (w warpRun) compare(ctx context.Context, o options, all []server) (map[string]load.Result, error) {
	turns := map[string][]load.Result{}
	for _, v := range slices.Repeat(all, o.rounds) {
		err := v.with(ctx, o, func(s *side) error {
			if err := calm(ctx, o.dir, []*side{s}); err != nil {
				return err
			}
			r, err := w.run(ctx, o, s)
			if err != nil {
				return err
			}

			fmt.Fprintf(os.Stderr, "%s: %s: %s, %s\n", v.name, w.name, w.cell(r), cpuCell(r))
			turns[v.name] = append(turns[v.name], r)
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("%s: warp %s: %w", v.name, w.name, err)
		}
	}

	medians := map[string]load.Result{}
	for name, results := range turns {
		medians[name] = median(results)
	}
	return medians, nil
}

// run measures one turn. Throughput and CPU time exclude the uploads that prepare it.
func (w warpRun) run(ctx context.Context, o options, s *side) (load.Result, error) {
	args := append(strings.Fields(w.args), "--host", s.client.Host, "--region", region, "--bucket", bucket, "--noclear", "--json",
		"--concurrent", fmt.Sprint(w.clients), "--duration", o.turn.String())
	var output bytes.Buffer
	cmd := exec.CommandContext(ctx, filepath.Join(o.peers, "warp"), args...)
	cmd.Env = peerEnv(s, "WARP_ACCESS_KEY="+keyID, "WARP_SECRET_KEY="+secret)
	cmd.Dir = s.dir // for the file with its results
	cmd.Stdout = &output
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		return load.Result{}, err
	}

	stopServerRecording := recordCPU(s.pids()...)
	stopClientRecording := recordCPU(cmd.Process.Pid)
	err := cmd.Wait()
	serverCPU := stopServerRecording()
	clientCPU := stopClientRecording()
	if err != nil {
		return load.Result{}, fmt.Errorf("%w: %.500s", err, &output)
	}

	r, began, err := parseWarpReport(output.Bytes())
	if err != nil {
		return r, err
	}
	r.CPU = serverCPU.during(began, r.Elapsed)
	r.ClientCPU = clientCPU.during(began, r.Elapsed)
	r.Peak, err = load.PeakMemory(s.pids()...)
	return r, err
}

// parseWarpReport reads the totals of `warp --json`. They include failed requests, so a report with
// errors is refused.
func parseWarpReport(output []byte) (r load.Result, began time.Time, err error) {
	var report struct {
		Total struct {
			Requests    int64     `json:"total_requests"`
			Objects     int64     `json:"total_objects"`
			Bytes       int64     `json:"total_bytes"`
			Errors      int64     `json:"total_errors"`
			FirstErrors []string  `json:"first_errors"`
			Start       time.Time `json:"start_time"`
			End         time.Time `json:"end_time"`
		} `json:"total"`
	}
	if err := json.Unmarshal(output, &report); err != nil {
		return r, began, fmt.Errorf("%w in the output %.500q", err, output)
	}

	total := report.Total
	if total.Errors > 0 {
		return r, began, fmt.Errorf("%d requests failed: %s", total.Errors, strings.Join(total.FirstErrors, "; "))
	}
	if total.Requests == 0 {
		return r, began, errors.New("the report has no requests: use the version of warp that `make peers` builds")
	}

	r = load.Result{Ops: total.Requests, Bytes: total.Bytes, Elapsed: total.End.Sub(total.Start)}
	if total.Objects > total.Requests { // a listing
		r.Items = total.Objects
	}
	return r, total.Start, nil
}
