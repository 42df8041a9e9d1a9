package httpapi

import (
	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

type newOwnKey struct {
	Name    string `json:"name"`
	Seconds int64  `json:"seconds"`
}

func createOwnKey(c ownCall, in newOwnKey) (fiber.Map, error) {
	// An administrator's file requests must pass through the console, where they are always audited.
	if c.session.Kind != console.ByKey {
		return nil, invalid("An administrator's role has no access keys. Choose another role, or create a key on the Keys page.")
	}
	expires, err := c.expiry(in.Seconds)
	if err != nil {
		return nil, err
	}

	k, err := c.s.ops.IAM.CreateOwnKey(c.ctx, c.record, c.session.ID, in.Name, expires)
	if err != nil {
		return nil, err
	}
	c.entry.Input(adminv2.OwnKey{ID: k.ID, Name: in.Name, Expires: &expires})
	return fiber.Map{"accessKeyId": k.ID, "secretAccessKey": k.Secret, "expires": expires}, nil
}

func revokeOwnKey(c ownCall, in ownID) (nothing, error) {
	return nothing{}, c.s.ops.IAM.RevokeOwnKey(c.ctx, c.record.ID, in.ID)
}

func (s *Server) describeOwnKeys(record *catalog.Key) []adminv2.OwnKey {
	all := []adminv2.OwnKey{}
	for _, k := range s.ops.IAM.OwnKeys(s.ops.View(), record) {
		all = append(all, adminv2.OwnKey{ID: k.ID, Name: k.Account.Description, Expires: k.Expires(s.ops.Now())})
	}
	return all
}
