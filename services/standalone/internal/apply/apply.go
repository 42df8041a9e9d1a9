// Package apply makes a store match an applyfile.File, and exports a store as such a file. The
// package is a client of the Admin API.
//
// Run works in rounds. Each round reads the store, plans all steps, and runs the steps of the
// earliest phase. Run ends when a round finds nothing to do, so an interrupted run can be repeated
// and several runs of one file can overlap. The server refuses a step whose bucket or key has changed
// since the round's read, and the next round plans it again.
package apply

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// Options configure Run.
type Options struct {
	// DryRun reports the changes without making them.
	DryRun bool
	// Prune removes the buckets, keys and settings that the file owns and no longer declares.
	Prune bool
	// Recreate has the ids of keys that are created again although they were deleted by hand.
	Recreate []string
	// SkipMissing reports references to keys and buckets that do not exist as failures, and applies
	// the rest. A server sets it, because deleting a key must not prevent the next start.
	SkipMissing bool
	Scope       Scope
}

// Scope selects steps by whether they depend on other stores.
type Scope int

// The scopes.
const (
	Everything Scope = iota
	SkipReplication
	OnlyReplication
)

func (s Scope) includes(p phase) bool {
	return s == Everything || (s == OnlyReplication) == (p >= phaseTargets)
}

// Result is the outcome of Run. It contains no secrets.
type Result struct {
	Changes []Change `json:"changes"`
	// Notices name the resources that were kept although the file does not declare them.
	Notices []string `json:"notices,omitempty"`
	// Failures name the keys and replication targets that still differ from the file. Everything else was applied.
	Failures []string `json:"failures,omitempty"`
	// TargetsFailed reports whether any failure concerns a replication target, for which a later run
	// may succeed.
	TargetsFailed bool `json:"-"`
}

// Change is one difference between a store and a file.
type Change struct {
	Action Action `json:"action"`
	// Resource is a label such as "bucket photos". Field is empty if the change concerns the whole
	// resource.
	Resource string `json:"resource"`
	Field    string `json:"field,omitempty"`
	From     string `json:"from,omitempty"`
	To       string `json:"to,omitempty"`
}

// Action is the kind of a Change.
type Action string

// The actions.
const (
	Add    Action = "add"
	Update Action = "update"
	Remove Action = "remove"
)

// String formats the change as a line of a diff.
func (c Change) String() string {
	line := map[Action]string{Add: "+ ", Update: "~ ", Remove: "- "}[c.Action] + c.Resource
	if c.Field != "" {
		line += ": " + c.Field
	}
	switch {
	case c.From != "" && c.To != "":
		return line + ": " + c.From + " -> " + c.To
	case c.From+c.To != "":
		return line + ": " + c.From + c.To
	}
	return line
}

const (
	// maxRepeats bounds how often a run makes the same change, and maxConflicts bounds the number of
	// failed rounds in a run, and the number of refusals of one step.
	maxRepeats    = 4
	maxConflicts  = 20
	conflictPause = 100 * time.Millisecond
)

// run is the state of one call of Run.
type run struct {
	api     *adminclient.Client
	file    *applyfile.File
	options Options
	result  Result
	identity
	// inheritedKeys records that the run prunes a key that the file created under an earlier identity.
	inheritedKeys bool
	// revision is the precondition of the next request: the round's read and the writes since.
	revision string

	outdated map[string]int            // refusals, by step.id
	repeats  map[string]int            // successful runs, by step.id
	failed   map[string]bool           // optional steps, by step.id
	reported map[[2]string]bool        // by Change.Resource and Change.Field
	hasData  map[adminv2.BucketID]bool // buckets that cannot be pruned because they have data
	late     bool                      // some process has not confirmed a change
}

// Run applies a file. If the file conflicts with the store, Run fails before the first change.
// After a later error, the Result has the changes that were made.
func Run(ctx context.Context, api *adminclient.Client, file *applyfile.File, o Options) (Result, error) {
	r := &run{
		api: api, file: file, options: o, result: Result{Changes: []Change{}},
		outdated: map[string]int{}, repeats: map[string]int{}, failed: map[string]bool{}, reported: map[[2]string]bool{}, hasData: map[adminv2.BucketID]bool{},
	}
	conflicts := 0

	for {
		done, err := r.round(ctx)
		if isConflict(err) && conflicts < maxConflicts {
			conflicts++
			err = patience.SleepAbout(ctx, conflictPause)
		}
		if done || err != nil {
			return r.result, err
		}
	}
}

