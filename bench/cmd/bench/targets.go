package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"text/tabwriter"
	"time"

	"hangar.example/hangar.git/bench/load"
)

// targetSetup describes the webhooks of a bucket. Working and hanging webhooks subscribe to every
// write, and filtered ones to a prefix that is never written.
type targetSetup struct {
	name                       string
	working, hanging, filtered int
	batch                      int
}

var targetSetups = []targetSetup{
	{name: "no target"},
	{name: "10 hear of others", filtered: 10, batch: 1},
	{name: "1 hangs", hanging: 1, batch: 1},
	{name: "1 hears singly", working: 1, batch: 1},
	{name: "1 hears", working: 1, batch: 100},
	{name: "10 hear", working: 10, batch: 100},
	{name: "9 hear, 1 hangs", working: 9, hanging: 1, batch: 100},
}

// hook is a webhook that counts events, or hangs until ended is closed.
type hook struct {
	received atomic.Int64
	hangs    bool
	ended    <-chan struct{}
	// longest is the longest message so far.
	longest atomic.Pointer[[]byte]
}

var hookBodies = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func (h *hook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body := hookBodies.Get().(*bytes.Buffer)
	defer hookBodies.Put(body)

	body.Reset()
	switch _, err := body.ReadFrom(r.Body); {
	case err != nil:
		w.WriteHeader(http.StatusBadRequest)
	case h.hangs:
		select {
		case <-r.Context().Done():
		case <-h.ended:
		}
	default:
		h.received.Add(int64(eventsIn(body.Bytes())))
		if before := h.longest.Load(); before == nil || len(*before) < body.Len() {
			h.longest.Store(new(bytes.Clone(body.Bytes())))
		}
	}
}

// eventsIn counts the events in a message by their "sequencer" fields. The pattern starts at the q,
// because a rare first byte makes the search fast.
func eventsIn(message []byte) int { return bytes.Count(message, []byte(`quencer":`)) }

// notifyingSide is a server with webhooks, and its results so far.
type notifyingSide struct {
	*side
	working []*hook
	written int64
	turns   []load.Result
	// lag is the longest time from the end of a turn to the delivery of its last event.
	lag time.Duration
}

// runTargets measures small writes with event notifications against a server without targets.
func runTargets(ctx context.Context, o options) error {
	ended, end := context.WithCancel(ctx)
	hooks := http.NewServeMux()
	web := httptest.NewServer(hooks)
	defer web.Close()
	defer end()

	var all []*notifyingSide
	var sides []*side
	for n, a := range targetSetups {
		if n > 0 && o.only != nil && !o.only.MatchString(a.name) {
			continue
		}

		t := &notifyingSide{side: &side{name: a.name}}
		defer t.stop()

		var targets, rules strings.Builder
		for i := range a.working + a.hanging + a.filtered {
			h := &hook{hangs: i >= a.working, ended: ended.Done()}
			filter := ""
			if i < a.working {
				t.working = append(t.working, h)
			} else if i >= a.working+a.hanging {
				filter = "<Filter><S3Key><FilterRule><Name>prefix</Name><Value>other/</Value></FilterRule></S3Key></Filter>"
			}
			hooks.Handle(fmt.Sprintf("/%d/%d", n, i), h)
			fmt.Fprintf(&targets, "t%d=%s/%d/%[1]d#batch=%[4]d;", i, web.URL, n, a.batch)
			fmt.Fprintf(&rules, "<QueueConfiguration><Queue>arn:hangar:sqs::t%d:webhook</Queue><Event>s3:ObjectCreated:*</Event>%s</QueueConfiguration>", i, filter)
		}

		own := o
		if n == 0 {
			own.ops = "" // only the other server serves profiles
		}
		if err := t.startOne(ctx, own, filepath.Join(o.dir, fmt.Sprint(n)), "HANGAR_EVENT_TARGETS="+targets.String()); err != nil {
			return err
		}
		if _, err := t.client.Do(http.MethodPut, "", "notification", []byte("<NotificationConfiguration>"+rules.String()+"</NotificationConfiguration>"), true); err != nil {
			return err
		}
		all = append(all, t)
		sides = append(sides, t.side)
	}

	for range o.rounds {
		for _, t := range all {
			if err := calm(ctx, o.dir, sides); err != nil {
				return err
			}
			if err := t.turn(ctx, o); err != nil {
				return fmt.Errorf("%s: %w", t.name, err)
			}
		}
	}

	if err := printTargets(all); err != nil {
		return err
	}
	for _, t := range all {
		if len(t.working) > 1 {
			return printSending(ctx, *t.working[0].longest.Load(), len(t.working), median(all[0].turns))
		}
	}
	return nil
}

