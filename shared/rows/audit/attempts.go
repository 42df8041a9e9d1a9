package audit

import (
	"cmp"
	"context"
	"crypto/rand"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

// OperationLeftOut is the operation name of an hourly audit entry that counts the sign-ins and
// refused calls that were not logged because of AttemptLimits.
const OperationLeftOut = "AttemptsLeftOut"

// attemptAgentBytes bounds the length of the user agent in the audit entry of a sign-in or a
// refused call.
const attemptAgentBytes = 200

// Attempts records sign-ins and refused calls in an audit log. Clients with few or no permissions
// can cause such entries, so the number of entries per hour is limited: a flood must not push real
// changes out of the log. Attempts is safe for concurrent use.
type Attempts struct {
	writer *Writer
	limits AttemptLimits
	now    func() time.Time
	// opened signals the first sign-in or refused call of an hour. The channel has capacity 1.
	opened chan struct{}

	mu               sync.Mutex
	signIns, refused quota // guarded by mu
}

// AttemptLimits are the maximum numbers of audit entries per hour. Sign-ins and refused calls are
// counted separately.
type AttemptLimits struct{ PerCaller, Total int }

// NewAttempts returns an Attempts that adds entries to w.
func NewAttempts(w *Writer, limits AttemptLimits, now func() time.Time) *Attempts {
	return &Attempts{writer: w, limits: limits, now: now, opened: make(chan struct{}, 1)}
}

// quota counts the sign-ins or refused calls of one hour that were logged, and the ones that were
// dropped.
type quota struct {
	byCaller      map[string]int
	given, denied int
}

// take counts a sign-in or a refused call, and reports whether the limits allow an audit entry for
// it.
func (q *quota) take(caller string, limits AttemptLimits) bool {
	if q.given >= limits.Total || q.byCaller[caller] >= limits.PerCaller {
		q.denied++
		return false
	}
	if q.byCaller == nil {
		q.byCaller = map[string]int{}
	}
	q.byCaller[strings.Clone(caller)]++
	q.given++
	return true
}

// Add records a sign-in or, if the entry has an Error, a refused call. Add never blocks.
func (a *Attempts) Add(caller string, e Entry) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.signIns.given+a.refused.given == 0 { // true only once until endHour, so the send cannot block
		a.opened <- struct{}{}
	}
	q := &a.signIns
	if e.Error != "" {
		q = &a.refused
	}
	if q.take(caller, a.limits) {
		e.Time, e.ID, e.Agent = a.now(), cmp.Or(e.ID, rand.Text()), strings.ToValidUTF8(e.Agent[:min(len(e.Agent), attemptAgentBytes)], "")
		a.writer.Add(e)
	}
}

// Run runs the Writer and resets the limits each hour, until ctx ends.
func (a *Attempts) Run(ctx context.Context) error {
	writing, end := context.WithCancel(context.WithoutCancel(ctx)) // ends only after the last hour's summary entry is added
	var counting sync.WaitGroup
	defer counting.Wait()

	counting.Go(func() {
		defer end()
		for {
			select {
			case <-a.opened:
			case <-ctx.Done():
				return
			}
			patience.Doze(ctx, time.Hour, nil)
			a.endHour()
		}
	})
	return a.writer.Run(writing)
}

func (a *Attempts) endHour() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.signIns.denied+a.refused.denied > 0 {
		counts := map[string]int{"signIns": a.signIns.denied, "refusals": a.refused.denied}
		a.writer.Add(Entry{Time: a.now(), ID: rand.Text(), Operation: OperationLeftOut, Input: counts})
	}
	a.signIns, a.refused = quota{}, quota{}
}
