package policy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// anonymousSid begins the Sid of each statement that was imported from a MinIO bucket policy. Such a
// statement keeps MinIO's meaning, and applies only to anonymous requests. A Condition could say the
// latter too, but `mc anonymous` would then neither show nor remove the statement.
const anonymousSid = "MinIOAnonymous"

// adaptAnonymousActions gives the actions of an imported statement MinIO's meaning. It runs after
// the statement has been validated by AWS's rules, so that earlier releases can read the policy.
func (s *statement) adaptAnonymousActions() {
	if s.exceptActions {
		s.actions = s.actions.complement()
	}
	s.addMinIOAliases()
	for i, a := range catalogue {
		if !s.deny && (strings.HasPrefix(a.name, "k2v:") || strings.HasSuffix(a.name, "Acl")) {
			s.actions.remove(i)
		}
	}
}

// FromMinIOBucket converts a MinIO bucket policy, so that it allows nothing that MinIO refused. The
// document is nil if no statement is left. The list describes each statement that had an effect in
// MinIO and is left out. A Deny that cannot be converted is an error. All errors are of type *Error.
func FromMinIOBucket(text []byte, bucket string) (d *Document, dropped []string, err error) {
	number, kept := 0, 0
	converted, err := joinWithPrincipals([][]byte{text}, func(s map[string]json.RawMessage) (bool, error) {
		number++
		if !namesAnonymous(s["Principal"]) {
			return false, nil
		}

		s["Principal"] = json.RawMessage(`{"AWS":["*"]}`)
		s["Sid"] = fmt.Appendf(nil, `"%s%d%s`, anonymousSid, number, cmp.Or(strings.TrimPrefix(string(s["Sid"]), `"`), `"`))
		keep, err := convertAnonymous(s, bucket)
		if err != nil && string(s["Effect"]) == `"Allow"` {
			dropped = append(dropped, fmt.Sprintf("statement %d: %s", number, err))
			err = nil
		}
		if keep {
			kept++
		}
		return keep, err
	})
	if err == nil && kept > 0 {
		d, err = ForBucket(converted, bucket)
	}
	return d, dropped, err
}

// AsInMinIO converts a bucket policy with a Deny for "*" as a takeover does, so that it concerns only
// anonymous requests. It returns d if the conversion would lift a Deny for named users, or a Deny for
// everyone in the previous policy, which may be nil.
func (d *Document) AsInMinIO(previous *Document) (*Document, error) {
	if !d.has(deniesEverybody) || d.has(deniesNamedUsers) || previous.has(deniesEverybody) {
		return d, nil
	}

	converted, _, err := FromMinIOBucket([]byte(d.text), d.bucket) // d is valid, so nothing is dropped
	if converted != nil {
		converted.written = d.text
	}
	return cmp.Or(converted, d), err
}

// has reports whether any statement matches. d may be nil.
func (d *Document) has(match func(statement) bool) bool {
	return d != nil && slices.ContainsFunc(d.statements, match)
}

func deniesEverybody(s statement) bool { return s.deny && s.principals.all && !s.anonymous }

func deniesAnonymous(s statement) bool { return s.deny && s.anonymous }

func deniesNamedUsers(s statement) bool { return s.deny && (!s.principals.all || s.principals.except) }

// NamesSlashKeys reports whether the policy names keys of the bucket that begin with a slash. d may
// be nil.
func (d *Document) NamesSlashKeys(bucket string) bool {
	return d != nil && strings.Contains(d.text, ":::"+bucket+"//")
}

// Written is like String, but undoes AsInMinIO.
func (d *Document) Written() string { return cmp.Or(d.written, d.text) }

// namesAnonymous reports whether a Principal matches the empty user name.
func namesAnonymous(principal json.RawMessage) bool {
	var kinds struct{ AWS json.RawMessage }
	if json.Unmarshal(principal, &kinds) == nil {
		principal = kinds.AWS
	}
	return slices.ContainsFunc(asList(principal), func(name json.RawMessage) bool { return len(name) > 0 && strings.Trim(string(name), `"*`) == "" })
}

// convertAnonymous validates a statement. If the statement is a Deny or has actions that only MinIO
// knows, its actions are first rewritten as AWS's, which earlier releases enforce too.
func convertAnonymous(s map[string]json.RawMessage, bucket string) (keep bool, err error) {
	validate := func() error {
		text, err := json.Marshal(s)
		if err == nil {
			_, err = parseStatement(text, &bucket, true, false)
		}
		return err
	}
	if string(s["Effect"]) == `"Deny"` && s["Action"] != nil || validate() != nil {
		if keep, err := translateStatement(s); !keep {
			return false, err
		}
	}
	err = validate()
	return err == nil, err
}

// MayExceedMinIO reports whether a bucket policy with AWS's meaning can open data that the same
// text protects in MinIO. d may be nil.
func (d *Document) MayExceedMinIO() bool {
	return d != nil && slices.ContainsFunc(d.statements, func(s statement) bool {
		conditional := slices.ContainsFunc(s.conditions, func(c condition) bool { return c.key.name != "s3:prefix" })
		onlyVersions := s.actions.has(actionIndex["s3:deleteobjectversion"]) && !s.actions.has(actionIndex["s3:deleteobject"])
		return !s.anonymous && (s.deny || !s.principals.all || s.exceptActions || conditional || onlyVersions)
	})
}