// printSending measures the baseline cost of delivery: it posts a prepared message to a webhook
// repeatedly, without storing, listing or encoding events. plain is a turn without targets.
func printSending(ctx context.Context, message []byte, targets int, plain load.Result) error {
	const messages = 10_000
	web := httptest.NewServer(new(hook))
	defer web.Close()

	before, err := load.CPU(os.Getpid())
	if err != nil {
		return err
	}

	for range messages {
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, web.URL, bytes.NewReader(message))
		if err != nil {
			return err
		}
		answer, err := web.Client().Do(r)
		if err != nil {
			return err
		}
		answer.Body.Close()
	}

	after, err := load.CPU(os.Getpid())
	if err != nil {
		return err
	}

	perWrite := (after - before) * time.Duration(targets) / time.Duration(messages*eventsIn(message))
	fmt.Printf("Sending alone, to %d webhooks on this machine, takes %s of processor time for each write: %.1f %% of all cores at the rate without targets.\n",
		targets, perWrite.Round(100*time.Nanosecond), 100*perWrite.Seconds()*plain.PerSecond()/float64(runtime.NumCPU()))
	return nil
}

// turn writes for o.turn, then waits until every working webhook has received every event and the
// server is idle. The turn's CPU time includes that wait.
func (t *notifyingSide) turn(ctx context.Context, o options) error {
	const clients = 16
	before, err := load.CPU(t.pids()...)
	if err != nil {
		return err
	}

	r, err := load.Run(t.pids(), clients, o.turn, 1<<30, putWork(4*kib, clients)(t.client))
	if err != nil || r.FirstError != nil {
		return cmp.Or(err, r.FirstError)
	}

	t.written += r.Ops
	ended := time.Now()
	for _, h := range t.working {
		for h.received.Load() < t.written {
			if time.Since(ended) > time.Minute || ctx.Err() != nil {
				return fmt.Errorf("a webhook received %d of %d events", h.received.Load(), t.written)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}

	t.lag = max(t.lag, time.Since(ended))
	if err := calm(ctx, o.dir, []*side{t.side}); err != nil {
		return err
	}

	after, err := load.CPU(t.pids()...)
	r.CPU = after - before
	t.turns = append(t.turns, r)
	return err
}

// printTargets prints the median turn of each server, and its ratio to that of the first.
func printTargets(all []*notifyingSide) error {
	out := tabwriter.NewWriter(os.Stdout, 0, 8, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(out, "targets\tPUT 4KiB/s\tratio\tp99\tCPU µs/op with delivery\tlast event after\tevents due\theard\t")
	for _, t := range all {
		r := median(t.turns)
		received := int64(0)
		for _, h := range t.working {
			received += h.received.Load()
		}
		fmt.Fprintf(out, "%s\t%.0f\t%.2f\t%s\t%d\t%s\t%d\t%d\t\n", t.name, r.PerSecond(), r.PerSecond()/median(all[0].turns).PerSecond(),
			r.P99.Round(10*time.Microsecond), r.CPUPerOp().Microseconds(), t.lag.Round(10*time.Millisecond), t.written*int64(len(t.working)), received)
	}
	return out.Flush()
}
