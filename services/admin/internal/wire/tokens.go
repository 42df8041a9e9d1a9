package wire

import (
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// DescribeToken writes a token as it is at now.
func DescribeToken(t *catalog.Token, now time.Time) adminv2.TokenInfo {
	return adminv2.TokenInfo{ID: &t.ID, Created: &t.Created, Name: t.Name, Expiration: t.Expiration, Expired: t.Expired(now), Scope: NonNil(t.Scope)}
}
