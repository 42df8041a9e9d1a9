package auditor

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/audit"
)

// beginForwarded starts the audit entry of a request that a gateway forwarded. The given operation
// name is used if the request carries none.
func (a *Auditor) beginForwarded(ctx context.Context, via, operation, keyID string) (context.Context, *Request) {
	o := audit.OriginOf(ctx)
	e := audit.Entry{ID: o.ID, Via: via, Operation: cmp.Or(o.Operation, operation), Actor: audit.Actor{Key: keyID, Subject: o.Subject, Person: o.Person, Address: o.Address, Agent: o.Agent}}
	if k := a.o.View().Key(keyID); k != nil {
		e.Name = k.Name
	}
	if o.Signer != "" && o.Signer != keyID {
		e.Key, e.Parent = o.Signer, keyID
	}
	return a.Begin(ctx, e)
}

// endWith ends an audit entry with the fault kind of err. It records no HTTP status, because the
// gateway chooses the status.
func (r *Request) endWith(ctx context.Context, err error) error {
	code := ""
	if err != nil {
		code = fault.KindOf(err).String()
	}
	r.End(ctx, 0, code)
	return err
}

// Buckets wraps b so that each call is audited.
func (a *Auditor) Buckets(b adminapi.Buckets) adminapi.Buckets {
	if a == nil {
		return b
	}
	return buckets{a, b}
}

type buckets struct {
	a    *Auditor
	next adminapi.Buckets
}

func (b buckets) Create(ctx context.Context, keyID, name string, settings ...setting.Change) (object.BucketID, error) {
	ctx, r := b.a.beginForwarded(ctx, audit.ViaS3, "CreateBucket", keyID)
	r.entry.Bucket = name
	id, err := b.next.Create(ctx, keyID, name, settings...)
	return id, r.endWith(ctx, err)
}

func (b buckets) Delete(ctx context.Context, keyID string, id object.BucketID) error {
	ctx, r := b.a.beginForwarded(ctx, audit.ViaS3, "DeleteBucket", keyID)
	r.About(id)
	return r.endWith(ctx, b.next.Delete(ctx, keyID, id))
}

func (b buckets) Set(ctx context.Context, keyID string, id object.BucketID, settings ...setting.Change) error {
	ctx, r := b.a.beginForwarded(ctx, audit.ViaS3, "UpdateBucket", keyID)
	r.About(id)
	return r.endWith(ctx, b.next.Set(ctx, keyID, id, settings...))
}

// Management wraps m so that each call except GET is audited.
func (a *Auditor) Management(m adminapi.Management) adminapi.Management {
	if a == nil {
		return m
	}
	return management{a, m}
}

type management struct {
	a    *Auditor
	next adminapi.Management
}

func (m management) Manage(ctx context.Context, c adminapi.ManagementCall) (adminapi.ManagementAnswer, error) {
	if c.Method == http.MethodGet {
		return m.next.Manage(ctx, c)
	}

	ctx, r := m.a.beginForwarded(ctx, audit.ViaMinIO, c.Command, c.KeyID)
	parameters := map[string]string{}
	for name := range c.Query {
		parameters[name] = c.Query.Get(name)
	}

	r.Input(parameters) // omits the body, because the function redact might miss secrets in it
	answer, err := m.next.Manage(ctx, c)
	if err != nil {
		return answer, r.endWith(ctx, err)
	}

	var refusal struct{ Code string }
	if answer.Status >= http.StatusBadRequest && json.Unmarshal(answer.Body, &refusal) != nil {
		refusal.Code = http.StatusText(answer.Status)
	}
	r.End(ctx, answer.Status, refusal.Code)
	return answer, nil
}
