package load

import (
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Work is one operation of client number c, its i-th. It returns the payload
// bytes moved and the items (keys of a listing) handled.
type Work func(c, i int) (bytes, items int64, err error)

// Result is what one run of a workload did.
type Result struct {
	Ops, Bytes, Items int64
	Errors            int64
	FirstError        error
	Elapsed           time.Duration
	P50, P99, Longest time.Duration
	CPU               time.Duration
	ClientCPU         time.Duration // of the load generator
	Peak              int64
	ops               []op
	asked             time.Duration // how long clients began operations
}

// op is an operation that is over, well or not.
type op struct {
	ended, took  time.Duration // ended after the beginning of the run
	bytes, items int64
	err          error
}

// tally makes a Result of operations.
func tally(ops []op, elapsed time.Duration) Result {
	r := Result{Elapsed: elapsed}
	took := make([]time.Duration, 0, len(ops))
	for _, o := range ops {
		if o.err != nil {
			r.Errors++
			if r.FirstError == nil {
				r.FirstError = o.err
			}
			continue
		}
		r.Ops++
		r.Bytes += o.bytes
		r.Items += o.items
		took = append(took, o.took)
	}
	slices.Sort(took)
	if n := len(took); n > 0 {
		r.P50, r.P99, r.Longest = took[n/2], took[n*99/100], took[n-1]
	}
	return r
}

// Before is the part of what Run did that had ended at a moment.
func (r Result) Before(at time.Duration) Result {
	return tally(slices.DeleteFunc(slices.Clone(r.ops), func(o op) bool { return o.ended > at }), at)
}

// After is the part that ended later. What was still under way when clients
// began nothing more counts with the time that it took, but not as throughput.
func (r Result) After(at time.Duration) Result {
	part := slices.DeleteFunc(slices.Clone(r.ops), func(o op) bool { return o.ended <= at })
	all := tally(part, r.asked-at)
	done := tally(slices.DeleteFunc(part, func(o op) bool { return o.ended > r.asked }), r.asked-at)
	all.Ops, all.Bytes, all.Items = done.Ops, done.Bytes, done.Items
	return all
}

// PerSecond is operations per second.
func (r Result) PerSecond() float64 { return float64(r.Ops) / r.Elapsed.Seconds() }

// MiBPerSecond is the payload moved per second.
func (r Result) MiBPerSecond() float64 { return r.mib() / r.Elapsed.Seconds() }

// ItemsPerSecond is the keys or items handled per second.
func (r Result) ItemsPerSecond() float64 { return float64(r.Items) / r.Elapsed.Seconds() }

// CPUPerOp is what an operation cost the server.
func (r Result) CPUPerOp() time.Duration { return r.CPU / time.Duration(max(1, r.Ops)) }

// ClientCPUPerOp is the load generator's CPU time per operation.
func (r Result) ClientCPUPerOp() time.Duration { return r.ClientCPU / time.Duration(max(1, r.Ops)) }

// CPUPerMiB is the server's CPU time per MiB of payload, or 0 if there was no payload.
func (r Result) CPUPerMiB() time.Duration {
	if r.Bytes == 0 {
		return 0
	}
	return time.Duration(float64(r.CPU) / r.mib())
}

func (r Result) mib() float64 { return float64(r.Bytes) / (1 << 20) }

// Run keeps clients busy with work for about d, at most limit operations, and
// watches the processes of the server.
func Run(pids []int, clients int, d time.Duration, limit int64, work Work) (Result, error) {
	if err := ResetPeak(pids...); err != nil {
		return Result{}, err
	}
	r, err := watch(pids, func() []op {
		var mu sync.Mutex
		var all []op
		var started atomic.Int64
		var wg sync.WaitGroup
		begin := time.Now()
		for c := range clients {
			wg.Go(func() {
				var mine []op
				for i := 0; time.Since(begin) < d && started.Add(1) <= limit; i++ {
					t := time.Now()
					bytes, items, err := work(c, i)
					mine = append(mine, op{time.Since(begin), time.Since(t), bytes, items, err})
				}
				mu.Lock()
				defer mu.Unlock()
				all = append(all, mine...)
			})
		}
		wg.Wait()
		return all
	})
	if err != nil {
		return r, err
	}
	r.asked = min(d, r.Elapsed)
	r.Peak, err = PeakMemory(pids...)
	return r, err
}

// watch tells what a load did, and what it cost the processes of the server.
func watch(pids []int, load func() []op) (Result, error) {
	cpu, err := CPU(pids...)
	if err != nil {
		return Result{}, err
	}
	ownBefore, err := CPU(os.Getpid())
	if err != nil {
		return Result{}, err
	}
	begin := time.Now()
	ops := load()
	ownAfter, err := CPU(os.Getpid())
	if err != nil {
		return Result{}, err
	}
	r := tally(ops, time.Since(begin))
	r.ops = ops
	r.ClientCPU = ownAfter - ownBefore
	after, err := CPU(pids...)
	r.CPU = after - cpu
	return r, err
}

// RunPaced begins perSecond operations each second for d, each on time whether
// or not earlier ones have ended, and watches the processes of the server. What
// an operation took counts from when it was due, so that a stall is felt by all
// that it held up.
func RunPaced(pids []int, perSecond int, d time.Duration, work Work) (Result, error) {
	return watch(pids, func() []op {
		var mu sync.Mutex
		var all []op
		var wg sync.WaitGroup
		begin := time.Now()
		step := time.Second / time.Duration(perSecond)
		for i := 0; time.Duration(i)*step < d; i++ {
			due := begin.Add(time.Duration(i) * step)
			time.Sleep(time.Until(due))
			wg.Go(func() {
				bytes, items, err := work(0, i)
				done := op{time.Since(begin), time.Since(due), bytes, items, err}
				mu.Lock()
				defer mu.Unlock()
				all = append(all, done)
			})
		}
		wg.Wait()
		return all
	})
}
