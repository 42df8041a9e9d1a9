package analyzer

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// website is the action of a visitor who opens an object on the website of its bucket.
const website = "website"

// synonyms maps everyday words and common S3 operations to their policy actions.
var synonyms = map[string]string{
	"read": "GetObject", "list": "ListBucket", "write": "PutObject", "delete": "DeleteObject", "administer": "PutBucketPolicy", website: "GetObject",
	"headobject": "GetObject", "listobjects": "ListBucket", "listobjectsv2": "ListBucket", "listobjectversions": "ListBucketVersions",
	"listbuckets": "ListAllMyBuckets", "getbucketacl": "GetBucketPolicy",
}

func findAction(name string) (access.Action, error) {
	bare := strings.ToLower(name[strings.IndexByte(name, ':')+1:])
	for _, a := range access.Actions {
		if _, own, _ := strings.Cut(a.Name, ":"); strings.EqualFold(own, cmp.Or(synonyms[bare], bare)) {
			return a, nil
		}
	}
	return access.Action{}, fault.New(fault.Invalid, "unknown action %.100q: use read, list, write, delete, administer, website, a policy action such as s3:GetObject, or an Admin API operation such as api:CreateKey", name)
}

// simulatedRequest provides the condition values of a request.
type simulatedRequest struct {
	caller access.Simulation
	// values has the given and the assumed values, and evaluated has those that a policy used.
	values, evaluated map[string][]string
	// object reads the object's tags and ACL once, and sets readErr if that fails.
	object  func() record.Attributes
	readErr error
}

func (r *simulatedRequest) fact(key string) []string {
	if values, known := r.caller.PrincipalFact(key); known {
		return values
	}

	values, given := r.values[key]
	if name, ok := strings.CutPrefix(key, "s3:existingobjecttag/"); ok && !given {
		for _, tag := range r.object().Tags.List() {
			if tag.Key == name {
				values = []string{tag.Value}
			}
		}
	}

	if _, settable := policy.ConditionKey(key); settable {
		r.evaluated[key] = append([]string{}, values...)
	}
	return values
}

// conditionValues returns the values of a plain HTTP request from an SDK, overridden by the given
// ones.
func (a *Analyzer) conditionValues(in adminv2.AccessCheck, action access.Action) (map[string][]string, error) {
	values := map[string][]string{
		"aws:currenttime": {a.now.UTC().Format(time.RFC3339)}, "aws:epochtime": {strconv.FormatInt(a.now.Unix(), 10)},
		"aws:securetransport": {"false"}, "aws:requestedregion": {a.view.Cluster.Region},
	}
	if in.AccessKeyID != "" || in.AdminTokenID != "" {
		values["s3:signatureversion"], values["s3:authtype"] = []string{"AWS4-HMAC-SHA256"}, []string{"REST-HEADER"}
	}
	if action.Name == "s3:PutObject" {
		values["s3:objectcreationoperation"] = []string{"true"}
	}

	if strings.HasPrefix(action.Name, "s3:ListBucket") && in.Object != "" {
		values["s3:prefix"] = []string{in.Object}
	}
	const maxValues, maxBytes = 50, 1024
	if len(in.Object) > maxBytes {
		return nil, fault.New(fault.Invalid, "an object key has at most %d bytes", maxBytes)
	}

	for name, given := range in.Conditions {
		key, known := policy.ConditionKey(name)
		switch _, ofCaller := access.PrincipalFact("", false, key); {
		case !known:
			return nil, fault.New(fault.Invalid, "unknown condition key %.100q: see docs/reference/access.md", name)
		case ofCaller:
			return nil, fault.New(fault.Invalid, "%s follows from the access key and cannot be set", name)
		case len(given) > maxValues || slices.ContainsFunc(given, func(v string) bool { return len(v) > maxBytes }):
			return nil, fault.New(fault.Invalid, "a condition key has at most %d values of %d bytes", maxValues, maxBytes)
		}
		values[key] = given
	}

	for _, text := range values["aws:sourceip"] {
		if _, err := netip.ParseAddr(text); err != nil {
			return nil, fault.New(fault.Invalid, "aws:SourceIp must be an IP address, not %q", text)
		}
	}
	return values, nil
}

// Check decides a hypothetical request. It reads the object only if its tags or its ACL matter.
// Errors: Invalid; NotFound for a missing bucket, key or token.
func (a *Analyzer) Check(ctx context.Context, rows metaapi.Rows, in adminv2.AccessCheck) (adminv2.AccessDecision, error) {
	return a.check(ctx, rows, in, false)
}

