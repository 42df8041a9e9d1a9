package analyzer

import (
	"slices"
	"strings"

	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/record"
)

// The prefixes of the actions that name an access.Operation.
const (
	adminAPIPrefix = "api"
	minioPrefix    = "admin"
	stsPrefix      = "sts"
)

// stsOperations are the signed requests to STS.
var stsOperations = []string{"AssumeRole", "GetSessionToken", "GetCallerIdentity"}

// splitAction returns the lower-case prefix of an action, which may be empty, and its name.
func splitAction(action string) (prefix, name string) {
	prefix, name, found := strings.Cut(action, ":")
	if !found {
		return "", action
	}
	return strings.ToLower(prefix), name
}

// namesOperation reports whether a check is about an access.Operation. Some names without a prefix, such as
// CreateBucket, exist in S3 and in the Admin API. They mean the latter only for an admin token.
func (a *Analyzer) namesOperation(in adminv2.AccessCheck) bool {
	prefix, name := splitAction(in.Action)
	if prefix != "" {
		return prefix == adminAPIPrefix || prefix == minioPrefix || prefix == stsPrefix
	}
	_, inAdminAPI := a.adminOperation(name)
	_, notInS3 := findAction(name)
	return inAdminAPI && (notInS3 != nil || in.AdminTokenID != "")
}

func (a *Analyzer) adminOperation(name string) (op access.AdminOperation, found bool) {
	for _, op := range a.Operations {
		if strings.EqualFold(op.Name, name) {
			return op, true
		}
	}
	return op, false
}

func (a *Analyzer) findOperation(action string, facts func(string) []string) (access.Operation, error) {
	switch prefix, name := splitAction(action); prefix {
	case stsPrefix:
		i := slices.IndexFunc(stsOperations, func(known string) bool { return strings.EqualFold(known, name) })
		if i < 0 {
			return nil, fault.New(fault.Invalid, "unknown STS action %.100q: use one of %s. For AssumeRoleWithWebIdentity, check the person's access to a bucket", name, strings.Join(stsOperations, ", "))
		}
		return access.STSOperation(stsOperations[i]), nil
	case minioPrefix:
		if strings.EqualFold(name, "Prometheus") {
			return access.MinIOMetrics{NoRootUser: len(a.view.Owners()) == 0}, nil
		}
		op, found := access.MinIOAction(name, facts)
		if !found {
			return nil, fault.New(fault.Invalid, "no command of mc admin needs the action %.100q. For an operation of the Admin API, write %s:%.100s", action, adminAPIPrefix, name)
		}
		return op, nil
	default:
		op, found := a.adminOperation(name)
		if !found {
			return nil, fault.New(fault.Invalid, "the Admin API has no operation %.100q: see /v2/openapi.json", name)
		}
		return op, nil
	}
}

// checkOperation is check for the Admin API, MinIO's admin API and STS.
func (a *Analyzer) checkOperation(in adminv2.AccessCheck, byPerson bool) (out adminv2.AccessDecision, err error) {
	r := &simulatedRequest{evaluated: map[string][]string{}}
	r.values, err = a.conditionValues(in, access.Action{})
	if err != nil {
		return out, err
	}
	op, err := a.findOperation(in.Action, r.fact)
	if err != nil {
		return out, err
	}

	caller, err := a.authenticate(in)
	switch {
	case access.Reason(err) != "":
		return a.decision(nil, op.String(), nil, err), nil
	case err != nil:
		return out, err
	}

	caller.Person, caller.Temporary = byPerson, byPerson // a person never gets the secret of a role
	r.caller.Key = caller.Key
	r.object = func() (none record.Attributes) { return none }
	allowed, err := access.Authorize(caller, op)

	out = a.decision(caller.Key, op.String(), allowed.Rules, err)
	out.Conditions = r.evaluated
	if allowed.OwnOnly {
		out.Notes = append(out.Notes, "It is allowed only for the caller's own user and service accounts.")
	}
	return out, nil
}
