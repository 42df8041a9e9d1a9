package standalone

import (
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

// admitMinIOOpenID keeps an upgrade from giving access to a provider's users. If a release that
// ignored MINIO_IDENTITY_OPENID_ variables has served the store, they grant nothing until the server
// has started once with Hangar's own variable, or without them. The decision is recorded in saved.
func (c *Config) admitMinIOOpenID(saved *datadir.Access) {
	if !c.Owned {
		return
	}
	upgraded := saved.Owners != "" && !saved.MinIOOpenID
	if !upgraded || c.openIDGrant == "" {
		saved.MinIOOpenID = true
		return
	}

	noGrants := openid.Options{DiscoveryURL: c.Gateway.OIDC.DiscoveryURL}
	c.Gateway.OIDC = noGrants
	c.Admin.OIDC.Options = noGrants
	c.Notices = append(c.Notices, "The previous release ignored MINIO_IDENTITY_OPENID_*, so the provider's users get no policies yet. "+
		"To give them the access that they had in MinIO, set "+c.openIDGrant)
}
