package access

import (
	"context"

	"hangar.example/hangar.git/shared/domain/fault"
)

// Resource supplies the condition keys of an act on an object. Some of their values, such as the
// object's tags, are read from storage. If a read fails, the evaluation returns that error in place
// of a decision, because neither Allow nor Deny could be trusted.
//
// A Resource must be comparable, and safe for concurrent use.
type Resource interface {
	// Fact is like policy.Request.Facts.
	Fact(key string) ([]string, error)
}

// lookupError is the error of a Resource. It keeps the kind of its cause.
type lookupError struct{ error }

func (e lookupError) Unwrap() error { return e.error }

// lookups adapts a Resource to package policy for one evaluation, and keeps the first error.
type lookups struct {
	resource Resource
	err      error
}

func (l *lookups) fact(key string) []string {
	values, err := l.resource.Fact(key)
	if err != nil && l.err == nil {
		l.err = lookupError{err}
	}
	return values
}

// evaluate calls judge with the condition keys of the act. A failed lookup overrides the result.
func (act *Act) evaluate(judge func(facts func(key string) []string) refusal) refusal {
	if act.Resource == nil {
		return judge(act.Facts)
	}

	l := lookups{resource: act.Resource}
	why := judge(l.fact)
	if l.err != nil {
		return refusal{cause: lookupFailed, err: l.err}
	}
	return why
}

// firstAct returns the main act of the request.
func (ask *Ask) firstAct() Act {
	return Act{Need: ask.Need, Action: ask.Action, Key: ask.Key, Facts: ask.Facts, Resource: ask.Resource, MinIOAction: ask.MinIOAction}
}

// Recheck evaluates the grants on a resource again, after the values of its condition keys have
// changed. It uses the newest control state, because Current may already have confirmed that state
// with the old values. Errors: those of Current.
func (a *Admission) Recheck(ctx context.Context, changed Resource) error {
	v := a.from.View()
	return a.confirm(ctx, &v, func(v Directory) error {
		s, err := a.checkCredentials(v)
		if err != nil {
			return err
		}

		for i := range a.grants {
			g := &a.grants[i]
			if g.ask.Resource != changed {
				continue
			}
			if err := g.evaluate(v, s.key, s.limit); err != nil {
				return err
			}
		}
		return nil
	})
}

// RecheckRead is like Recheck for the first grant, if that is a read which the object's ACL may allow
// too. It reports whether only the ACL can still allow it: see Ask.Listed. It must not run
// concurrently with Current.
func (a *Admission) RecheckRead(ctx context.Context) (needsObjectACL bool, err error) {
	ask := &a.grants[0].ask
	ask.Listed = false
	if err := a.Recheck(ctx, ask.Resource); !fault.Is(err, fault.Denied) {
		return false, err
	}

	ask.Listed = true
	return true, a.Recheck(ctx, ask.Resource)
}
