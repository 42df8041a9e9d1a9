package minioapi

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// user is MinIO's description of a user. It never includes the secret.
type user struct {
	PolicyName string    `json:"policyName,omitempty"`
	Status     string    `json:"status"`
	MemberOf   []string  `json:"memberOf,omitempty"`
	UpdatedAt  time.Time `json:"updatedAt,omitzero"`
}

// isUser reports whether an access key is listed as a user. As in MinIO, the root user and service
// accounts are not listed as users.
func isUser(k *catalog.Key) bool {
	return k != nil && k.Parent == "" && (k.Account == nil || !k.Account.Owner)
}

func (c *call) describeUser(k *catalog.Key, groups []string) user {
	u := user{Status: statusText(!k.Expired(c.Ops.Now())), MemberOf: groups, UpdatedAt: k.Created}
	if k.Account != nil {
		u.PolicyName = strings.Join(k.Account.Policies, ",")
	}
	if k.Renewed.After(u.UpdatedAt) {
		u.UpdatedAt = k.Renewed
	}
	return u
}

func listUsers(c *call) (any, error) {
	in := map[string][]string{}
	for name, g := range c.view.Groups() {
		for _, id := range g.Members {
			in[id] = append(in[id], name)
		}
	}

	all := map[string]user{}
	for _, k := range c.view.Keys() {
		if isUser(k) {
			slices.Sort(in[k.ID])
			all[k.ID] = c.describeUser(k, in[k.ID])
		}
	}
	return all, nil
}

func userInfo(c *call) (any, error) {
	id := c.arg("accessKey")
	if err := c.mayManage(id); err != nil {
		return nil, err
	}
	k := c.view.Key(id)
	if !isUser(k) {
		return nil, catalog.NoSuchKey(id)
	}
	return c.describeUser(k, c.view.GroupsOf(id)), nil
}

func addUser(c *call) (any, error) {
	in, err := body[struct{ SecretKey, Policy, Status string }](c)
	if err != nil {
		return nil, err
	}
	if err := c.mayManage(c.arg("accessKey")); err != nil {
		return nil, err
	}
	_, cannotAttach := access.Authorize(access.Caller{Key: c.caller}, access.MinIOCommand("set-user-or-group-policy", nil))
	if in.Policy != "" && (!c.caller.Administrates() || cannotAttach != nil) {
		return nil, errDenied
	}

	use, err := parseStatus(cmp.Or(in.Status, "enabled"))
	if err != nil {
		return nil, err
	}
	if err := c.Ops.IAM.SetUser(c.ctx, c.arg("accessKey"), in.SecretKey, !use); err != nil || in.Policy == "" {
		return nil, err
	}
	return nil, c.setPolicies(c.arg("accessKey"), false, func([]string) []string { return strings.Split(in.Policy, ",") })
}

func setUserStatus(c *call) (any, error) {
	use, err := parseStatus(c.arg("status"))
	if err != nil {
		return nil, err
	}
	return nil, c.Ops.IAM.UpdateUser(c.ctx, c.arg("accessKey"), "", !use)
}

func removeUser(c *call) (any, error) {
	if c.arg("accessKey") == c.caller.ID && !c.caller.IsOwner() {
		return nil, fault.New(fault.Denied, "users cannot remove themselves")
	}
	return nil, c.Ops.IAM.DeleteUser(c.ctx, c.arg("accessKey"))
}
