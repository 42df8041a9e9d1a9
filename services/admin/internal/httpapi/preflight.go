package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/analyzer"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/setting"
)

// The limits of one preflight request. The key length is S3's.
const (
	maxPreflightKeys     = 100
	maxPreflightKeyBytes = 1024
)

type preflightRequest struct {
	Bucket string   `json:"bucket"`
	Keys   []string `json:"keys"`
}

// preflight lets the file browser predict the outcome of a move from or to a bucket.
type preflight struct {
	// Objects has an entry for each key of the request.
	Objects    []analyzer.ObjectAccess `json:"objects"`
	ObjectLock bool                    `json:"objectLock"`
	ObjectACLs bool                    `json:"objectAcls"`
	// KMSKey is the key of new objects, if the bucket's default encryption is SSE-KMS.
	KMSKey string `json:"kmsKey,omitempty"`
	// FreeBytes and FreeObjects are the unused quotas. Only writers get them.
	FreeBytes   *int64 `json:"freeBytes,omitempty"`
	FreeObjects *int64 `json:"freeObjects,omitempty"`
}

// preflight serves /console/preflight.
func (s *Server) preflight(c *fiber.Ctx) error {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	v, caller, err := s.simulateSession(ctx, c)
	if err != nil {
		return err
	}

	var in preflightRequest
	if err := readJSON(c, &in); err != nil {
		return err
	}
	if len(in.Keys) > maxPreflightKeys {
		return invalid(fmt.Sprintf("a request may name at most %d keys", maxPreflightKeys))
	}
	b := v.Resolve(caller.Key, in.Bucket)
	if b == nil || len(analyzer.PossibleActions(caller, b)) == 0 {
		return &apiError{http.StatusForbidden, "AccessDenied", "the bucket does not exist, or you have no access to it"}
	}

	out := preflight{Objects: make([]analyzer.ObjectAccess, len(in.Keys)), ObjectLock: b.ObjectLock != nil, ObjectACLs: access.ObjectACLsApply(b)}
	for i, key := range in.Keys {
		if len(key) <= maxPreflightKeyBytes {
			out.Objects[i] = analyzer.PossibleAccess(caller, b, key)
		}
	}
	if e := b.Encryption; e != nil && e.Algorithm == setting.KMS {
		out.KMSKey = cmp.Or(e.Key, sealkey.DefaultName)
	}
	if analyzer.MayWrite(caller, b) {
		if out.FreeBytes, out.FreeObjects, err = s.freeQuota(ctx, b); err != nil {
			return err
		}
	}
	return c.JSON(out)
}

// freeQuota returns nil for a quota that is not set. Old versions and uploaded parts count as used.
func (s *Server) freeQuota(ctx context.Context, b *catalog.Bucket) (bytes, objects *int64, err error) {
	if b.MaxBytes == nil && b.MaxObjects == nil {
		return nil, nil, nil
	}
	u, err := s.ops.Reports.Usage(ctx, b.ID)
	if err != nil {
		return nil, nil, err
	}

	used := u.Objects.Plus(u.Versions)
	if b.MaxBytes != nil {
		bytes = new(max(0, *b.MaxBytes-used.Bytes-u.Parts.Bytes))
	}
	if b.MaxObjects != nil {
		objects = new(max(0, *b.MaxObjects-used.Count))
	}
	return bytes, objects, nil
}
