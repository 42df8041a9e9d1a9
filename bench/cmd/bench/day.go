package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync/atomic"

	"hangar.example/hangar.git/bench/load"
)

const (
	dayName    = "MIXED DAY"
	dayClients = 16
	// pageKeys is the max-keys of the workload's listings.
	pageKeys = 100
	// expireAll is a lifecycle rule that expires every object under expiring/ at once.
	expireAll = `<LifecycleConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Rule><ID>day</ID><Status>Enabled</Status>` +
		`<Filter><Prefix>expiring/</Prefix></Filter><Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>`
)

// daySets are the objects that the mixed day reads, and how many of 200 requests read each set.
var daySets = []struct {
	stock
	reads int
}{{stock4K, 80}, {stock32K, 40}, {stock256K, 20}, {stock1M, 4}, {stock10M, 1}}

// day returns a realistic workload: many small reads, listings, writes, deletions and some large
// objects, while lifecycle rules and repairs run.
func day() workload {
	uploads := putWork(10*mib, dayClients) // all turns share its buffers
	work := func(cl *load.Client) load.Work { return dayWork(cl, uploads(cl)) }
	return workload{name: dayName, clients: dayClients, limit: 1 << 30, work: work, prepare: func(cl *load.Client) error {
		for _, set := range daySets {
			if err := set.fill(cl); err != nil {
				return err
			}
		}
		return cl.Configure("lifecycle", []byte(expireAll))
	}}
}

// dayWork has the clients share one shuffled round of 200 requests, so that a slow server gets
// the same mix in its short turn as a fast server.
func dayWork(cl *load.Client, upload load.Work) load.Work {
	var round []load.Work
	add := func(times int, w load.Work) { round = append(round, slices.Repeat([]load.Work{w}, times)...) }
	for _, set := range daySets {
		add(set.reads, set.get(cl))
	}

	add(20, func(c, i int) (int64, int64, error) {
		_, err := cl.Do(http.MethodHead, stock4K.key(c, i), "", nil, false)
		return 0, 0, err
	})
	add(10, func(c, i int) (int64, int64, error) {
		r, err := cl.Do(http.MethodGet, "", load.Query("list-type", "2", "max-keys", fmt.Sprint(pageKeys), "prefix", stock4K.prefix+"/", "start-after", stock4K.key(c, i)), nil, true)
		return r.Bytes, 0, err
	})

	// A client deletes the objects that it wrote, oldest first. Each client owns its counters.
	var written, deleted [dayClients]int
	turn := rand.Uint32()
	small := newBodies(dayClients, 32*kib)
	put := func(c int, key string) (int64, int64, error) {
		_, err := cl.Do(http.MethodPut, key, "", small.next(c), true)
		return 32 * kib, 0, err
	}
	own := func(c, n int) string { return fmt.Sprintf("day/%x/%d/%d", turn, c, n) }
	write := func(c, _ int) (int64, int64, error) {
		written[c]++
		return put(c, own(c, written[c]))
	}
	add(12, write)

	add(8, func(c, i int) (int64, int64, error) {
		if deleted[c] == written[c] {
			return write(c, i)
		}
		deleted[c]++
		_, err := cl.Do(http.MethodDelete, own(c, deleted[c]), "", nil, true)
		return 0, 0, err
	})

	add(4, func(c, i int) (int64, int64, error) { return put(c, fmt.Sprintf("expiring/%x/%d/%d", turn, c, i)) })
	add(1, upload)
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(round), func(i, j int) { round[i], round[j] = round[j], round[i] })
	var next atomic.Int64
	return func(c, i int) (int64, int64, error) { return round[int(next.Add(1))%len(round)](c, i) }
}

// during runs one turn of a workload. For the mixed day, it first starts the server's repairs, if
// the server has an Admin API for that. MinIO's scanner runs by itself.
func (s *side) during(ctx context.Context, w workload, turn func() (load.Result, error)) (load.Result, error) {
	if w.name != dayName || len(s.repairs) == 0 {
		return turn()
	}

	var answer struct{ Success, Error map[string]any }
	order := func(repair any) error {
		answer.Success, answer.Error = nil, nil
		return s.admin.call(ctx, http.MethodPost, "LaunchRepairOperation?node=*", map[string]any{"repairType": repair}, &answer)
	}

	for _, repair := range s.repairs {
		if err := order(repair); err != nil {
			return load.Result{}, err
		}
		if len(answer.Success) == 0 {
			return load.Result{}, fmt.Errorf("no node starts the repair %v: %v", repair, answer.Error)
		}
	}

	r, err := turn()
	// A node that has finished its scrub refuses the cancellation, but the request still succeeds.
	return r, errors.Join(err, order(map[string]string{"scrub": "cancel"}))
}

var (
	garageRepairs = []any{map[string]string{"scrub": "start"}, "tables"}
	// Garage has no request that applies lifecycle rules immediately.
	hangarRepairs = append([]any{"lifecycle"}, garageRepairs...)
)
