package policy

import (
	"slices"
	"strings"
)

// Bound selects how a set of requests is evaluated. The requests differ in the condition keys for
// which Request.Facts returns Judged, and with Request.KeyIsPrefix in their object keys.
type Bound uint8

const (
	// Exact evaluates a single request.
	Exact Bound = iota
	// Possibly gives an upper bound: if it does not allow the set, no request in the set is allowed.
	Possibly
	// Certainly gives a lower bound: if it allows the set, every request in the set is allowed.
	Certainly
)

// assumesApplies reports whether a statement counts if it may apply to only some of the requests.
func (b Bound) assumesApplies(deny bool) bool { return deny == (b == Certainly) }

func isUnknown(values []string) bool { return len(values) == 1 && &values[0] == &Judged[0] }

func (c *condition) hasUnknownVariable(r *Request) bool {
	return slices.ContainsFunc(c.operands, func(o operand) bool { return o.text.firstUnknown(r) >= 0 })
}

// firstUnknown returns the index of the first variable with an unknown value, or -1.
func (t *template) firstUnknown(r *Request) int {
	return slices.IndexFunc(t.parts, func(p part) bool { return p.variable != "" && isUnknown(r.values(p.variable)) })
}

// knownPart substitutes the variables of t up to the first unknown one, and reports whether the
// result is all of t. The pattern is nil if a variable has no value.
func (t *template) knownPart(r *Request) (p pattern, whole bool) {
	known, end := *t, t.firstUnknown(r)
	if end >= 0 {
		known = template{fixed: literal(""), parts: t.parts[:end]}
	}
	p, _ = known.fill(r, maxJoinedBytes)
	return p, end < 0
}

// literalPrefix returns the text before the first wildcard, and whether there is a wildcard.
func (p pattern) literalPrefix() (prefix string, wildcard bool) {
	if i := slices.Index(p[0].runes, anyOne); i >= 0 {
		return string(p[0].runes[:i]), true
	}
	return p[0].text + string(p[0].runes), len(p) > 1
}

// matchesResource is like template.matches for a resource of the statement. If the resource may
// match only some of a set of requests, Request.Bound decides.
func (s *statement) matchesResource(t *template, name *matchText, r *Request) (fits, filled bool) {
	if r.Bound == Exact {
		return t.matches(name, r)
	}

	p, whole := t.knownPart(r)
	if p == nil {
		return false, false
	}
	if whole && !r.KeyIsPrefix {
		return p.matches(name), true
	}
	if endsWithStar := len(p) > 1 && p[len(p)-1:].minLength() == 0; whole && endsWithStar && p.matches(name) {
		return true, true
	}

	prefix, wildcard := p.literalPrefix()
	some := name.text == prefix || (wildcard || !whole) && strings.HasPrefix(name.text, prefix) ||
		r.KeyIsPrefix && r.WholeSubtree && strings.HasPrefix(prefix, name.text)
	return some && r.Bound.assumesApplies(s.deny) != s.exceptResources, whole || r.Bound == Possibly
}

// Prefixes returns the object key prefixes at which the policy's verdict can change, for the
// principal and the bucket of r. The result is empty if no statement can apply to them. d may be
// nil.
func (d *Document) Prefixes(r Request) (prefixes []string) {
	if d == nil {
		return nil
	}

	r.Key, r.KeyIsPrefix = "", true
	buckets := d.resources(&r)
	for i := range d.statements {
		s := &d.statements[i]
		if !s.principals.include(r.Principal) {
			continue
		}
		if s.exceptResources {
			prefixes = append(prefixes, "")
		}

		for j := range s.resources {
			p, _ := s.resources[j].knownPart(&r)
			if p == nil {
				continue
			}
			start, _ := p.literalPrefix()
			for _, bucket := range buckets {
				if prefix, inside := strings.CutPrefix(start, bucket.text); inside {
					prefixes = append(prefixes, prefix)
				} else if strings.HasPrefix(bucket.text, start) {
					prefixes = append(prefixes, "")
				}
			}
		}
	}
	return prefixes
}
