package auditor

import (
	"cmp"
	"context"
	"crypto/rand"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/wire/patience"
)

// Sign-ins and refusals need no rights, or few. So only some of each hour get entries, lest
// strangers push changes out of the log.
const (
	doorHour = time.Hour
	// perCaller entries an hour are for each address that is refused, and for each key or token that
	// signs in. perHour is for all refusals, and for all sign-ins.
	perCaller, perHour = 10, 50
	// doorAgentBytes bounds the only text of such an entry that a stranger chooses.
	doorAgentBytes = 200
)

// OperationLeftOut is that of the entry that counts the sign-ins and refusals without an entry.
const OperationLeftOut = "AttemptsLeftOut"

// door counts sign-ins and refusals.
type door struct {
	// opened says that an hour has begun. It has room for one.
	opened chan struct{}

	mu               sync.Mutex
	signIns, refused quota // guarded by mu
}

// quota counts the attempts of an hour.
type quota struct {
	byCaller      map[string]int
	given, denied int
}

// take reports whether an attempt gets an entry.
func (q *quota) take(caller string) bool {
	if q.given >= perHour || q.byCaller[caller] >= perCaller {
		q.denied++
		return false
	}
	if q.byCaller == nil {
		q.byCaller = map[string]int{}
	}
	q.byCaller[caller]++
	q.given++
	return true
}

// Attempt records a sign-in or, if the entry has an Error, a refusal. It does not wait.
func (a *Auditor) Attempt(e audit.Entry) {
	if a == nil {
		return
	}
	d := &a.door
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.signIns.given+d.refused.given == 0 { // once until endHour, so there is room
		d.opened <- struct{}{}
	}
	q, caller := &d.signIns, cmp.Or(e.Key, e.Token)
	if e.Error != "" {
		q, caller = &d.refused, e.Address
	}
	if q.take(caller) {
		e.Time, e.ID, e.Agent = a.o.Now(), rand.Text(), strings.ToValidUTF8(e.Agent[:min(len(e.Agent), doorAgentBytes)], "")
		a.writer.Add(e)
	}
}

// keepDoor ends each hour of attempts, and the last when ctx ends.
func (a *Auditor) keepDoor(ctx context.Context) {
	for {
		select {
		case <-a.door.opened:
		case <-ctx.Done():
			return
		}
		patience.Doze(ctx, doorHour, nil)
		a.endHour()
	}
}

func (a *Auditor) endHour() {
	d := &a.door
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.signIns.denied+d.refused.denied > 0 {
		counts := map[string]int{"signIns": d.signIns.denied, "refusals": d.refused.denied}
		a.writer.Add(audit.Entry{Time: a.o.Now(), ID: rand.Text(), Operation: OperationLeftOut, Input: counts})
	}
	d.signIns, d.refused = quota{}, quota{}
}
