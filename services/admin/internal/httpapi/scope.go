package httpapi

import (
	"net/http"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

const (
	// scopeMetrics in a token's scope opens /metrics.
	scopeMetrics = "Metrics"
	// ownToken describes the token of the request.
	ownToken = "GetCurrentAdminTokenInfo"
	// consoleLink creates a sign-in link.
	consoleLink = "CreateConsoleLink"
)

// fullScopeOperations need the scope "*". A joined machine and an added disk get all secrets, a recovery
// adds disks and changes objects in every bucket, and a sign-in link has full access.
var fullScopeOperations = []string{"InviteMachine", "UpdateDisks", "PlanRecovery", "ApplyRecovery", "MergeControlState", "MergeRecoverySources", "ReadFormerContent", consoleLink}

// adminOperations describes each operation to package access, by name. The metrics are open unless a
// metrics token is configured.
func adminOperations(all []operation, openMetrics bool) map[string]access.AdminOperation {
	documented := slices.Clone(special)
	for _, o := range all {
		documented = append(documented, o.Operation)
	}

	readOnly := readOnlyOperations(all)
	described := map[string]access.AdminOperation{}
	for _, o := range documented {
		described[o.Name] = access.AdminOperation{
			Name: o.Name, ReadOnly: slices.Contains(readOnly, o.Name), NeedsFullScope: slices.Contains(fullScopeOperations, o.Name),
			NeedsNoScope: o.Name == ownToken, Open: o.Open || o.Name == scopeMetrics && openMetrics, NotForPeople: o.Name == consoleLink,
		}
	}
	return described
}

// allows reports whether a caller has a grant for an operation.
func (s *Server) allows(caller access.Caller, operation string) bool {
	_, err := access.Authorize(caller, s.operations[operation])
	return err == nil
}

// callerOf returns the credential as which a console session acts.
func callerOf(v *control.View, session console.Session) access.Caller {
	switch session.Kind {
	case console.ByConfigured:
		return access.Caller{Configured: true}
	case console.ByToken:
		return access.Caller{Token: v.Token(session.ID), Person: session.Person != ""}
	case console.ByKey:
		return access.Caller{Key: v.Key(session.ID)}
	}
	return access.Caller{}
}

// allowedOperations returns the sorted names of the operations that a caller may call.
func (s *Server) allowedOperations(caller access.Caller) []string {
	names := []string{}
	for name := range s.operations {
		if s.allows(caller, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

var noSecretScope = &apiError{http.StatusForbidden, "AccessDenied", "this admin token cannot reveal secret keys: its scope needs " + catalog.ScopeKeySecrets}

// mayRevealSecrets reports whether the caller may read the secrets of existing access keys. Unlike
// GetKeyInfo without secrets, that is not read-only.
func mayRevealSecrets(c call) bool {
	_, err := access.Authorize(access.Caller{Configured: c.token == nil, Token: c.token}, access.AdminOperation{Name: catalog.ScopeKeySecrets})
	return err == nil
}
