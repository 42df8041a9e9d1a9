package access

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Source is where control state comes from.
type Source struct {
	// View is the newest that this process knows.
	View func() Directory
	// Await returns once View shows a revision, or with ctx's error. Nil is for
	// a directory without revisions, which nobody is ahead of.
	Await func(ctx context.Context, revision catalog.Revision) error
	// Fresh returns once View shows every change that was complete before the call.
	// Errors: Unavailable. Nil is for a directory that always does.
	Fresh func(ctx context.Context) error
	// Used, if not nil, is called with the access key of each authenticated request, and the
	// generation of its secret. It is also called for the parent of a service account, with 0.
	Used func(keyID string, generation int64)
}

// Admission is what one request was let in by. It can be asked again later, by
// newer control state: the same key must have the same rights on the same
// buckets. Grants are taken by one goroutine, before the operations that rest on
// them; Current is safe for concurrent use.
type Admission struct {
	from Source
	now  func() time.Time
	view Directory // by which it was given
	who  Who
	key  *catalog.Key // nil for nobody
	// grants are few, but those on objects that were asked for one by one.
	grants []grant
	seen   *policy.Seen
	// held is the newest revision by which the admission was found to hold.
	held atomic.Uint64
	// generation is that of the secret that signed, at the time of the admission.
	generation int64
	// until is when the credentials expire, as last seen, in Unix nanoseconds.
	// Expiry is no change of the control state.
	until atomic.Int64
	// outlastsSession is set by OutlastSession.
	outlastsSession bool
}

// grant is a right that was given.
type grant struct {
	ask Ask
	id  object.BucketID
	// bucket and names are what it rests on besides the key. As long as they are the same
	// no policy is judged again.
	bucket *catalog.Bucket
	names  []string
}

var _ metaapi.Admission = (*Admission)(nil)

// Admit lets somebody in by a view of from: who has a valid key, or nobody. The key is
// nil then. Errors: those of Key.
func (a *Admission) Admit(ctx context.Context, from Source, now func() time.Time, view Directory, who Who) (k *catalog.Key, err error) {
	s, err := Decide(ctx, from, &view, func(v Directory) (standing, error) { return who.standing(v, now()) })
	if err != nil {
		return nil, err
	}
	if from.Used != nil && s.key != nil && s.key.Token == nil {
		from.Used(cmp.Or(who.Child.ID, who.KeyID), s.generation)
		if who.Child.ID != "" {
			from.Used(who.KeyID, 0)
		}
	}

	who.Limit = s.limit
	if s.key != nil && who.Secret == "" {
		who.Secret = s.key.Secret
	}

	a.from = from
	a.now = now
	a.view = view
	a.who = who
	a.key = s.key
	a.seen = new(policy.Seen)
	a.generation = s.generation
	a.expireAt(s.until)
	revision, _ := view.AsOf()
	a.held.Store(revision)
	return s.key, nil
}

// latestExpiry is within the range of Unix nanoseconds.
var latestExpiry = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)

func (a *Admission) expireAt(t time.Time) { a.until.Store(catalog.Earlier(t, latestExpiry).UnixNano()) }

// Limited reports whether a policy keeps who asks from some of what their key may do.
func (a *Admission) Limited() bool { return a.who.Limit != nil }

// Bucket gives a right on a bucket, as function Bucket does.
func (a *Admission) Bucket(ctx context.Context, ask Ask) (*catalog.Bucket, error) {
	ask.seen = a.seen
	b, err := Decide(ctx, a.from, &a.view, func(v Directory) (*catalog.Bucket, error) {
		b, err := Bucket(v, a.key, a.who.Limit, &ask)
		if err != nil {
			return nil, a.withGrantHint(v, &ask, err)
		}
		return b, nil
	})
	if err != nil {
		return nil, err
	}
	a.addGrant(ask, b)
	return b, nil
}

// Optional is like Bucket for a permission without which the request can go on. A denial is no
// error, and does not wait for newer control state.
func (a *Admission) Optional(ask Ask) (granted bool, err error) {
	ask.seen = a.seen
	b, err := Bucket(a.view, a.key, a.who.Limit, &ask)
	if fault.Is(err, fault.Denied) {
		return false, nil
	}
	if err != nil {
		return false, err
	}

	a.addGrant(ask, b)
	return true, nil
}

// addGrant records a permission that a.view gives. If Current has confirmed a newer revision since,
// its next call evaluates the grants again.
func (a *Admission) addGrant(ask Ask, b *catalog.Bucket) {
	a.grants = append(a.grants, grant{ask: ask, id: b.ID, bucket: b, names: namesOf(a.view, b, a.key, a.who.Limit, ask.Bucket)})

	revision, _ := a.view.AsOf()
	a.held.Store(min(revision, a.held.Load()))
}

