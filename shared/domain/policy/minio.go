package policy

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A MinIO policy has AWS's syntax and slightly different semantics:
//
//   - A request for a bucket also matches resources that match "bucket/", such as bucket/*.
//   - Some requests need a different action than on AWS: see minioInstead, minioAlso and
//     Request.MinIOAction.
//   - Actions that begin with admin: control the admin API. Their statements have no resources.

// maxJoinedBytes bounds the total size of all policies of one user.
const maxJoinedBytes = 128 << 10

const currentVersion = "2012-10-17"

// OfMinIO merges MinIO policies into one policy for access keys that keeps MinIO's semantics.
// All errors are of type *Error.
func OfMinIO(texts ...[]byte) (*Document, error) {
	text, err := join(texts, func(map[string]json.RawMessage) (bool, error) { return true, nil })
	if err != nil {
		return nil, err
	}
	return parse(text, nil, true)
}

// MinIO reports whether d was made by OfMinIO. d may be nil.
func (d *Document) MinIO() bool { return d != nil && d.minio }

// join returns one document with the statements of all given documents. The callback may change a
// statement, and reports whether to keep the statement.
func join(texts [][]byte, edit func(map[string]json.RawMessage) (bool, error)) ([]byte, error) {
	return joinWithPrincipals(texts, func(s map[string]json.RawMessage) (bool, error) {
		delete(s, "Principal") // MinIO ignores Principal, so users attach bucket policies unchanged
		return edit(s)
	})
}

// joinWithPrincipals is like join, and keeps the element Principal.
func joinWithPrincipals(texts [][]byte, edit func(map[string]json.RawMessage) (bool, error)) ([]byte, error) {
	joined := struct {
		Version   string
		Statement []map[string]json.RawMessage
	}{currentVersion, []map[string]json.RawMessage{}}
	for _, text := range texts {
		statements, err := minioStatements(Respell(text))
		if err != nil {
			return nil, err
		}

		for _, one := range statements {
			var s map[string]json.RawMessage
			if err := json.Unmarshal(one, &s); err != nil || s == nil {
				return nil, malformed("Invalid policy syntax.", "%.100s is not a JSON object", one)
			}

			// MinIO's libraries write unused elements as null or [].
			maps.DeleteFunc(s, func(_ string, v json.RawMessage) bool { return string(v) == "null" || string(v) == "[]" })
			keep, err := edit(s)
			if err != nil {
				return nil, err
			}
			if keep {
				joined.Statement = append(joined.Statement, s)
			}
		}
	}

	text, err := json.Marshal(joined)
	if err != nil {
		return nil, &Error{Detail: err.Error()}
	}
	return text, nil
}

// minioStatements checks the outer elements of a policy, and returns its statements.
func minioStatements(text []byte) ([]json.RawMessage, error) {
	if len(text) > MaxBytes {
		return nil, malformed("", "A policy has at most %d bytes", MaxBytes)
	}

	_, top, err := parseTopLevel(text, "Version", "ID", "Id", "Statement")
	if err != nil {
		return nil, err
	}
	if v := top["Version"]; v != nil && string(v) != `""` && string(v) != `"`+currentVersion+`"` {
		return nil, malformed("The policy must contain a valid version string", "%s", v)
	}
	if top["Statement"] == nil {
		return nil, nil
	}
	return asList(top["Statement"]), nil
}

// adminPrefix is the prefix of the actions of MinIO's admin API.
const adminPrefix = "admin:"

// outsideS3 reports whether an action, in lower case, belongs to one of MinIO's APIs other than S3.
func outsideS3(action string) bool {
	return strings.HasPrefix(action, adminPrefix) || strings.HasPrefix(action, "kms:") || strings.HasPrefix(action, "sts:")
}

// minioInstead maps an AWS action to the action that MinIO checks in its place. Allowing the AWS
// action has no effect. Denying either action refuses the request.
var minioInstead = map[string]string{
	"s3:getobjectversion":           "s3:getobject",
	"s3:deleteobjectversion":        "s3:deleteobject",
	"s3:getobjectversiontagging":    "s3:getobjecttagging",
	"s3:putobjectversiontagging":    "s3:putobjecttagging",
	"s3:deleteobjectversiontagging": "s3:deleteobjecttagging",
}

// minioAlso maps an action to a broader action that includes it in MinIO.
var minioAlso = map[string]string{
	"s3:getobject":                  "s3:getobjectversion",
	"s3:listbucketversions":         "s3:listbucket",
	"s3:putbucketacl":               "s3:putbucketpolicy",
	"s3:getbucketacl":               "s3:getbucketpolicy",
	"s3:getobjectacl":               "s3:getbucketpolicy",
	"s3:getbucketwebsite":           "s3:getbucketpolicy",
	"s3:getbucketlogging":           "s3:getbucketpolicy",
	"s3:getbucketrequestpayment":    "s3:getbucketpolicy",
	"s3:getaccelerateconfiguration": "s3:getbucketpolicy",
}

