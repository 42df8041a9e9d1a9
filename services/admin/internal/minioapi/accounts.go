package minioapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// account is MinIO's description of a service account.
type account struct {
	ParentUser    string     `json:"parentUser"`
	AccountStatus string     `json:"accountStatus"`
	ImpliedPolicy bool       `json:"impliedPolicy"`
	AccessKey     string     `json:"accessKey,omitempty"`
	Policy        string     `json:"policy,omitempty"`
	Name          string     `json:"name,omitempty"`
	Description   string     `json:"description,omitempty"`
	Expiration    *time.Time `json:"expiration,omitempty"`
	// UserType and UserProvider are read by mc admin accesskey info.
	UserType     string `json:"userType,omitempty"`
	UserProvider string `json:"userProvider,omitempty"`
}

// never is the expiration reported for a service account that does not expire. mc cannot list an
// account without an expiration.
var never = time.Unix(0, 0).UTC()

func (c *call) describeAccount(k *catalog.Key) account {
	a := account{ParentUser: k.Parent, AccountStatus: "on", ImpliedPolicy: k.Policy == nil, AccessKey: k.ID, Name: k.Name, Expiration: k.Expires(c.Ops.Now())}
	if k.Expired(c.Ops.Now()) {
		a.AccountStatus = "off"
	}
	if k.Account != nil {
		a.Description = k.Account.Description
	}
	return a
}

// accountOf returns the service account with the given id, if the caller may manage it.
func (c *call) accountOf(id string) (*catalog.Key, error) {
	k := c.view.Key(id)
	if k == nil || k.Parent == "" || c.mayManage(k.Parent) != nil {
		return nil, fault.Wrap(fault.NotFound, errNoSuchAccount, "%q", id)
	}
	return k, nil
}

// parseLimit parses the policy that restricts a service account. MinIO's clients send null, or a
// policy without statements, for no restriction.
func parseLimit(text json.RawMessage) (*policy.Document, error) {
	var some struct{ Statement []json.RawMessage }
	if text = bytes.TrimSpace(text); len(text) == 0 || string(text) == "null" || json.Unmarshal(text, &some) == nil && some.Statement == nil {
		return nil, nil
	}
	return policy.OfMinIO(text)
}

// maxOwnAccounts bounds the service accounts that a user without administrative permissions can
// create.
const maxOwnAccounts = 1000

// Every process holds all service accounts in memory, so their fields are bounded too.
const (
	maxAccountNameBytes = 128
	maxDescriptionBytes = 1 << 10
	maxOwnPolicyBytes   = 4 << 10
)

// checkAccountSize refuses new values of a service account that are too long.
func (c *call) checkAccountSize(set iam.ServiceAccount) error {
	switch {
	case set.Name != nil && len(*set.Name) > maxAccountNameBytes:
		return fault.New(fault.Invalid, "the name of a service account has at most %d bytes", maxAccountNameBytes)
	case set.Description != nil && len(*set.Description) > maxDescriptionBytes:
		return fault.New(fault.Invalid, "the description of a service account has at most %d bytes", maxDescriptionBytes)
	case c.ownOnly && set.Limit != nil && *set.Limit != nil && len((*set.Limit).String()) > maxOwnPolicyBytes:
		return fault.New(fault.Invalid, "the policy of a service account has at most %d bytes, unless an administrator sets it", maxOwnPolicyBytes)
	}
	return nil
}

func addAccount(c *call) (any, error) {
	in, err := body[struct {
		Policy                                                       json.RawMessage
		TargetUser, AccessKey, SecretKey, Name, Description, Comment string
		Expiration                                                   *time.Time
	}](c)
	if err != nil {
		return nil, err
	}

	limit, err := parseLimit(in.Policy)
	if err != nil {
		return nil, err
	}

	in.TargetUser = cmp.Or(in.TargetUser, c.caller.ID)
	if err := c.mayManage(in.TargetUser); err != nil {
		return nil, err
	}
	if c.view.Key(in.TargetUser) == nil {
		return nil, fmt.Errorf("specified target user %s %w", in.TargetUser, errNoSuchTarget)
	}
	if c.ownOnly && len(c.view.Children(c.caller.ID)) >= maxOwnAccounts {
		return nil, fault.New(fault.Invalid, "a user can create at most %d service accounts: remove some first", maxOwnAccounts)
	}

	set := iam.ServiceAccount{Name: &in.Name, Expiration: normalizeExpiry(in.Expiration), Limit: &limit}
	set.Secret = wire.NilIfZero(in.SecretKey)
	set.Description = wire.NilIfZero(cmp.Or(in.Description, in.Comment))
	if err := c.checkAccountSize(set); err != nil {
		return nil, err
	}

	k, err := c.Ops.IAM.CreateServiceAccount(c.ctx, in.TargetUser, in.AccessKey, set)
	if err != nil {
		return nil, err
	}

	type credentials struct {
		AccessKey  string     `json:"accessKey"`
		SecretKey  string     `json:"secretKey"`
		Expiration *time.Time `json:"expiration,omitzero"`
	}
	return map[string]credentials{"credentials": {k.ID, k.Secret, k.Expiration}}, nil
}

