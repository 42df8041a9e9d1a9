package httpapi

import (
	"cmp"
	"net/http"
	"time"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
)

type newLink struct {
	Bucket   string `json:"bucket"`
	Key      string `json:"key"`
	Seconds  int64  `json:"seconds"`
	Endpoint string `json:"endpoint"`
}

// linkChange asks for a URL of an existing link. Seconds is its new life from now on, or 0 to keep it.
type linkChange struct {
	ID       string `json:"id"`
	Seconds  int64  `json:"seconds"`
	Endpoint string `json:"endpoint"`
}

type signedLink struct {
	ID      string    `json:"id"`
	URL     string    `json:"url"`
	Expires time.Time `json:"expires"`
}

func createLink(c ownCall, in newLink) (none signedLink, _ error) {
	if in.Bucket == "" || in.Key == "" || len(in.Key) > object.MaxKeyBytes {
		return none, invalid("a share link needs a bucket and a valid object key")
	}
	expires, err := c.expiry(in.Seconds)
	if err != nil {
		return none, err
	}

	link := catalog.ShareLink{
		ID: catalog.RandomHex(8), Role: c.session.ID, Admin: c.session.Kind == console.ByToken,
		Bucket: in.Bucket, Key: in.Key, Expires: expires,
	}
	signed, err := c.presign(link, in.Endpoint)
	if err != nil {
		return none, err
	}
	return signed, c.s.ops.IAM.AddLink(c.ctx, c.record, link)
}

func signLink(c ownCall, in linkChange) (none signedLink, err error) {
	stored := c.record.Person().Link(in.ID, c.s.ops.Now())
	if stored == nil {
		return none, iam.ErrNoSuchLink
	}
	link := *stored
	if in.Seconds == 0 {
		return c.presign(link, in.Endpoint)
	}

	if link.Role != c.session.ID {
		return none, invalid("Switch to the role in which you shared this link.")
	}
	link.Expires, err = c.expiry(in.Seconds)
	if err != nil {
		return none, err
	}
	signed, err := c.presign(link, in.Endpoint)
	if err != nil {
		return none, err
	}
	return signed, c.s.ops.IAM.SetLinkExpiry(c.ctx, c.record.ID, link.ID, link.Expires)
}

func revokeLink(c ownCall, in ownID) (nothing, error) {
	return nothing{}, c.s.ops.IAM.RevokeLinks(c.ctx, c.record.ID, func(l catalog.ShareLink) bool { return l.ID == in.ID })
}

// presign returns a URL that works while the link is in the person's record.
func (c ownCall) presign(link catalog.ShareLink, endpoint string) (none signedLink, _ error) {
	v := c.s.ops.View()
	role := console.Session{Kind: console.ByKey, ID: link.Role}
	if link.Admin {
		role.Kind = console.ByToken
	}
	k := keyOfSession(v, role)
	if k == nil {
		return none, invalid("The role of this link has no access to files.")
	}

	credentials, err := c.s.personCredentials(c.record, k, link.Expires, link.ID)
	if err != nil {
		return none, err
	}
	now := c.s.ops.Now()
	seconds := max(1, int(link.Expires.Sub(now).Round(time.Second)/time.Second))
	request := console.S3Request{Method: http.MethodGet, Bucket: link.Bucket, Key: link.Key, Seconds: seconds}
	address, err := console.Presign(c.ctx, cmp.Or(endpoint, c.s.s3Endpoint(c.Ctx)), v.Cluster.Region, "", credentials, request, now)
	if err != nil {
		return none, err
	}

	if link.Admin {
		c.s.auditLinks(c.ctx, c.Ctx, k, []console.S3Request{request})
	}
	return signedLink{link.ID, address, link.Expires}, nil
}

func (s *Server) describeLinks(record *catalog.Key) []adminv2.ShareLink {
	all := []adminv2.ShareLink{}
	for _, l := range record.Person().Links {
		if s.ops.Now().Before(l.Expires) {
			all = append(all, adminv2.ShareLink{ID: l.ID, Bucket: l.Bucket, Key: l.Key, Expires: l.Expires})
		}
	}
	return all
}
