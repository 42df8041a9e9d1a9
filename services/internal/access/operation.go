package access

import (
	"cmp"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

// Caller is an authenticated credential that asks for an Operation. The zero Caller is anonymous.
type Caller struct {
	// Configured is set for the admin token in the configuration of an admin process.
	Configured bool
	// Token is a stored admin token.
	Token *catalog.Token
	// Key is the access key whose permissions apply.
	Key *catalog.Key
	// ServiceAccount is set if a service account of Key has signed, and Limited if that or a session has
	// a policy of its own.
	ServiceAccount, Limited bool
	// Temporary is set for temporary credentials of Key.
	Temporary bool
	// Person is set for a single sign-on user who has Token as a role.
	Person bool
}

func (c Caller) String() string {
	switch {
	case c.Configured:
		return catalog.ConfiguredTokenName
	case c.Token != nil:
		return "the admin token " + cmp.Or(c.Token.Name, c.Token.ID)
	case c.ServiceAccount:
		return "a service account of " + c.Key.ID
	case c.Key != nil:
		return c.Key.ID
	}
	return "anonymous"
}

// Operation is a request that concerns no bucket's content: an AdminOperation, a MinIOOperation or an
// STSOperation.
type Operation interface {
	// String names the operation in messages.
	String() string
	// grants returns the rules that allow the operation, or else the reason why there are none.
	grants(c Caller) (Decision, string)
}

// Decision holds the grants that allow an Operation.
type Decision struct {
	Rules []Rule
	// OwnOnly limits the operation to the caller's own user and service accounts.
	OwnOnly bool
}

// Authorize allows an operation only if it finds a grant for it. Errors: Denied, as a *Denial.
func Authorize(c Caller, op Operation) (Decision, error) {
	d, cause := op.grants(c)
	if len(d.Rules) == 0 {
		return Decision{}, &Denial{error: errDenied, Cause: op.String() + " is denied for " + c.String() + ": " + cause}
	}
	return d, nil
}

func granted(m Mechanism) Decision { return Decision{Rules: []Rule{{Mechanism: m}}} }

// AdminOperation is an operation of the Admin API, whether a program or the console calls it.
type AdminOperation struct {
	Name string
	// ReadOnly is set if catalog.ScopeReadOnly includes the operation.
	ReadOnly bool
	// NeedsFullScope is set if the operation leads to all secrets, so that only the scope "*" allows it.
	NeedsFullScope bool
	// NeedsNoScope is set if the operation only describes the caller's own token.
	NeedsNoScope bool
	// Open is set if the operation needs no credential.
	Open bool
	// NotForPeople is set if the result would neither name a person nor end with the person's access.
	NotForPeople bool
}

func (o AdminOperation) String() string { return o.Name }

func (o AdminOperation) grants(c Caller) (d Decision, cause string) {
	switch {
	case o.Open:
		return granted(OpenEndpoint), ""
	case o.NotForPeople && c.Person:
		return d, "single sign-on users cannot call it"
	case c.Configured:
		return granted(ConfiguredToken), ""
	case c.Token == nil:
		return d, "the Admin API needs an admin token"
	case o.NeedsNoScope:
		return granted(ValidCredential), ""
	}

	sufficient, cause := []string{"*", o.Name}, "its scope does not include the operation"
	switch {
	case o.NeedsFullScope:
		sufficient, cause = []string{"*"}, "the operation needs the scope *"
	case o.ReadOnly:
		sufficient = append(sufficient, catalog.ScopeReadOnly)
	}

	for _, scope := range sufficient {
		if slices.Contains(c.Token.Scope, scope) {
			d.Rules = append(d.Rules, Rule{Mechanism: TokenScope, Scope: scope})
		}
	}
	return d, cause
}

// STSOperation is a signed request to STS, such as AssumeRole. Temporary credentials have no more access
// than their key, so a key needs no further grant to obtain them.
type STSOperation string

func (o STSOperation) String() string { return "sts:" + string(o) }

func (o STSOperation) grants(c Caller) (none Decision, cause string) {
	switch {
	case c.Key == nil:
		return none, "STS needs an access key"
	case c.ServiceAccount:
		return none, "it cannot obtain temporary credentials, so use the key of " + c.Key.ID
	case c.Temporary && o == "GetSessionToken":
		return none, "temporary credentials cannot call it"
	}
	return granted(ValidCredential), ""
}
