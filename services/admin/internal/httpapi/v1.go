package httpapi

import (
	"net/http"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/openapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// v1Route maps a route under /v1/ to an operation of version 2, as Garage 2 does.
type v1Route struct {
	method, path string
	// parameter is the query parameter that distinguishes this route from others with the same path.
	parameter, operation string
}

var version1 = []v1Route{
	{http.MethodGet, "health", "", "GetClusterHealth"},
	{http.MethodPost, "connect", "", "ConnectClusterNodes"},
	{http.MethodGet, "layout", "", "GetClusterLayout"},
	{http.MethodPost, "layout/apply", "", "ApplyClusterLayout"},
	{http.MethodPost, "layout/revert", "", "RevertClusterLayout"},
	{http.MethodGet, "key", "id", "GetKeyInfo"},
	{http.MethodGet, "key", "search", "GetKeyInfo"},
	{http.MethodGet, "key", "", "ListKeys"},
	{http.MethodPost, "key", "id", "UpdateKey"},
	{http.MethodPost, "key", "", "CreateKey"},
	{http.MethodPost, "key/import", "", "ImportKey"},
	{http.MethodGet, "bucket", "id", "GetBucketInfo"},
	{http.MethodGet, "bucket", "globalAlias", "GetBucketInfo"},
	{http.MethodGet, "bucket", "", "ListBuckets"},
	{http.MethodPost, "bucket", "", "CreateBucket"},
	{http.MethodPut, "bucket", "id", "UpdateBucket"},
	{http.MethodPost, "bucket/allow", "", "AllowBucketKey"},
	{http.MethodPost, "bucket/deny", "", "DenyBucketKey"},
	{http.MethodPut, "bucket/alias/global", "id", "AddBucketAlias"},
	{http.MethodDelete, "bucket/alias/global", "id", "RemoveBucketAlias"},
	{http.MethodPut, "bucket/alias/local", "id", "AddBucketAlias"},
	{http.MethodDelete, "bucket/alias/local", "id", "RemoveBucketAlias"},
}

// aliasOf builds the version 2 request body from the query parameters of a version 1 alias request.
func aliasOf(c call) adminv2.AliasChange {
	name := c.Query("alias")
	a := adminv2.AliasChange{BucketID: c.Query("id")}
	if key := c.Query("accessKeyId"); key != "" {
		a.AccessKeyID, a.LocalAlias = &key, &name
	} else {
		a.GlobalAlias = &name
	}
	return a
}

// routesOfVersion1 registers the routes under /v1/.
func (s *Server) routesOfVersion1(all []operation) {
	byName := map[string]operation{}
	for _, o := range all {
		byName[o.Name] = o
	}

	for name, do := range map[string]func(call, adminv2.AliasChange) (adminv2.BucketInfo, error){"AddBucketAlias": addBucketAlias, "RemoveBucketAlias": removeBucketAlias} {
		o := byName[name]
		o.Parameters = []openapi.Parameter{{Name: "id", Required: true}, {Name: "alias", Required: true}, {Name: "accessKeyId"}}
		o.serve = func(c call) (any, error) { return do(c, aliasOf(c)) }
		byName[name] = o
	}

	gone := s.handler(without("other", invalid("version 1 of the Admin API has no such operation any more: use /v2/, see /v2/openapi.json")))
	s.app.All("/v1/*", func(c *fiber.Ctx) error {
		for _, o := range version1 {
			if o.method == c.Method() && "/v1/"+o.path == c.Path() && (o.parameter == "" || c.Context().QueryArgs().Has(o.parameter)) {
				return s.handler(byName[o.operation])(c)
			}
		}
		return gone(c)
	})
}