// OutlastSession lets the request continue after its temporary credentials expire. It still ends if
// a permission is revoked, or if the key that issued the credentials expires, is deleted or is
// rotated. OutlastSession must not run concurrently with Current.
func (a *Admission) OutlastSession() { a.outlastsSession = true }

// Object gives a right on one object more of the bucket that was asked about first, with
// Each: to do all of acts. Errors: Denied.
func (a *Admission) Object(ctx context.Context, acts ...Act) error {
	if err := ctx.Err(); err != nil { // there may be many more
		return fault.Wrap(fault.Canceled, err, "")
	}

	one := a.grants[0].ask
	one.Each = false
	one.Need = acts[0].Need
	one.Action = acts[0].Action
	one.Key = acts[0].Key
	one.Facts = acts[0].Facts
	one.Also = acts[1:]
	one.Resource = acts[0].Resource
	one.MinIOAction = acts[0].MinIOAction
	b, err := Decide(ctx, a.from, &a.view, func(v Directory) (*catalog.Bucket, error) { return Bucket(v, a.key, a.who.Limit, &one) })
	if err != nil {
		return err
	}
	a.addGrant(one, b)
	return nil
}

// Part begins an admission for some of the objects that were asked about with Each. It
// holds as long as the rights on these do, whatever becomes of the others. a must not be
// given more rights meanwhile; parts of it may be, beside each other.
func (a *Admission) Part() *Admission {
	p := &Admission{from: a.from, now: a.now, view: a.view, who: a.who, key: a.key, seen: a.seen, generation: a.generation, grants: slices.Clone(a.grants[:1])}
	p.held.Store(a.held.Load())
	p.until.Store(a.until.Load())
	return p
}

// Service asks for the right to something that is about no bucket there is: to list those of
// the key, or to make one. Who has a key may, unless its policy or that of a temporary key
// says otherwise. Whether the key can make buckets is for the admin service to say. It gives
// no right to any row. Errors: Denied.
func (a *Admission) Service(ctx context.Context, ask Ask) error {
	_, err := Decide(ctx, a.from, &a.view, func(v Directory) (struct{}, error) {
		if a.key.Token != nil { // administrators list and create buckets through the Admin API
			return struct{}{}, WithReason(errDenied, "an admin token cannot list or create buckets through S3")
		}

		k := v.Key(a.key.ID)
		for _, act := range append([]Act{{Action: ask.Action, Facts: ask.Facts, Resource: ask.Resource}}, ask.Also...) {
			why := act.evaluate(func(facts func(string) []string) refusal {
				r := policy.Request{Action: act.Action, MinIOAction: act.MinIOAction, Principal: a.key.ID, Facts: facts, Seen: a.seen}
				if ask.Bucket != "" {
					r.Buckets = []string{ask.Bucket}
				}
				return decideService(k, a.who.Limit, &ask, &r)
			})
			if why.refused() {
				why.action = act.Action
				return struct{}{}, why.asError(a.key)
			}
		}
		return struct{}{}, nil
	})
	return err
}

// May reports whether somebody could do something else as well. It gives no right. A failed lookup
// counts as a denial.
func (a *Admission) May(ask Ask) bool {
	ask.seen = a.seen
	_, err := Bucket(a.view, a.key, a.who.Limit, &ask)
	return err == nil
}

// Settle says that no more grants follow: an admission that is kept for long
// then keeps no old control state alive.
func (a *Admission) Settle() {
	a.view, a.seen = nil, nil
	for i := range a.grants {
		g := &a.grants[i]
		g.bucket, g.names, g.ask.seen = nil, nil, nil // the next change has it judged again
	}
}

// Current implements metaapi.Admission. What speaks against the admission is
// Denied, and says what the edge would have said.
func (a *Admission) Current(ctx context.Context, atLeast catalog.Revision) (catalog.Revision, error) {
	v := a.from.View()
	revision, changed := v.AsOf()
	if revision < atLeast {
		if a.from.Await == nil {
			return 0, fault.New(fault.Unavailable, "this process is not receiving permission changes")
		}
		if err := a.from.Await(ctx, atLeast); err != nil {
			return 0, fault.Wrap(fault.Unavailable, err, "permissions have changed, and this process has not received the change yet")
		}
		v = a.from.View()
		revision, changed = v.AsOf()
	}

	held := a.held.Load()
	if changed <= held && held <= revision && !a.expired() {
		return revision, nil // nothing that it rests on has changed since
	}
	if err := a.confirm(ctx, &v, a.check); err != nil {
		return 0, err
	}

	revision, _ = v.AsOf()
	a.held.Store(revision) // that of another goroutine is as good
	return revision, nil
}

// expired reports whether the credentials have expired since they were last checked.
func (a *Admission) expired() bool { return a.key != nil && a.now().UnixNano() >= a.until.Load() }

