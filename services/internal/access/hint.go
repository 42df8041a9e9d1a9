package access

import (
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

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
