package s3

import (
	"context"
	"slices"
	"strings"
	"sync"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// policyResource is the object or version on which an action is authorized.
//
// If a policy needs the object's tags, they are read when the request is admitted, so that a denied
// request does no work. That decision is preliminary. As an objects.Guard, the policyResource then
// gets the tags of the version that the operation really reads or changes, and has the policies
// evaluated again if they differ.
type policyResource struct {
	c *caller
	// admission holds the grants on the resource.
	admission *access.Admission
	at        target
	// version is the requested version id, if hasVersion is set.
	version    string
	hasVersion bool
	// etag is the If-Match precondition that applies to the object, or nil.
	etag []string

	mu      sync.Mutex // guards the following fields
	tags    []objects.Tag
	tagsErr error
	known   bool // tags and tagsErr are set
	used    bool // a policy has asked for the tags
	changed bool // a policy has seen other tags than the current ones
}

// act returns the authorization request for performing an operation on the object or version s.
func (s *policyResource) act(op string, need access.Need) access.Act {
	return access.Act{Need: need, Action: actionOf(op, s.hasVersion), Key: s.at.key, Resource: s}
}

// ask is like act, for a request that consists of a single action.
func (s *policyResource) ask(op string, need access.Need) access.Ask {
	return access.Ask{Bucket: s.at.bucket, Need: need, Action: actionOf(op, s.hasVersion), Key: s.at.key, Resource: s}
}

// location returns the resource's location in bucket b, guarded by the policies.
func (s *policyResource) location(b *catalog.Bucket) objects.Location {
	return objects.Location{Bucket: b.ID, Key: s.at.key, VersionID: s.version, Guard: s}
}

// Fact implements access.Resource.
func (s *policyResource) Fact(key string) ([]string, error) {
	if name, ok := strings.CutPrefix(key, existingTag); ok {
		tags, err := s.existingTags()
		return tagValues(tags, name), err
	}

	switch {
	case key == policy.MinIOFact+requestTagKeys: // MinIO gives a read the keys of the object's tags
		tags, err := s.existingTags()
		return tagKeys(tags), err
	case key == "s3:versionid" && s.hasVersion:
		return versionSpellings(s.version), nil
	case key == "s3:if-match" && s.etag != nil:
		return etagSpellings(s.etag[0]), nil
	case key == "s3:versionid", key == "s3:if-match":
		return nil, nil
	}
	return s.c.storedFact(key)
}

// existingTags returns the object's tags for a policy. It reads them only if they are not known yet.
func (s *policyResource) existingTags() ([]objects.Tag, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !s.known {
		s.tags, s.tagsErr = s.readTags()
		s.known = true
	}
	s.used = true
	return s.tags, s.tagsErr
}

func (s *policyResource) readTags() ([]objects.Tag, error) {
	b := s.c.api.View().Resolve(s.c.key, s.at.bucket)
	if b == nil || s.at.key == "" {
		return nil, nil
	}

	info, err := s.c.api.lookups().Head(s.c.ctx, objects.Location{Bucket: b.ID, Key: s.at.key, VersionID: s.version})
	if fault.Is(err, fault.NotFound) {
		return nil, nil
	}
	return info.Tags, err
}

// lookups returns the store for reading the value of a policy condition. It does not use the caller's
// admission, because checking the admission may need that same value, which would deadlock.
func (a *API) lookups() objects.Store { return a.Store.For(objects.Internal()) }

// setTags sets the tags that all later evaluations see.
func (s *policyResource) setTags(tags []objects.Tag, unreadable error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.used && (unreadable != nil || !slices.Equal(tags, s.tags)) {
		s.changed = true
	}
	s.tags, s.tagsErr = tags, unreadable
	s.known = true
}

// tagsChanged reports whether a decision was based on outdated tags. It then stays true, so that the
// retry of a denied write is denied too.
func (s *policyResource) tagsChanged() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed
}

// UsesTags implements objects.Guard.
func (s *policyResource) UsesTags() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}

// Check implements objects.Guard.
func (s *policyResource) Check(ctx context.Context, tags []objects.Tag, unreadable error) error {
	s.setTags(tags, unreadable)
	if !s.tagsChanged() {
		return nil
	}
	return s.admission.Recheck(ctx, s)
}

// aclReadGuard guards a read that either a policy or the object's ACL may allow.
type aclReadGuard struct{ c *call }

// UsesTags implements objects.Guard.
func (g aclReadGuard) UsesTags() bool { return g.c.resource.UsesTags() }

// Check implements objects.Guard. deniedByObjectACL completes the decision.
func (g aclReadGuard) Check(ctx context.Context, tags []objects.Tag, unreadable error) (err error) {
	g.c.resource.setTags(tags, unreadable)
	if g.c.resource.tagsChanged() {
		g.c.needsObjectACL, err = g.c.admission.RecheckRead(ctx)
	}
	return err
}

// tagSourceGuard guards the source of a copy that inherits the source's tags.
type tagSourceGuard struct{ *policyResource }

// Check implements objects.Guard. If the source has tags, the caller must be allowed to read them,
// and to put them on the target.
func (g tagSourceGuard) Check(ctx context.Context, tags []objects.Tag, unreadable error) error {
	if err := g.policyResource.Check(ctx, tags, unreadable); err != nil {
		return err
	}
	if g.tagsChanged() { // they are the target's s3:RequestObjectTag
		if err := g.admission.Recheck(ctx, g.c.resource); err != nil {
			return err
		}
	}
	if len(tags) == 0 {
		return nil
	}

	read := g.ask("GetObjectTagging", access.Read)
	read.MinIOAction = "s3:GetObject"
	put := g.c.resource.ask(putTagging, access.Write)
	put.MinIOAction = "s3:" + putAction

	for _, ask := range []access.Ask{read, put} {
		granted, err := g.admission.Optional(ask)
		if err != nil {
			return err
		}
		if !granted {
			return denied("copying tags needs s3:GetObjectTagging on the source and s3:PutObjectTagging on the target")
		}
	}
	return nil
}
