package activity

import (
	"slices"
	"strings"
	"sync"

	"hangar.example/hangar.git/shared/rows/audit"
)

const (
	// keptDenials is the number of denials that a gateway keeps for requests with an existing access
	// key. It keeps as many again for other requests, so that scanners cannot displace the former.
	keptDenials = 2000
	// maxTextBytes bounds each text of a denial.
	maxTextBytes = 400
)

// Denials keeps the latest denied requests in memory, so that strangers cause no disk writes. The
// zero value is ready for concurrent use.
type Denials struct {
	mu                sync.Mutex
	ofKeys, strangers []*audit.Entry // oldest first; guarded by mu
}

// Add records a denial. It copies the texts, which may refer to the buffers of a request.
func (d *Denials) Add(e audit.Entry) {
	e.Objects = slices.Clone(e.Objects[:min(len(e.Objects), 1)])
	texts := []*string{&e.ID, &e.Operation, &e.Key, &e.Subject, &e.Person, &e.Agent, &e.Bucket, &e.Source, &e.Reason}
	if len(e.Objects) > 0 {
		texts = append(texts, &e.Objects[0].Key, &e.Objects[0].Version)
	}

	for _, text := range texts {
		*text = strings.Clone((*text)[:min(len(*text), maxTextBytes)])
	}

	d.mu.Lock()
	defer d.mu.Unlock()

	queue := &d.ofKeys
	if e.Key == "" && e.Token == "" {
		queue = &d.strangers
	}

	*queue = append(*queue, &e)
	if len(*queue) > keptDenials {
		(*queue)[0], *queue = nil, (*queue)[1:]
	}
}

func (d *Denials) list(q Query) (found []audit.Entry) {
	if q.Denials <= 0 {
		return nil
	}
	d.mu.Lock()
	all := slices.Concat(d.ofKeys, d.strangers)
	d.mu.Unlock()
	for _, e := range all {
		if q.RequestID == "" || strings.EqualFold(e.ID, q.RequestID) {
			found = append(found, *e)
		}
	}
	return Newest(found, q.Denials)
}

// Newest sorts entries by time, and returns the last n.
func Newest(entries []audit.Entry, n int) []audit.Entry {
	slices.SortStableFunc(entries, func(a, b audit.Entry) int { return a.Time.Compare(b.Time) })
	return entries[max(0, len(entries)-n):]
}
