package policy

// DenyScope selects the callers to which a bucket policy's Deny for the principal "*" applies.
type DenyScope string

// The values of DenyScope.
const (
	// DenyEveryone is AWS's meaning.
	DenyEveryone DenyScope = "everyone"
	// DenyExceptRoot exempts the root user.
	DenyExceptRoot DenyScope = "except-root"
	// DenyAnonymous is MinIO's meaning. It limits an Allow for "*" to anonymous requests too, because
	// users would otherwise get that Allow without the exceptions that the Deny makes.
	DenyAnonymous DenyScope = "anonymous"
)

// Description names the callers in the scope. It is empty for an invalid scope.
func (s DenyScope) Description() string {
	switch s {
	case DenyEveryone:
		return "everyone, as on AWS"
	case DenyExceptRoot:
		return "everyone but the root user"
	case DenyAnonymous:
		return "anonymous requests only, as in MinIO"
	}
	return ""
}

// DenyScope returns the scope that the policy has in a bucket without a recorded one, or "" if the
// policy has no Deny for "*". d may be nil.
func (d *Document) DenyScope() DenyScope {
	switch {
	case d.has(deniesEverybody):
		return DenyEveryone
	case d.has(deniesAnonymous):
		return DenyAnonymous
	}
	return ""
}

// DenyScopeOf is like DenyScope, for one statement of the policy.
func (d *Document) DenyScopeOf(ref Statement) DenyScope {
	for _, s := range d.statements {
		if s.index == ref.index {
			return (&Document{statements: []statement{s}}).DenyScope()
		}
	}
	return ""
}

// exempts reports whether a statement of d skips the caller although its Principal matches.
func (d *Document) exempts(s *statement, r *Request) bool {
	switch {
	case r.Principal == "":
		return false
	case r.DenyScope == "", d.bucket == "", !s.principals.all:
		return s.anonymous
	case r.DenyScope == DenyAnonymous:
		return true
	case s.deny:
		return r.DenyScope == DenyExceptRoot && r.Root
	}
	return s.anonymous
}
