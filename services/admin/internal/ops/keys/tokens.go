package keys

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

func changeToken(c adminv2.TokenChange, t *catalog.Token, now time.Time) error {
	if c.NeverExpires && c.Expiration != nil {
		return fault.New(fault.Invalid, "expiration and neverExpires are mutually exclusive")
	}
	if c.Name != nil {
		t.Name = *c.Name
	}
	if c.Expiration != nil || c.NeverExpires {
		t.SetExpiration(c.Expiration, now)
	}
	if c.Scope != nil {
		setScope(t, *c.Scope)
	}
	return nil
}

// mayGrant refuses to let a caller make a token that may more, or longer, than
// the caller's own. A nil caller holds everything.
func mayGrant(caller, t *catalog.Token) error {
	if caller == nil {
		return nil
	}
	beyond := func(operation string) bool { return !caller.Allows(operation) }
	if slices.ContainsFunc(t.Scope, beyond) {
		return fault.New(fault.Denied, "a token cannot grant operations that are not in its own scope")
	}
	if caller.Expiration != nil && (t.Expiration == nil || t.Expiration.After(*caller.Expiration)) {
		return fault.New(fault.Denied, "a token cannot make a token valid beyond its own expiry")
	}
	return nil
}

// CreateToken makes an admin token and returns its secret, which is kept
// nowhere. caller is the token of who asks, nil when that holds everything.
// Without a scope the new token may all that the caller may. Errors: Denied.
func (o *Ops) CreateToken(ctx context.Context, caller *catalog.Token, c adminv2.TokenChange) (secret string, t *catalog.Token, r ops.Receipt, err error) {
	next := catalog.Token{Name: "token made " + o.Now().UTC().Format("2006-01-02 15:04"), Scope: []string{"*"}}
	if caller != nil {
		next.Scope = caller.Scope
		next.ExactScope = caller.ExactScope
		next.Expiration = caller.Expiration
	}
	if err := changeToken(c, &next, o.Now()); err != nil {
		return "", nil, r, err
	}
	if err := mayGrant(caller, &next); err != nil {
		return "", nil, r, err
	}
	if err := o.View().NewTokenName("", next.Name); err != nil {
		return "", nil, r, err
	}
	secret, t, rev, err := o.Store.CreateToken(ctx, next)
	r, err = o.Propagate(ctx, rev, err)
	return secret, t, r, err
}

// UpdateToken changes an admin token. Errors: Denied also when the token as it
// was may more than the caller.
func (o *Ops) UpdateToken(ctx context.Context, caller *catalog.Token, id string, c adminv2.TokenChange) (*catalog.Token, ops.Receipt, error) {
	if c.Name != nil {
		if err := o.View().NewTokenName(id, *c.Name); err != nil {
			return nil, ops.Receipt{}, err
		}
	}
	t, rev, err := o.Store.UpdateToken(ctx, id, func(t *catalog.Token) error {
		if caller != nil && caller.ID != t.ID {
			if err := mayGrant(caller, t); err != nil {
				return err
			}
		}
		if err := changeToken(c, t, o.Now()); err != nil {
			return err
		}
		return mayGrant(caller, t)
	})
	r, err := o.Done(ctx, rev, err)
	return t, r, err
}

// DeleteToken revokes an admin token.
func (o *Ops) DeleteToken(ctx context.Context, id string) (ops.Receipt, error) {
	rev, err := o.Store.DeleteToken(ctx, id)
	return o.Done(ctx, rev, err)
}
