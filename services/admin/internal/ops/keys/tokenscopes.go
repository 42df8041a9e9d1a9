package keys

import (
	"context"
	"errors"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Up to release 1.3, the first of these scopes included the second.
const (
	scopeSchedule = "UpdateBackupSchedule"
	scopePoll     = "PollBackups"
)

// setScope gives a token a scope that MigrateScopes never widens.
func setScope(t *catalog.Token, scope []string) {
	t.Scope = scope
	t.ExactScope = omitsPoll(t)
}

func omitsPoll(t *catalog.Token) bool { return t.Allows(scopeSchedule) && !t.Allows(scopePoll) }

func hasOldScope(t *catalog.Token) bool { return omitsPoll(t) && !t.ExactScope }

// HasOldScopes reports whether MigrateScopes has a token to change.
func HasOldScopes(v *control.View) bool { return slices.ContainsFunc(v.Tokens(), hasOldScope) }

// MigrateScopes adds PollBackups to the scope of each token to which an earlier release has given that
// operation implicitly. It is idempotent.
func (o *Ops) MigrateScopes(ctx context.Context) error {
	for _, t := range o.View().Tokens() {
		if !hasOldScope(t) {
			continue
		}

		_, rev, err := o.Store.UpdateToken(ctx, t.ID, addPollScope)
		if fault.Is(err, fault.NotFound) { // deleted concurrently
			continue
		}
		if fault.Is(err, fault.Invalid) && !errors.Is(err, sealkey.ErrMissing) { // the scope is full, which must not prevent a start
			o.Log.WarnContext(ctx, "cannot add PollBackups to the scope of an admin token", "token", t.ID, "error", err)
			continue
		}
		if err != nil {
			return err
		}
		if err := o.Mirror.WaitRevision(ctx, rev); err != nil {
			return err
		}
	}
	return nil
}

func addPollScope(t *catalog.Token) error {
	if !hasOldScope(t) {
		return catalog.ErrUnchanged
	}
	t.Scope = append(t.Scope, scopePoll)
	return nil
}
