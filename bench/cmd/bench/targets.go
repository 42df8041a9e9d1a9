package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"

	"hangar.example/hangar.git/bench/load"
)

// runTargets measures small writes while targets hear of them, beside a server that knows none.
func runTargets(ctx context.Context, o options) error {
	ended, end := context.WithCancel(ctx)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if _, _ = io.Copy(io.Discard, r.Body); r.URL.Path == "/hang" {
			select {
			case <-r.Context().Done():
			case <-ended.Done():
			}
		}
	}))
	defer hook.Close()
	defer end()
	var sides []*side
	for _, c := range []struct {
		name, path string
		// targets have notifications, and hearing of them are about the objects that are written.
		targets, hearing int
	}{
		{"no target", "", 0, 0}, {"10 hear of others", "/", 10, 0}, {"1 hangs", "/hang", 1, 1},
		{"1 hears", "/", 1, 1}, {"1 hears batches", "/#batch=100", 1, 1}, {"10 hear batches", "/#batch=100", 10, 10},
	} {
		var targets, rules strings.Builder
		for i := range c.targets {
			filter := ""
			if i >= c.hearing {
				filter = "<Filter><S3Key><FilterRule><Name>prefix</Name><Value>other/</Value></FilterRule></S3Key></Filter>"
			}
			fmt.Fprintf(&targets, "t%d=%s%s;", i, hook.URL, c.path)
			fmt.Fprintf(&rules, "<QueueConfiguration><Queue>arn:hangar:sqs::t%d:webhook</Queue><Event>s3:ObjectCreated:*</Event>%s</QueueConfiguration>", i, filter)
		}
		s := &side{name: c.name}
		defer s.stop()
		if _, err := s.startOne(ctx, o, filepath.Join(o.dir, fmt.Sprint(len(sides))), "HANGAR_EVENT_TARGETS="+targets.String()); err != nil {
			return err
		}
		if _, err := s.client.Do(http.MethodPut, "", "notification", []byte("<NotificationConfiguration>"+rules.String()+"</NotificationConfiguration>"), true); err != nil {
			return err
		}
		sides = append(sides, s)
	}
	w := workload{name: "PUT 4KiB", clients: 16, limit: 1 << 30, work: putWork(4*kib, 16)}
	results, err := w.measure(ctx, o, sides...)
	if err != nil {
		return err
	}
	return printBeside(w, sides, results)
}

// printBeside prints what each server did, and its ratio to the first.
func printBeside(w workload, sides []*side, results []load.Result) error {
	out := tabwriter.NewWriter(os.Stdout, 0, 8, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(out, header)
	for i, s := range sides {
		w.row(out, s.name, results[i], results[0])
	}
	return out.Flush()
}
