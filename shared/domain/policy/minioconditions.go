package policy

import (
	"regexp"
	"slices"
	"strings"
)

// MinIOFact is the prefix under which Request.Facts may return the values that MinIO could give a
// condition key, if they differ from Hangar's. Each value is an alternative.
const MinIOFact = "minio "

// emptyInMinIO lists the condition keys that are the empty string in MinIO, where they are absent
// on AWS.
var emptyInMinIO = []string{"aws:referer", "aws:useragent", "aws:userid", "aws:username", "s3:authtype", "s3:signatureversion", "s3:versionid"}

// holdsInMinIO evaluates a condition of a MinIO policy. Where several results are possible, it
// returns the one that grants less. For the policy of a user, AWS's result is among them, because
// earlier releases used it and an upgrade must not widen access.
func (c *condition) holdsInMinIO(values []string, r *Request) bool {
	if !c.anonymous && c.holdsFor(values, r) == c.deny {
		return c.deny
	}
	for _, alternative := range minioValues(c.key.name, values, r) {
		if !isUnknown(alternative) && c.compareAsMinIO(alternative, r) == c.deny {
			return c.deny
		}
	}
	return !c.deny
}

// minioValues returns the alternative lists of values that MinIO could give a condition key.
func minioValues(key string, values []string, r *Request) [][]string {
	const existing, requested = "s3:existingobjecttag/", "s3:requestobjecttag/"
	all := [][]string{values}
	// MinIO has one set of tags for both keys: the object's in a read, and otherwise the request's.
	// In a copy it sees neither the tags of the source nor those that are copied from it.
	tags := strings.Contains(key, "objecttag")
	reads := tags && slices.Contains(readsTagsInMinIO, strings.Replace(r.Action, "Version", "", 1))
	if tags {
		if source := r.values("s3:x-amz-copy-source"); len(source) > 0 && !isUnknown(source) {
			all = append(all, nil)
			reads = false
		}
	}

	switch {
	case key == "s3:requestobjecttagkeys" && !reads:
		return all
	case len(values) == 0 && slices.Contains(emptyInMinIO, key):
		return [][]string{{""}}
	case strings.HasPrefix(key, existing) && !reads:
		return append(all, r.values(requested+key[len(existing):]))
	case strings.HasPrefix(key, requested) && reads:
		return append(all, r.values(existing+key[len(requested):]))
	case key == "s3:x-amz-content-sha256" && !slices.Contains(r.values("s3:authtype"), "REST-HEADER"),
		key == "s3:object-lock-remaining-retention-days" && r.Action != "s3:PutObjectRetention":
		return append(all, nil)
	}

	if others := r.values(MinIOFact + key); !isUnknown(others) {
		all = slices.AppendSeq(all, slices.Chunk(others, 1))
	}
	return all
}

var readsTagsInMinIO = []string{"s3:GetObject", "s3:GetObjectTagging", "s3:DeleteObjectTagging"}

// compareAsMinIO applies the operator as MinIO does. MinIO negates after applying a set qualifier,
// and no comparison of numbers or dates holds for a missing value.
func (c *condition) compareAsMinIO(values []string, r *Request) bool {
	if missing := len(values) == 0 || values[0] == ""; missing && (c.ordered || c.ifExists) {
		return c.ifExists
	}
	positive := *c
	positive.negated = false
	return positive.holdsFor(values, r) != c.negated
}

// minioVariable matches the policy variables that MinIO substitutes, in exactly this spelling.
var minioVariable = regexp.MustCompile(`\$\{(aws:(Referer|SourceIp|UserAgent|SecureTransport|CurrentTime|EpochTime|principaltype|userid|username)|` +
	`s3:(signatureversion|authType|signatureAge|LocationConstraint))\}`)

// ignoresValue reports whether a resource or condition value would grant access through a variable
// that MinIO takes literally.
func (s *statement) ignoresValue(text string, inverted bool) bool {
	return (s.minio || s.anonymous) && s.deny == inverted && strings.Contains(minioVariable.ReplaceAllString(text, ""), "${")
}

// matchesInMinIO corrects the match of a resource where MinIO grants less. MinIO compares wildcards
// with "bucket/" in a user's policy, and lets a resource without wildcards match "name/" too.
func (s *statement) matchesInMinIO(fits bool, t *template, name string, r *Request) bool {
	switch grants := s.deny == s.exceptResources; {
	case grants && fits && s.minio && !strings.Contains(name, "/"):
		return !t.hasWildcard()
	case !grants && !fits && !r.KeyIsPrefix && strings.HasSuffix(name, "/") && !t.hasWildcard():
		fits, _ = t.matches(&matchText{text: name[:len(name)-1]}, r)
	}
	return fits
}

// permitsObjectACL is false for a request on an object's ACL that only a wildcard allows, unless the
// policy also allows the action on the bucket policy that MinIO checks instead.
func (d *Document) permitsObjectACL(r *Request) bool {
	verb, rest, _ := strings.Cut(r.Action, "Object")
	if !strings.HasSuffix(rest, "Acl") || strings.Contains(d.text, r.Action) || len(r.values("s3:objectcreationoperation")) > 0 || r.MinIOAction != "" {
		return true
	}
	instead := *r
	instead.Action, instead.Key, instead.KeyIsPrefix = verb+"BucketPolicy", "", false
	return d.Judge(&instead) == Allowed
}

func (t *template) hasWildcard() bool {
	wild := func(p pattern) bool { return len(p) > 1 || len(p) == 1 && p[0].runes != nil }
	return wild(t.fixed) || slices.ContainsFunc(t.parts, func(p part) bool { return wild(p.pattern) })
}

// StricterThanMinIO describes the parts by which the policy may deny a request that MinIO
// allows. The result is empty if there are none.
func (d *Document) StricterThanMinIO() string {
	var parts []string
	for _, s := range d.statements {
		// Only "*" and NotAction reach beyond S3. In MinIO they also grant admin commands.
		if s.minio && !s.deny && s.actions.has(actionIndex["k2v:readindex"]) && s.covers(&Request{}, []matchText{{text: "/"}}) {
			parts = append(parts, `admin commands under "*" or NotAction`)
		}
		for _, c := range s.conditions {
			name, r := c.key.name, &Request{}
			uncertain := name == "aws:principaltype" && !s.anonymous || name == "s3:x-amz-content-sha256" || strings.Contains(name, "objecttag")
			differs := c.negated && c.qualifier != single || c.holdsFor(nil, r) != c.compareAsMinIO(minioValues(name, nil, r)[0], r)
			if uncertain || name == "aws:sourceip" || differs && !s.anonymous {
				parts = append(parts, "conditions on "+name)
			}
		}
	}

	slices.Sort(parts)
	if len(parts) == 0 {
		return ""
	}
	return "may be stricter than in MinIO for " + strings.Join(slices.Compact(parts), ", ") + ": see docs/reference/import.md#permissions"
}