// confirm runs a check of earlier grants as Decide does. Errors: Unavailable, if the check cannot
// decide; Denied.
func (a *Admission) confirm(ctx context.Context, v *Directory, check func(Directory) error) error {
	_, err := Decide(ctx, a.from, v, func(v Directory) (struct{}, error) { return struct{}{}, check(v) })
	if err == nil || fault.Is(err, fault.Unavailable) {
		return err
	}
	if errors.As(err, new(lookupError)) {
		return fault.Wrap(fault.Unavailable, err, lookupFailed)
	}
	return fault.Wrap(fault.Denied, err, "")
}

// checkCredentials returns an error if the credentials that signed the request are no longer valid.
func (a *Admission) checkCredentials(v Directory) (standing, error) {
	who := a.who
	if a.outlastsSession {
		who.Until = time.Time{}
	}

	s, err := who.standing(v, a.now())
	if err == nil && s.generation != a.generation {
		err = fault.New(fault.Denied, "the secret of the key has changed")
	}
	return s, err
}

// check asks again for all that was given.
func (a *Admission) check(v Directory) error {
	s, err := a.checkCredentials(v)
	if err != nil {
		return err
	}
	for i := range a.grants {
		if err := a.checkOne(v, s.key, s.limit, &a.grants[i]); err != nil {
			return err
		}
	}
	a.expireAt(s.until)
	return nil
}

func (a *Admission) checkOne(v Directory, k *catalog.Key, limit *policy.Document, g *grant) error {
	if b := v.Resolve(k, g.ask.Bucket); b != nil && b == g.bucket && k == a.key && limit == a.who.Limit && slices.Equal(g.names, namesOf(v, b, k, limit, g.ask.Bucket)) {
		return nil
	}
	return g.evaluate(v, k, limit)
}

// evaluate returns an error unless v gives the same permission on the same bucket.
func (g *grant) evaluate(v Directory, k *catalog.Key, limit *policy.Document) error {
	b, err := Bucket(v, k, limit, &g.ask)
	if err != nil {
		return err
	}
	if b.ID != g.id {
		return fault.Wrap(fault.NotFound, ErrNoSuchBucket, "the name %q now refers to another bucket", g.ask.Bucket)
	}
	return nil
}

// permissionFlags maps each Need to the flag of `hangar bucket allow` that grants it.
var permissionFlags = map[Need]string{Any: "--read", See: "--read", Read: "--read", Write: "--write", Own: "--owner", Lift: "--owner"}

// withGrantHint extends an AccessDenied error with the command that grants access, if the access
// key has no permission at all on the bucket. The hint contains only the request's own key id and
// bucket name, and does not depend on the bucket's policy or ACL.
//
// Some callers get no hint: a policy may hide whether the bucket exists, derived credentials must
// not learn the id of their parent key, and a bucket alias that is local to one key may be the
// global name of another bucket.
func (a *Admission) withGrantHint(v Directory, ask *Ask, err error) error {
	k := a.key
	if !fault.Is(err, fault.Denied) || k == nil || k.Policy != nil || k.Account != nil || k.Token != nil || a.who.Limit != nil || a.who.Child.ID != "" || !a.who.Until.IsZero() {
		return err
	}
	if _, local := k.Aliases[ask.Bucket]; local {
		return err
	}
	if b := v.Resolve(k, ask.Bucket); b == nil || b.Keys[k.ID] != (catalog.Permission{}) {
		return err
	}
	hint := fault.New(fault.Denied, "Access Denied: the key has no permission on this bucket. An administrator can grant it with: hangar bucket allow %s %s %s",
		shell.Quote(ask.Bucket), shell.Quote(k.ID), permissionFlags[ask.Need])
	return WithReason(hint, Reason(err))
}

// Newer returns control state that is newer than v, or nil if v is current. Callers use Newer
// before they deny a request, because this process's copy of the control state may lack a recent
// access key or permission. Errors: Unavailable, if that copy cannot be confirmed as current.
func (s Source) Newer(ctx context.Context, v Directory) (Directory, error) {
	if s.Fresh == nil {
		return nil, nil
	}
	if err := s.Fresh(ctx); err != nil {
		return nil, fault.Wrap(fault.Unavailable, err, "this process's control state may be out of date")
	}

	newest := s.View()
	revision, _ := newest.AsOf()
	if known, _ := v.AsOf(); known == revision {
		return nil, nil
	}
	return newest, nil
}

// Decide calls the given function with the control state *v. If the call fails and newer control
// state exists, Decide stores the newer state in *v and repeats the call.
func Decide[T any](ctx context.Context, s Source, v *Directory, ask func(Directory) (T, error)) (T, error) {
	out, err := ask(*v)
	if err == nil {
		return out, nil
	}
	newest, late := s.Newer(ctx, *v)
	switch {
	case late != nil:
		return out, late
	case newest == nil:
		return out, err
	}
	*v = newest
	return ask(newest)
}
