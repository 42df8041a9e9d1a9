// Package auditor records changes to a cluster in the audit log, with the caller and the settings
// before and after. It also prunes the audit logs and the usage records.
package auditor

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

const (
	// storeTimeout is how long the response to a change waits for its audit entry to be stored.
	storeTimeout = 2 * time.Second
	// spoolFile is the file that holds the audit entries that the metadata service has not stored
	// yet.
	spoolFile = "audit-spool.json"
)

// Options configure an Auditor.
type Options struct {
	Rows metaapi.Rows
	View func() *control.View
	// Dir is the data directory of the process. If Dir is empty, audit entries are queued in memory
	// only.
	Dir string
	// Targets are the event targets that receive the audit log. The callback Stored notifies the
	// event sender of new audit entries.
	Targets []string
	Stored  func(object.BucketID)
	Now     func() time.Time
	Log     *slog.Logger
}

// Auditor records changes in the audit log. Safe for concurrent use. A nil Auditor records nothing.
type Auditor struct {
	o      Options
	writer *audit.Writer
	// attempts limits the entries for sign-ins and refused requests. Its Run method also runs the
	// audit writer.
	attempts *audit.Attempts

	mu sync.Mutex
	// spooled is true if the spool file exists. Guarded by mu, which is held while the file changes.
	spooled bool
}

// New returns an Auditor, and queues the entries that an earlier process left in the spool file.
func New(o Options) *Auditor {
	a := &Auditor{o: o}
	a.writer = audit.NewWriter(audit.Options{Rows: o.Rows, Log: audit.Changes, Targets: o.Targets, Ready: a.ready, Logger: o.Log, Stored: func() {
		a.spool(false)
		o.Stored(audit.Changes.Bucket())
	}})
	a.attempts = audit.NewAttempts(a.writer, audit.AttemptLimits{PerCaller: perCaller, Total: perHour}, o.Now)
	if o.Dir == "" {
		return a
	}

	var pages []audit.Page
	text, err := os.ReadFile(a.spoolPath())
	a.spooled = err == nil
	if a.spooled {
		err = json.Unmarshal(text, &pages)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		o.Log.Error("cannot read the audit spool file: its entries are lost", "file", a.spoolPath(), "error", err)
	}
	a.writer.Resume(pages)
	return a
}

func (a *Auditor) spoolPath() string { return filepath.Join(a.o.Dir, spoolFile) }

// errNotReady is wrapped by the errors of Auditor.ready. The readiness check needs no I/O, so it is
// cheap to repeat.
var errNotReady = errors.New("the metadata service does not accept entries yet")

// ready returns an error if the metadata service cannot store entries yet.
func (a *Auditor) ready() error {
	v := a.o.View()
	if v.Layout == nil || len(v.Layout.Meta.Assign) == 0 {
		return fmt.Errorf("%w: no layout has been applied", errNotReady)
	}
	return nil
}

// Run stores queued entries until ctx ends.
func (a *Auditor) Run(ctx context.Context) error { return a.attempts.Run(ctx) }

// spool writes the queued audit entries to the spool file, or removes the file if the queue is
// empty. A missing spool file is created only if `create` is true.
func (a *Auditor) spool(create bool) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.o.Dir == "" || !a.spooled && !create {
		return
	}
	pages := a.writer.Waiting()
	text, err := json.Marshal(pages)
	a.spooled = len(pages) > 0
	if err == nil && a.spooled {
		err = atomicfile.Write(a.spoolPath(), text)
	} else if err == nil {
		err = os.Remove(a.spoolPath())
	}

	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		a.o.Log.Warn("audit log entries are queued in memory only", "error", err)
	}
}

// Lost returns the number of changes that are missing from the audit log because the queue
// overflowed.
func (a *Auditor) Lost() int64 {
	lost, _ := a.writer.State()
	return lost
}

// Warnings returns a warning if changes are missing from the audit log and entries still cannot be
// stored.
func (a *Auditor) Warnings() []string {
	if lost, problem := a.writer.State(); lost > 0 && problem != nil {
		return []string{fmt.Sprintf("%d changes are missing from the audit log: %v", lost, problem)}
	}
	return nil
}

// Request collects the audit entry of a request in progress.
type Request struct {
	a     *Auditor
	entry audit.Entry

	mu      sync.Mutex
	written []written // guarded by mu
}

// Begin starts the audit entry of a request. The entry lists as changes all control state records
// that are written with the returned context.
func (a *Auditor) Begin(ctx context.Context, e audit.Entry) (context.Context, *Request) {
	if a == nil {
		return ctx, nil
	}
	e.Time = a.o.Now()
	if e.ID == "" {
		e.ID = rand.Text()
	}
	r := &Request{a: a, entry: e}
	return control.Observed(ctx, r.observe), r
}

// Input records the request's parameters or body, with secrets redacted.
func (r *Request) Input(v any) {
	if r != nil {
		r.entry.Input = input(v)
	}
}

// About records the bucket that the request affects.
func (r *Request) About(id object.BucketID) {
	if r == nil {
		return
	}
	r.entry.BucketID = id.String()
	if names := r.a.o.View().GlobalAliases(id); len(names) > 0 && r.entry.Bucket == "" {
		r.entry.Bucket = names[0]
	}
}

// End stores the audit entry, or writes it to the spool file if the metadata service does not
// respond in time. A change is never refused because of the audit log, since that change may be
// needed to restore the metadata service. The parameter `code` is the error code, empty on success.
func (r *Request) End(ctx context.Context, status int, code string) {
	if r == nil {
		return
	}

	r.describeChanges()
	a, e := r.a, r.entry
	e.Status, e.Error, e.Millis = status, code, a.o.Now().Sub(e.Time).Milliseconds()
	a.writer.Add(e)
	_, err := a.writer.State()
	if err == nil || errors.Is(err, errNotReady) { // after any other error, Run retries, and the response does not wait
		storing, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
		defer cancel()
		err = a.writer.Flush(storing)
	}
	if err != nil {
		a.spool(true)
	}
}

// perCaller bounds the audit entries per hour for each client address that is refused, and for each
// key or token that signs in. perHour bounds the hourly total of audit entries for refused requests
// and, separately, for sign-ins.
const perCaller, perHour = 10, 50

// Attempt records a sign-in or, if the entry has an Error, a refused request. Attempt does not wait
// for the entry to be stored.
func (a *Auditor) Attempt(e audit.Entry) {
	switch {
	case a == nil:
	case e.Error != "":
		a.attempts.Add(e.Address, e)
	default:
		a.attempts.Add(cmp.Or(e.Key, e.Token), e)
	}
}