// isConflict reports whether a concurrent change may have caused err.
func isConflict(err error) bool {
	e, ok := errors.AsType[*adminclient.Error](err)
	return ok && (e.Status == http.StatusConflict || e.Missing() && e.Code != "")
}

func hasCode(err error, code string) bool {
	e, ok := errors.AsType[*adminclient.Error](err)
	return ok && e.Code == code
}

func (r *run) round(ctx context.Context) (done bool, _ error) {
	p, err := r.plan(ctx)
	if err != nil {
		return false, err
	}

	if len(p.disputed) > 0 {
		return false, r.refusePruning(p.disputed)
	}

	steps := slices.DeleteFunc(p.steps, func(s step) bool { return r.failed[s.id()] || !r.options.Scope.includes(s.phase) })
	if r.options.DryRun || len(steps) == 0 {
		for _, s := range steps {
			r.result.Changes = append(r.result.Changes, s.changes...)
		}

		if r.options.Prune && r.options.Scope == Everything {
			p.noticeUndeclaredAccess(ctx)
		}
		if r.inheritedKeys {
			p.notice("This file has no name, and counts as the new version of an earlier unnamed file. If a store has several files, give each a name field.")
		}

		r.result.Notices = p.notices
		r.result.Failures = append(p.failures, r.result.Failures...)
		if r.late {
			r.result.Notices = append(r.result.Notices, "The changes are stored, but some process of the cluster has not confirmed them yet.")
		}
		return true, nil
	}

	earliest := slices.MinFunc(steps, func(a, b step) int { return int(a.phase - b.phase) }).phase
	r.revision = p.store.revision
	if earliest == phaseCreate { // a creation replaces nothing, and no later round could repeat its mark
		r.revision = ""
	}

	for _, s := range steps {
		if s.phase != earliest {
			continue
		}
		if err := r.execute(ctx, s); err != nil {
			return false, fmt.Errorf("%s: %w", s.subject, err)
		}
	}
	return false, nil
}

// refusePruning fails a run that cannot tell which entries belong to its file. The run has recorded
// nothing yet, so a repetition fails too. A starting server applies the file without pruning instead.
func (r *run) refusePruning(disputed []string) error {
	reason := fmt.Sprintf("this file has no name field, so it is unclear whether these entries have left it or belong to another file: %.2000s. "+
		"Give each file a top-level name. To prune the entries, first apply the earlier version once under the same name, or remove them by hand",
		strings.Join(disputed, ", "))
	if !r.options.SkipMissing {
		return errors.New("nothing was changed: " + reason)
	}

	r.options.Prune = false
	r.result.Failures = append(r.result.Failures, "nothing was pruned: "+reason)
	return nil
}

// errSkipped means that a step or a reference turned out to be unnecessary or impossible, and is left out.
var errSkipped = errors.New("skipped")

func (r *run) execute(ctx context.Context, s step) error {
	id := s.id()
	if r.repeats[id] == maxRepeats {
		return errors.New("the store still differs from the file after the change: is another file being applied at the same time?")
	}

	switch err := s.do(ctx); {
	case hasCode(err, adminv2.CodeOutdated) && r.outdated[id] < maxConflicts:
		r.outdated[id]++
		return nil
	case errors.Is(err, errSkipped):
	case err != nil && s.phase == phaseTargets && !isConflict(err) && ctx.Err() == nil:
		// The target store may be down, and must not delay the other replication targets.
		r.failed[id], r.result.TargetsFailed = true, true
		r.result.Failures = append(r.result.Failures, fmt.Sprintf("%s: %v", s.subject, err))
	case err != nil:
		return err
	default:
		for _, c := range s.changes { // a change may take several steps, or be repeated
			if field := [2]string{c.Resource, c.Field}; !r.reported[field] {
				r.reported[field], r.result.Changes = true, append(r.result.Changes, c)
			}
		}
	}
	r.repeats[id]++
	return nil
}

// post calls an operation that changes the store.
func (r *run) post(ctx context.Context, request adminclient.Request) (adminclient.Answer, error) {
	request.IfRevision = r.revision
	a, err := r.api.Call(ctx, request)
	if err == nil && r.revision != "" {
		r.revision = a.Revision
	}
	r.late = r.late || a.Late
	return a, err
}

// call returns a function, for use in a step, that calls one Admin API operation.
func (r *run) call(request adminclient.Request) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := r.post(ctx, request)
		return err
	}
}