// check is Check. With byPerson, a single sign-on user has the key or token as a role.
func (a *Analyzer) check(ctx context.Context, rows metaapi.Rows, in adminv2.AccessCheck, byPerson bool) (out adminv2.AccessDecision, err error) {
	if in.AccessKeyID != "" && in.AdminTokenID != "" {
		return out, fault.New(fault.Invalid, "specify only one of accessKeyId and adminTokenId")
	}
	if a.namesOperation(in) {
		return a.checkOperation(in, byPerson)
	}

	action, err := findAction(in.Action)
	if err != nil {
		return out, err
	}
	visit := strings.EqualFold(in.Action, website)
	if visit && in.AccessKeyID+in.AdminTokenID != "" {
		return out, fault.New(fault.Invalid, "the visitors of a website are anonymous")
	}

	r := &simulatedRequest{evaluated: map[string][]string{}}
	if r.values, err = a.conditionValues(in, action); err != nil {
		return out, err
	}

	s, err := a.simulate(in)
	b := a.view.Resolve(s.Key, in.Bucket)
	switch {
	case access.Reason(err) != "":
		return a.decision(s.Key, action.Name, nil, err), nil
	case err != nil:
		return out, err
	case in.Bucket == "" && action.Need != access.Known:
		return out, fault.New(fault.Invalid, "%s needs a bucket", action.Name)
	case b == nil && action.Need != access.Known:
		return out, fault.Wrap(fault.NotFound, catalog.ErrNoSuchBucket, "%.100q", in.Bucket)
	case s.Key == nil && action.Signed():
		return adminv2.AccessDecision{Reason: action.Name + " needs an access key"}, nil
	case visit && b.Website == nil:
		return adminv2.AccessDecision{Reason: "the bucket has no website"}, nil
	case visit && (in.Object == "" || strings.HasSuffix(in.Object, "/")):
		in.Object += b.Website.IndexDocument
	}

	ask := access.Ask{Bucket: in.Bucket, Need: action.Need, Action: action.Name, Facts: r.fact, Site: visit}
	if action.OnObject {
		ask.Key = cmp.Or(in.Object, "*")
	}
	if read, ok := strings.CutSuffix(action.Name, "Attributes"); ok {
		ask.Also = []access.Act{{Need: ask.Need, Action: read, Key: ask.Key, Facts: r.fact}}
	}

	r.caller, r.object = s, sync.OnceValue(func() (attributes record.Attributes) {
		if ask.Key != "" && strings.HasPrefix(action.Name, "s3:") {
			attributes, r.readErr = readAttributes(ctx, rows, versions.Location{Bucket: b.ID, Key: ask.Key}, r.values["s3:versionid"])
		}
		return attributes
	})

	rules, err := s.Check(ask)
	if byACL := ask; err != nil && action.ByObjectACL() && !visit {
		byACL.Listed = true
		if more, refused := s.Check(byACL); refused == nil && access.ObjectACLAllows(r.object().Readers, s.Key) {
			rules, err = more, nil
		}
	}

	out = a.decision(s.Key, action.Name, rules, err)
	out.Conditions, out.Notes = r.evaluated, notes(s, b, ask, out.Allowed)
	return out, r.readErr
}

// notes returns the caveats of a decision.
func notes(s access.Simulation, b *catalog.Bucket, ask access.Ask, allowed bool) (all []string) {
	if ask.Key == "*" {
		all = append(all, "No object was named. The decision may differ for objects below a prefix.")
	}
	if allowed && ask.Action == "s3:DeleteObjectVersion" && b.ObjectLock != nil {
		all = append(all, "Object Lock still protects versions under retention or a legal hold.")
	}
	ask.Site = true
	if !allowed && s.Key == nil && ask.Action == "s3:GetObject" {
		if _, err := s.Check(ask); err == nil {
			all = append(all, "Anyone can still read the object through the bucket's website.")
		}
	}
	return all
}

func (a *Analyzer) decision(k *catalog.Key, action string, rules []access.Rule, err error) adminv2.AccessDecision {
	out := adminv2.AccessDecision{Allowed: err == nil, Reason: action + " is allowed"}
	if err != nil {
		out.Reason = err.Error()
		rules = nil
	}
	if d, ok := errors.AsType[*access.Denial](err); ok {
		out.Reason = d.Cause
		if d.Rule != (access.Rule{}) {
			rules = []access.Rule{d.Rule}
		}
	}

	for _, r := range slices.Compact(rules) {
		out.Rules = append(out.Rules, a.describe(r, k))
	}
	return out
}

// readAttributes reads the tags and the ACL of an object, or of the version whose id is given. A
// missing object has neither.
func readAttributes(ctx context.Context, rows metaapi.Rows, at versions.Location, versionID []string) (none record.Attributes, err error) {
	var found *versions.Found
	switch store := (versions.Store{Rows: rows}); {
	case rows == nil:
		err = fault.New(fault.Unavailable, "no metadata service")
	case len(versionID) == 0:
		found, err = store.Latest(ctx, at)
	default:
		if name, ok := record.ParseVersionName(versionID[0]); ok {
			found, err = store.Version(ctx, at, name)
		}
	}

	switch {
	case fault.Is(err, fault.NotFound):
		return none, nil
	case err != nil || found == nil:
		return none, err
	}
	return found.Attributes, nil
}
