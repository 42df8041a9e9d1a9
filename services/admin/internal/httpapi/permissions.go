package httpapi

import (
	"context"
	"iter"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/analyzer"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/setting"
)

// bucketPermissions tells the file browser which actions to offer. Gateways still decide each request.
type bucketPermissions struct {
	// ID and Versioning are set only if the session has some access to the bucket.
	ID         string                   `json:"id,omitempty"`
	Versioning setting.Versioning       `json:"versioning"`
	Prefixes   []analyzer.PrefixActions `json:"prefixes,omitempty"`
	// WritesSomewhere is set if the session may write to some bucket, so that it can copy files.
	WritesSomewhere bool `json:"writesSomewhere"`
}

// simulateSession returns the caller as which the session's S3 requests are authorized.
func (s *Server) simulateSession(ctx context.Context, c *fiber.Ctx) (*control.View, access.Simulation, error) {
	session, err := s.session(c)
	if err != nil {
		return nil, access.Simulation{}, err
	}
	k, err := s.signingKey(ctx, c, session)
	if err != nil {
		return nil, access.Simulation{}, err
	}

	v := s.ops.View()
	caller, err := access.Simulate(v, k.ID, s.ops.Now())
	return v, caller, err
}

// permissions serves /console/permissions?bucket=.
func (s *Server) permissions(c *fiber.Ctx) error {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	v, caller, err := s.simulateSession(ctx, c)
	if err != nil {
		return err
	}

	var out bucketPermissions
	if b := v.Resolve(caller.Key, c.Query("bucket")); b != nil {
		if prefixes := analyzer.PossibleActions(caller, b); len(prefixes) > 0 {
			out = bucketPermissions{b.ID.String(), b.Versioning, prefixes, analyzer.MayWrite(caller, b) || writesOwnBucket(v, caller)}
		}
	}
	c.Set(fiber.HeaderCacheControl, "no-store")
	return c.JSON(out)
}

// writesOwnBucket reports whether the caller may write to one of the buckets that it sees.
func writesOwnBucket(v *control.View, caller access.Simulation) bool {
	for b := range candidateBuckets(v, caller.Key) {
		if analyzer.MayWrite(caller, b.Bucket) {
			return true
		}
	}
	return false
}

// candidateBuckets returns the buckets in which a key may have files. Attached policies can grant a
// folder in a bucket that ListBuckets omits.
func candidateBuckets(v *control.View, k *catalog.Key) iter.Seq[control.Named] {
	if k.Governed() {
		return v.AllBuckets(k, "")
	}
	return v.BucketsOf(k.ID, "")
}
