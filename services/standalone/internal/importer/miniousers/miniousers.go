// Package miniousers reads the users, groups, policies and service accounts of a MinIO, from its
// drives or from its admin API, and converts them to the body of Hangar's ImportUsers.
package miniousers

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/policy"
)

// Identities are the contents of MinIO's IAM store.
type Identities struct {
	// Deployment is MinIO's deployment id, or empty if that is unknown.
	Deployment string

	policies        map[string]json.RawMessage
	users, accounts map[string]credentials
	groups          map[string]group
	// userPolicies and groupPolicies are the attached policies, by user name and by group name.
	userPolicies, groupPolicies map[string]mapping
}

// credentials describes a user or a service account. Some fields have different names on MinIO's
// drives and in MinIO's IAM export.
type credentials struct {
	SecretKey, Status          string
	Parent, ParentUser         string
	Name, Description, Comment string
	Expiration                 time.Time
	// SessionToken is a JWT that holds the claims. MinIO's IAM export has only the field Claims.
	SessionToken string
	Claims       map[string]any
}

type group struct {
	Status  string
	Members []string
}

type mapping struct{ Policy string }

func newIdentities() *Identities {
	return &Identities{
		policies: map[string]json.RawMessage{}, users: map[string]credentials{}, accounts: map[string]credentials{},
		groups: map[string]group{}, userPolicies: map[string]mapping{}, groupPolicies: map[string]mapping{},
	}
}

func disabled(status string) bool { return status == "off" || status == "disabled" }

// Import holds the ImportUsers request for Hangar, the service accounts that were left out of it, and
// the users that may get less access than in MinIO.
type Import struct {
	Request            adminv2.UserImport
	Failures, Warnings []string
}

// Convert builds the ImportUsers request for Hangar. Service accounts that have expired by the
// given time are left out.
func (ids *Identities) Convert(rootUser string, now time.Time) (c Import) {
	c.Request = adminv2.UserImport{RootUser: rootUser, Policies: maps.Clone(ids.policies)}
	if allowsEverything(ids.policies[consoleAdmin]) { // the text of consoleAdmin varies between MinIO releases, and Hangar's built-in policy cannot be changed
		delete(c.Request.Policies, consoleAdmin)
	}

	groupsOf := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(ids.groups)) {
		g := ids.groups[name]
		c.Request.Groups = append(c.Request.Groups, adminv2.ImportedGroup{Name: name, Policies: ids.attached(ids.groupPolicies[name]), Disabled: disabled(g.Status)})
		for _, member := range g.Members {
			groupsOf[member] = append(groupsOf[member], name)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(ids.users)) {
		u, policies := ids.users[name], ids.attached(ids.userPolicies[name])
		for _, group := range groupsOf[name] {
			// In Hangar a disabled group only takes its own policies away.
			policies = append(policies, ids.attached(ids.groupPolicies[group])...)
			if disabled(ids.groups[group].Status) && !disabled(u.Status) {
				u.Status = "disabled"
				c.Warnings = append(c.Warnings, fmt.Sprintf("user %s: disabled, because MinIO locks out the members of the disabled group %s. To undo: mc admin user enable", name, group))
			}
		}

		for _, p := range policies {
			c.warnIfStricter("user "+name+", policy "+p, ids.policies[p])
		}
		c.Request.Users = append(c.Request.Users, adminv2.ImportedUser{
			AccessKeyID: name, SecretAccessKey: u.SecretKey, Policies: ids.attached(ids.userPolicies[name]), Groups: groupsOf[name], Disabled: disabled(u.Status),
		})
	}

	for _, id := range slices.Sorted(maps.Keys(ids.accounts)) {
		if err := c.addAccount(id, ids.accounts[id], now); err != nil {
			c.Failures = append(c.Failures, fmt.Sprintf("service account %s: %s", id, err))
		}
	}
	return c
}