func updateAccount(c *call) (any, error) {
	in, err := body[struct {
		NewPolicy                                        json.RawMessage
		NewSecretKey, NewStatus, NewName, NewDescription string
		NewExpiration                                    *time.Time
	}](c)
	if err != nil {
		return nil, err
	}
	if _, err := c.accountOf(c.arg("accessKey")); err != nil {
		return nil, err
	}

	set := iam.ServiceAccount{Expiration: normalizeExpiry(in.NewExpiration)}
	set.Secret = wire.NilIfZero(in.NewSecretKey)
	set.Name = wire.NilIfZero(in.NewName)
	set.Description = wire.NilIfZero(in.NewDescription)
	if in.NewStatus != "" {
		use, err := parseStatus(in.NewStatus)
		if err != nil {
			return nil, err
		}
		set.Disabled = new(!use)
	}

	if len(in.NewPolicy) > 0 && string(in.NewPolicy) != "null" {
		limit, err := parseLimit(in.NewPolicy)
		if err != nil {
			return nil, err
		}
		set.Limit = &limit
	}

	if err := c.checkAccountSize(set); err != nil {
		return nil, err
	}
	return noContent{}, c.Ops.IAM.UpdateServiceAccount(c.ctx, c.arg("accessKey"), set)
}

func accountInfo(c *call) (any, error) {
	k, err := c.accountOf(c.arg("accessKey"))
	if err != nil {
		return nil, err
	}
	a := c.describeAccount(k)
	a.UserType, a.UserProvider = "Service Account", "builtin"
	if shown := k.Policy; shown != nil {
		a.Policy = shown.String()
	} else if parent := c.view.Key(k.Parent); parent != nil && parent.Policy != nil {
		a.Policy = parent.Policy.String()
	}
	return a, nil
}

func deleteAccount(c *call) (any, error) {
	k, err := c.accountOf(c.arg("accessKey"))
	if err != nil {
		return nil, errNothingToDelete
	}
	_, err = c.Ops.Keys.DeleteKey(c.ctx, k.ID)
	return noContent{}, err
}

// accountsOf lists the service accounts of a user, if the caller may manage that user.
func (c *call) accountsOf(user string) ([]account, error) {
	if err := c.mayManage(user); err != nil {
		return nil, err
	}
	if c.view.Key(user) == nil {
		return nil, catalog.NoSuchKey(user)
	}

	all := []account{}
	for _, id := range c.view.Children(user) {
		if k := c.view.Key(id); k != nil {
			a := c.describeAccount(k)
			a.Expiration = cmp.Or(a.Expiration, &never)
			all = append(all, a)
		}
	}
	return all, nil
}

func listAccounts(c *call) (any, error) {
	user := cmp.Or(c.arg("user"), c.caller.ID)
	accounts, err := c.accountsOf(user)
	return map[string][]account{"accounts": accounts}, err
}

func listAccountsOfAll(c *call) (any, error) {
	users := slices.Compact(slices.Sorted(slices.Values(c.in.Query["users"])))
	if c.arg("all") == "true" {
		for _, k := range c.view.Keys() {
			if k.Parent == "" {
				users = append(users, k.ID)
			}
		}
	} else if len(users) == 0 {
		users = []string{c.caller.ID}
	}

	type keys struct {
		ServiceAccounts []account `json:"serviceAccounts"`
		STSKeys         []account `json:"stsKeys"`
	}
	all := map[string]keys{}

	for _, user := range users {
		accounts, err := c.accountsOf(user)
		if err != nil {
			return nil, err
		}
		if kind := c.arg("listType"); kind == "users-only" || kind == "sts-only" {
			accounts = nil
		}
		all[user] = keys{ServiceAccounts: accounts}
	}
	return all, nil
}
