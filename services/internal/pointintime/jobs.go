package pointintime

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	jobsRow = "rewinds"
	// maxJobs is the number of rewinds that a bucket remembers.
	maxJobs = 50
)

// JobID identifies a rewind within its bucket.
type JobID uint32

// String returns 8 hex digits, or "" for 0.
func (id JobID) String() string {
	if id == 0 {
		return ""
	}
	return fmt.Sprintf("%08x", uint32(id))
}

// JobOf derives the id of a rewind from its parameters. The preview and all pages thus have one id,
// also for a client that knows nothing of ids.
func JobOf(r Request) JobID {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %d %d %s", r.At.UnixMicro(), r.Started.UnixMicro(), r.Undoes, r.Prefix))
	return max(JobID(binary.BigEndian.Uint32(sum[:])), 1)
}

// Job is the stored record of a rewind.
type Job struct {
	ID      JobID     `json:"id"`
	Created time.Time `json:"created"`

	// These fields are as in Request.
	At      time.Time `json:"at"`
	Started time.Time `json:"started"`
	Prefix  string    `json:"prefix,omitempty"`
	Undoes  JobID     `json:"undoes,omitempty"`

	// Changed counts the objects that all attempts have changed.
	Changed int64 `json:"changed,omitempty"`

	// These fields describe the last attempt. Inexact is set if it has not restored everything.
	Next     string `json:"next,omitempty"`
	Finished bool   `json:"finished,omitempty"`
	Inexact  bool   `json:"inexact,omitempty"`
}

// Jobs returns the recorded rewinds, newest first.
func (r Records) Jobs(ctx context.Context) ([]Job, error) {
	return decodeList[Job](r.Rows.Get(ctx, r.row(jobsRow)))
}

// Job returns the rewind with the given id. Errors: NotFound.
func (r Records) Job(ctx context.Context, id string) (Job, error) {
	all, err := r.Jobs(ctx)
	if err != nil {
		return Job{}, err
	}

	i := slices.IndexFunc(all, func(j Job) bool { return j.ID.String() == id })
	if i < 0 {
		return Job{}, fault.New(fault.NotFound, "the bucket has no rewind %.16q: see hangar bucket rewind BUCKET --list", id)
	}
	return all[i], nil
}

// BeginPage records a rewind before it changes objects. A first page begins a new attempt.
func (r Records) BeginPage(ctx context.Context, q Request, now time.Time) error {
	return r.updateJob(ctx, q, now, func(j *Job) {
		if q.After == "" {
			j.Next = ""
			j.Finished = false
			j.Inexact = false
		}
	})
}

// EndPage records the result of a page. A rewind finishes only if no page was left out.
func (r Records) EndPage(ctx context.Context, q Request, now time.Time, page Page, historyComplete bool) error {
	changed, _ := Added(page.Outcomes)
	left := page.Outcomes.Count(ledger.Failed) + page.Outcomes.Count(ledger.Skipped)
	return r.updateJob(ctx, q, now, func(j *Job) {
		j.Changed += changed
		j.Inexact = j.Inexact || left > 0 || !historyComplete
		if q.After <= j.Next {
			j.Next = page.Next
			j.Finished = page.Next == ""
		}
	})
}

func (r Records) updateJob(ctx context.Context, q Request, now time.Time, change func(*Job)) error {
	return updateList(ctx, r.Rows, r.row(jobsRow), func(all []Job) []Job {
		i := slices.IndexFunc(all, func(j Job) bool { return j.ID == q.Job })
		if i < 0 {
			i = 0
			all = slices.Insert(all, 0, Job{ID: q.Job, Created: now.UTC(), At: q.At, Started: q.Started, Prefix: q.Prefix, Undoes: q.Undoes})
		}

		change(&all[i])
		return all[:min(len(all), maxJobs)]
	})
}
