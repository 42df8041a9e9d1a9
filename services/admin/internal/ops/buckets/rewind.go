package buckets

import (
	"cmp"
	"context"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Rewind rewinds one page of a bucket, and records the job before it changes anything. Errors:
// NotFound, Invalid, NotImplemented, Unavailable.
func (o *Ops) Rewind(ctx context.Context, id object.BucketID, in adminv2.Rewind) (none adminv2.PointInTimePage, _ error) {
	if err := cmp.Or(validateRewind(in), ops.NeedRows(o.Rows)); err != nil {
		return none, err
	}
	r, err := o.rewindRequest(ctx, id, in)
	if err != nil {
		return none, err
	}
	b, err := o.pointInTimeSource(ctx, r)
	if err != nil {
		return none, err
	}
	if r.DryRun || r.Job == 0 {
		return o.runPage(ctx, b, r)
	}

	if err := o.records(id).BeginPage(ctx, r, o.DataTime()); err != nil {
		return none, err
	}
	out, err := o.runPage(ctx, b, r)
	if err != nil {
		return none, err
	}
	page := pointintime.Page{Outcomes: out.Outcomes, Next: out.Next}
	return out, o.records(id).EndPage(ctx, r, o.DataTime(), page, out.IncompleteBefore.IsZero())
}

func validateRewind(in adminv2.Rewind) error {
	byID := in.Resume != "" || in.Undo != ""
	switch {
	case byID && (!in.To.IsZero() || in.Prefix != "" || in.Resume != "" && in.Undo != ""):
		return fault.New(fault.Invalid, "the fields resume and undo exclude each other, and the fields to and prefix")
	case !byID && in.To.IsZero(), in.After != "" && in.Started.IsZero() && in.Resume == "":
		return fault.New(fault.Invalid, "specify the field to, resume or undo, and from the second page on the field started")
	}
	return nil
}

// rewindRequest completes a request from the record of the rewind that it resumes or undoes.
func (o *Ops) rewindRequest(ctx context.Context, id object.BucketID, in adminv2.Rewind) (pointintime.Request, error) {
	r := pointintime.Request{
		Bucket: id, At: in.To, Started: cmp.Or(in.Started, o.DataTime().UTC()), Prefix: in.Prefix, After: in.After, DryRun: in.DryRun, Quick: in.Quick,
	}

	if jobID := cmp.Or(in.Resume, in.Undo); jobID != "" {
		job, err := o.records(id).Job(ctx, jobID)
		if err != nil {
			return r, err
		}

		r.Prefix = job.Prefix
		if in.Undo != "" {
			r.At = job.Created
			r.Undoes = job.ID
		} else {
			r.At = job.At
			r.Started = job.Started
			r.Undoes = job.Undoes
		}
	}

	r.Job = pointintime.JobOf(r)
	return r, nil
}

// Rewinds lists the recorded rewinds of a bucket, newest first. Errors: NotFound, Unavailable.
func (o *Ops) Rewinds(ctx context.Context, id object.BucketID) ([]adminv2.RewindJob, error) {
	if err := ops.NeedRows(o.Rows); err != nil {
		return nil, err
	}
	if _, _, err := o.Store.Bucket(ctx, id); err != nil {
		return nil, err
	}

	jobs, err := o.records(id).Jobs(ctx)
	all := make([]adminv2.RewindJob, len(jobs))
	for i, j := range jobs {
		all[i] = adminv2.RewindJob{
			ID: j.ID.String(), Created: j.Created, To: j.At, Prefix: j.Prefix, Undoes: j.Undoes.String(), State: stateOf(j), Changed: j.Changed,
		}
	}
	return all, err
}

func stateOf(j pointintime.Job) string {
	switch {
	case !j.Finished:
		return "unfinished"
	case j.Inexact:
		return "partial"
	}
	return "complete"
}

func (o *Ops) records(id object.BucketID) pointintime.Records {
	return pointintime.Records{Rows: o.Rows, Bucket: id}
}