// parseMinIOActions is like parseActions, for a statement of a MinIO policy.
func (s *statement) parseMinIOActions(names []string, not bool) error {
	const invalid = "Policy has invalid action"
	s.outsideS3 = !not && outsideS3(strings.ToLower(names[0]))
	for _, name := range names {
		switch lower := strings.ToLower(name); {
		case outsideS3(lower) != s.outsideS3:
			return malformed(invalid, "%q: actions of admin:, kms: and sts: need an Action list without those of s3:", name)
		case s.outsideS3:
			s.admin = append(s.admin, glob(lower))
		case s.deny && not && !spelledAsInMinIO(name): // MinIO exempts nothing by such a name
		case !s.actions.addNamed(name, true):
			return malformed(invalid, "%q", name)
		}
	}

	if s.deny && !s.outsideS3 && not != slices.Contains(names, "*") {
		s.admin = []pattern{glob("*")}
	}
	s.exceptActions = not
	s.addMinIOAliases()

	for action, checked := range minioAlso {
		// A wildcard must not grant more than the action that MinIO checks.
		explicit := slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, action) })
		if strings.HasSuffix(checked, "policy") && !explicit && s.actions.has(actionIndex[checked]) == s.deny {
			s.actions.remove(actionIndex[action])
			if s.deny {
				s.actions.add(actionIndex[action])
			}
		}
	}
	return nil
}

// spelledAsInMinIO reports whether a pattern matches some action when case matters.
func spelledAsInMinIO(name string) bool {
	p := glob(strings.Replace(name, "tBucketCors", "tBucketCORS", 1))
	return slices.ContainsFunc(actionNames(), p.matches)
}

// addMinIOAliases turns the actions that a statement names into the actions that it applies to.
func (s *statement) addMinIOAliases() {
	named, not := s.actions, s.exceptActions
	for action, includedIn := range minioAlso {
		if named.has(actionIndex[includedIn]) {
			s.actions.add(actionIndex[action])
		}
	}

	permits := s.deny == not // the named actions are allowed, or exempt from a denial
	for action, checked := range minioInstead {
		if s.actions.has(actionIndex[checked]) {
			s.actions.add(actionIndex[action])
		} else if permits {
			s.actions.remove(actionIndex[action])
		}
	}

	// MinIO also looks for a denial of DeleteObjectVersion.
	if at := actionIndex["s3:deleteobjectversion"]; s.deny && not && !named.has(at) {
		s.actions.remove(at)
	}
	if not {
		s.actions = s.actions.complement()
	}
}

// isClaim reports whether a condition key refers to a claim in an identity provider's token.
// Requests never have such condition keys: see BindClaims.
func isClaim(key string) bool {
	return strings.HasPrefix(key, "jwt:") || strings.HasPrefix(key, "ldap:")
}

func hasClaimVariable(text string) bool {
	return slices.ContainsFunc(strings.Split(text, "${")[1:], isClaim)
}

// skipsClaims reports whether a resource or condition value that depends on an identity token's
// claim may be dropped, so that the value matches nothing. Dropping a value is safe only if the
// statement then grants fewer permissions.
func (s *statement) skipsClaims(inverted bool) bool { return s.minio && !s.deny && !inverted }

// judgeAdmin is like Judge, for an action of MinIO's admin API. Only statements that name actions
// with the prefix "admin:" can allow it. As in MinIO, a Deny of "*" or with NotAction also denies it.
func (d *Document) judgeAdmin(r *Request) Verdict {
	action := &matchText{text: strings.ToLower(r.Action)}
	verdict := Silent
	for i := range d.statements {
		s := &d.statements[i]
		if !slices.ContainsFunc(s.admin, func(p pattern) bool { return p.matches(action) }) || !s.conditionsHold(r) {
			continue
		}
		if !s.outsideS3 && !s.covers(r, []matchText{{text: "/"}}) {
			continue
		}
		if s.deny {
			return Denied
		}
		verdict = Allowed
	}
	return verdict
}

// Canonical returns a form of a policy for comparisons, with sorted keys and arrays:
// MinIO writes sets in random order.
func Canonical(text json.RawMessage) string {
	var object map[string]json.RawMessage
	var array []json.RawMessage
	var members []string
	switch {
	case json.Unmarshal(text, &object) == nil:
		for name, value := range object {
			members = append(members, fmt.Sprintf("%q:%s", name, Canonical(value)))
		}
	case json.Unmarshal(text, &array) == nil:
		for _, value := range array {
			members = append(members, Canonical(value))
		}
	default:
		return string(text)
	}
	slices.Sort(members)
	return fmt.Sprint(members)
}