// warnIfStricter names a policy that may deny more than in MinIO.
func (i *Import) warnIfStricter(subject string, text json.RawMessage) {
	if d, err := policy.OfMinIO(text); err == nil && d.StricterThanMinIO() != "" { // the server reports invalid policies
		i.Warnings = append(i.Warnings, subject+": "+d.StricterThanMinIO())
	}
}

const consoleAdmin = "consoleAdmin"

// builtin are the policies that MinIO has without storing them.
var builtin = []string{consoleAdmin, "diagnostics", "readonly", "readwrite", "writeonly"}

// allowsEverything reports whether a policy allows all admin and S3 actions without a restriction.
func allowsEverything(text json.RawMessage) bool {
	var doc struct {
		Statement []struct {
			Effect           string
			Action, Resource []string
			Condition        map[string]any
		}
	}

	var admin, s3 bool
	if json.Unmarshal(text, &doc) != nil {
		return false
	}

	for _, s := range doc.Statement {
		if s.Effect != "Allow" || len(s.Condition) > 0 {
			return false
		}
		admin = admin || slices.Contains(s.Action, "admin:*")
		s3 = s3 || slices.Contains(s.Action, "s3:*") && slices.Contains(s.Resource, "arn:aws:s3:::*")
	}
	return admin && s3
}

// attached lists the policies that are attached to a user or group. MinIO ignores names of deleted
// policies.
func (ids *Identities) attached(m mapping) []string {
	return slices.DeleteFunc(strings.Split(m.Policy, ","), func(name string) bool {
		return ids.policies[name] == nil && !slices.Contains(builtin, name)
	})
}

func (i *Import) addAccount(id string, a credentials, now time.Time) (err error) {
	out := adminv2.ImportedServiceAccount{
		AccessKeyID: id, SecretAccessKey: a.SecretKey, Parent: cmp.Or(a.Parent, a.ParentUser),
		Name: a.Name, Description: cmp.Or(a.Description, a.Comment), Disabled: disabled(a.Status),
	}
	if a.Expiration.Unix() > 0 { // the Unix epoch means never
		out.Expiration = &a.Expiration
	}
	if id == "site-replicator-0" || out.Expiration != nil && out.Expiration.Before(now) {
		return nil
	}

	if out.Policy, err = a.sessionPolicy(); err == nil {
		i.Request.ServiceAccounts = append(i.Request.ServiceAccounts, out)
		i.warnIfStricter("service account "+id, out.Policy)
		if bytes.Contains(out.Policy, []byte(`"admin:`)) {
			i.Warnings = append(i.Warnings, "service account "+id+": cannot use mc admin, because it has a policy of its own")
		}
	}
	return err
}

// sessionPolicy returns the policy that limits a service account, or nil if the account has all
// permissions of its parent.
func (a credentials) sessionPolicy() (json.RawMessage, error) {
	claims := a.Claims
	if parts := strings.Split(a.SessionToken, "."); len(parts) == 3 {
		claims = nil
		payload, err := base64.RawURLEncoding.DecodeString(parts[1])
		if err = errors.Join(err, json.Unmarshal(payload, &claims)); err != nil {
			return nil, fmt.Errorf("its token is corrupt: %w", err)
		}
	}

	encoded, _ := claims["sessionPolicy"].(string)
	switch kind := claims["sa-policy"]; {
	case claims["ldapUser"] != nil || claims["roleArn"] != nil || claims["iss"] != nil:
		return nil, errors.New("its user signs in with LDAP or OpenID Connect")
	case kind == "inherited-policy", kind == "embedded-policy" && encoded == "":
		return nil, nil
	case kind != "embedded-policy":
		return nil, errors.New("its token does not specify its permissions")
	}

	var doc struct {
		Version   string
		Statement []json.RawMessage
	}
	text, err := base64.StdEncoding.DecodeString(encoded)
	if err = errors.Join(err, json.Unmarshal(text, &doc)); err != nil {
		return nil, fmt.Errorf("its policy is corrupt: %w", err)
	}
	if doc.Version == "" && doc.Statement == nil { // MinIO's console writes an empty policy for "no limit"
		return nil, nil
	}
	return text, nil
}
