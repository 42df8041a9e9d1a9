package adminv2

import (
	"encoding/json"
	"time"
)

// UserImport is the body of ImportUsers: the users, groups, policies and service accounts of a
// MinIO server.
type UserImport struct {
	// Policies are documents in MinIO's dialect, by name.
	Policies        map[string]json.RawMessage `json:"policies,omitempty"`
	Groups          []ImportedGroup            `json:"groups,omitempty"`
	Users           []ImportedUser             `json:"users,omitempty"`
	ServiceAccounts []ImportedServiceAccount   `json:"serviceAccounts,omitempty"`
	// RootUser is the name of MinIO's root user, which is not imported itself.
	RootUser string `json:"rootUser,omitempty"`
	// Source is MinIO's deployment id. With it, the cluster remembers the imported items, and an item that
	// is unchanged in this cluster since its last import follows the request.
	Source string `json:"source,omitempty"`
	// Overwrite makes items follow the request although they were changed in this cluster.
	Overwrite bool `json:"overwrite,omitempty"`
	// All, if set, names every item of the MinIO server. The other items that came from Source are then deleted.
	All *[]string `json:"all,omitempty"`
}

// The kinds of item in a UserImport. An item is named by its kind, a colon, and its own name.
const (
	ItemPolicy  = "policy"
	ItemGroup   = "group"
	ItemUser    = "user"
	ItemAccount = "service account"
)

// Items returns the names of the items in the request.
func (in *UserImport) Items() []string {
	items := []string{}
	for name := range in.Policies {
		items = append(items, ItemPolicy+":"+name)
	}
	for _, g := range in.Groups {
		items = append(items, ItemGroup+":"+g.Name)
	}
	for _, u := range in.Users {
		items = append(items, ItemUser+":"+u.AccessKeyID)
	}
	for _, a := range in.ServiceAccounts {
		items = append(items, ItemAccount+":"+a.AccessKeyID)
	}
	return items
}

// ImportedGroup is a group of users. Membership is listed in ImportedUser.Groups.
type ImportedGroup struct {
	Name     string   `json:"name"`
	Policies []string `json:"policies,omitempty"`
	Disabled bool     `json:"disabled,omitempty"`
}

// ImportedUser is a user with its secret.
type ImportedUser struct {
	AccessKeyID     string   `json:"accessKeyId"`
	SecretAccessKey string   `json:"secretAccessKey"`
	Policies        []string `json:"policies,omitempty"`
	Groups          []string `json:"groups,omitempty"`
	Disabled        bool     `json:"disabled,omitempty"`
}

// ImportedServiceAccount is an access key that acts as a user.
type ImportedServiceAccount struct {
	AccessKeyID     string `json:"accessKeyId"`
	SecretAccessKey string `json:"secretAccessKey"`
	Parent          string `json:"parent"`
	Name            string `json:"name,omitempty"`
	Description     string `json:"description,omitempty"`
	// Policy, if set, limits the service account to a subset of its parent user's permissions.
	Policy     json.RawMessage `json:"policy,omitempty"`
	Expiration *time.Time      `json:"expiration,omitempty"`
	Disabled   bool            `json:"disabled,omitempty"`
}

// UsersImported is the response of ImportUsers. It counts policies, groups, users and service accounts together.
type UsersImported struct {
	Created  int `json:"created"`
	Existing int `json:"existing"`
	Updated  int `json:"updated,omitempty"`
	Deleted  int `json:"deleted,omitempty"`
	// Complete confirms that the cluster was compared with UserImport.All.
	Complete bool `json:"complete,omitempty"`
	// Newer names the items that were created, changed or deleted in this cluster alone, and are kept so.
	Newer []string `json:"newer,omitempty"`
	// Unexplained names the users and service accounts that MinIO lacks, and that may have come from it by
	// an import of which this cluster has no record.
	Unexplained []string `json:"unexplained,omitempty"`
	// Failures name each item that was not imported, with the reason.
	Failures []string `json:"failures,omitempty"`
	// Warnings name items that differ from their originals.
	Warnings []string `json:"warnings,omitempty"`
}
