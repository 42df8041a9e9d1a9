package policy

import (
	"slices"
	"strings"
	"sync"
)

// Verdict is the result of evaluating a policy for a request.
type Verdict uint8

// The verdicts. A request is allowed if some policy allows it and none denies it.
const (
	// Silent means that no statement applies to the request.
	Silent Verdict = iota
	Allowed
	Denied
)

// And combines the verdicts of two policies. Denied overrides Allowed, which overrides Silent.
func (v Verdict) And(other Verdict) Verdict { return max(v, other) }

// Request is the input of a policy evaluation.
type Request struct {
	// Action is the requested action, such as s3:GetObject.
	Action string
	// MinIOAction, if set, is the action that MinIO checks for the same request. A statement of a
	// MinIO policy applies if it names either Action or MinIOAction.
	MinIOAction string
	// Principal is the id of the access key, or empty for an anonymous request.
	Principal string
	// Root is true if the caller is the root user.
	Root bool
	// DenyScope is the scope that is recorded for the bucket, if any. Only bucket policies use it.
	DenyScope DenyScope
	// Buckets lists all names of the bucket, so that an alias cannot evade a Deny. The list is empty
	// if the request has no bucket. Bucket policies ignore the list.
	Buckets []string
	// BucketID, if set, is the entry of Buckets that is the bucket's id. Ids are random, so a pattern
	// such as db* does not allow access by matching an id, unless the bucket has no other name.
	BucketID string
	// Key is the object key, or the partition key of a K2V item. Key is empty for a request on the
	// bucket itself.
	Key string
	// Facts returns the values of a condition key, or no values if the request lacks the key.
	// Condition keys are in lower case, except for the tag name after a slash.
	Facts func(key string) []string
	// Seen, if set, caches condition results across all actions of one client request.
	Seen *Seen
	// Bound, if set, makes the request stand for a set of requests.
	Bound Bound
	// KeyIsPrefix, together with Bound, makes Key stand for the objects below one of the prefixes
	// from Document.Prefixes, except for the objects below a longer one. WholeSubtree includes those.
	KeyIsPrefix, WholeSubtree bool
}

// Judged is the value that Request.Facts returns for a condition key that was already evaluated for
// an earlier request. A condition on such a key holds in an Allow statement and fails in a Deny
// statement.
var Judged = []string{"judged before"}

// AllJudged returns the Request.Facts function for a request that a gateway has already evaluated
// with the real values. Only the policy variables that name the principal have values.
func AllJudged(principal string) func(key string) []string {
	return func(key string) []string {
		if key == "aws:username" || key == "aws:userid" {
			return []string{principal}
		}
		return Judged
	}
}

// Seen caches the results of conditions that are the same for all actions of a request. It is safe
// for concurrent use.
type Seen struct{ conditions sync.Map }

func (r *Request) holds(c *condition) bool {
	if r.Seen == nil || !c.constantPerRequest() {
		return c.holds(r)
	}
	if known, ok := r.Seen.conditions.Load(c); ok {
		return known.(bool)
	}
	holds := c.holds(r)
	r.Seen.conditions.Store(c, holds)
	return holds
}

func (r *Request) values(key string) []string {
	if r.Facts == nil {
		return nil
	}
	return r.Facts(key)
}

// Judge evaluates the policy d for a request. An unknown action is denied.
func (d *Document) Judge(r *Request) Verdict {
	verdict, _ := d.Explain(r, nil)
	return verdict
}

// Explain is like Judge, and also returns the Deny statement that applies, if any. Unless allowing
// is nil, the Allow statements that apply are appended to it.
func (d *Document) Explain(r *Request, allowing *[]Statement) (Verdict, Statement) {
	if d.minio && strings.HasPrefix(r.Action, adminPrefix) {
		return d.judgeAdmin(r), Statement{}
	}

	at, ok := actionIndex[strings.ToLower(r.Action)]
	if !ok {
		return Denied, Statement{}
	}

	other := at
	if r.MinIOAction != "" {
		other = actionIndex[strings.ToLower(r.MinIOAction)]
	}

	resources := d.resources(r)
	verdict := Silent
	for i := range d.statements {
		s := &d.statements[i]
		named := s.actions.has(at) || (s.minio || s.anonymous) && s.actions.has(other)
		if (s.minio || s.anonymous) && !s.deny && r.MinIOAction == "s3:ListenBucketNotification" {
			named = s.actions.has(other) // in MinIO, permission to list is not enough
		}
		if verdict == Allowed && !s.deny && allowing == nil || !named || d.exempts(s, r) || !s.applies(r, resources) {
			continue
		}
		if s.deny {
			return Denied, Statement{d.text, s.index, s.sid}
		}

		verdict = Allowed
		if allowing != nil {
			*allowing = append(*allowing, Statement{d.text, s.index, s.sid})
		}
	}

	if verdict == Allowed && d.minio && !d.permitsObjectACL(r) {
		verdict = Silent
	}
	return verdict, Statement{}
}

// resources returns all resource names of the request's bucket or object.
func (d *Document) resources(r *Request) []matchText {
	buckets := r.Buckets
	if d.bucket != "" {
		buckets = []string{d.bucket}
	}

	names := make([]matchText, max(1, len(buckets)))
	for i, bucket := range buckets {
		names[i].text = bucket
		if r.Key != "" || r.KeyIsPrefix {
			names[i].text += "/" + r.Key
		}
	}

	if d.bucket == "" && r.BucketID != "" && slices.ContainsFunc(buckets, func(name string) bool { return !r.isID(name) }) {
		for i, bucket := range buckets {
			names[i].byID = r.isID(bucket)
		}
	}
	if d.minio && r.Key == "" && !r.KeyIsPrefix {
		for _, name := range names {
			names = append(names, matchText{text: name.text + "/", byID: name.byID})
		}
	}
	return names
}

// isID reports whether a name of the bucket is the bucket's id, in any spelling.
func (r *Request) isID(name string) bool {
	return len(name) >= len(r.BucketID) && strings.EqualFold(name[:len(r.BucketID)], r.BucketID)
}

func (s *statement) applies(r *Request, resources []matchText) bool {
	return s.principals.include(r.Principal) && s.covers(r, resources) && s.conditionsHold(r)
}

func (s *statement) conditionsHold(r *Request) bool {
	for i := range s.conditions {
		if !r.holds(&s.conditions[i]) {
			return false
		}
	}
	return true
}

// covers reports whether the statement's Resource or NotResource applies to the request. The given
// resource names are alternative names of one bucket or object.
func (s *statement) covers(r *Request, resources []matchText) bool {
	for i := range s.resources {
		for j := range resources {
			if resources[j].byID && s.deny == s.exceptResources && !r.isID(s.resources[i].start()) {
				continue
			}

			fits, filled := s.matchesResource(&s.resources[i], &resources[j], r)
			if s.minio || s.anonymous {
				fits = s.matchesInMinIO(fits, &s.resources[i], resources[j].text, r)
			}
			if fits {
				return !s.exceptResources
			}
			if !filled && s.exceptResources && !s.deny {
				return false // a variable has no value, so the exclusion is unknown
			}
		}
	}
	return s.exceptResources
}

// include reports whether the Principal or NotPrincipal element applies to an access key. The key
// id is empty for anonymous requests.
func (p *principals) include(id string) bool {
	switch {
	case p.all:
		return !p.except
	case id == "":
		return p.except
	}
	return p.ids[id] != p.except
}
