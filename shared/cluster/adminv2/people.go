package adminv2

import (
	"time"
)

// People is the response of ListPeople.
type People struct {
	Provider        string       `json:"provider" jsonschema:"the name of the identity provider; empty without single sign-on"`
	People          []Person     `json:"people"`
	Grants          []GroupGrant `json:"grants"`
	LifetimeSeconds int64        `json:"lifetimeSeconds" jsonschema:"see SetCredentialLifetime"`
}

// Person is a user who has signed in through the identity provider.
type Person struct {
	ID            string    `json:"id" jsonschema:"the id of the person's access key; UpdateKey disables and enables it"`
	Name          string    `json:"name"`
	Subject       string    `json:"subject"`
	Created       time.Time `json:"created" jsonschema:"the first sign-in"`
	Disabled      bool      `json:"disabled"`
	Expired       bool      `json:"expired,omitempty" jsonschema:"the expiration of the person's access key has passed"`
	Groups        []string  `json:"groups,omitempty" jsonschema:"as of the latest sign-in"`
	Administrator []string  `json:"administrator,omitempty" jsonschema:"the reasons why the person is an administrator"`
	Contested     []string  `json:"contested,omitempty" jsonschema:"names in the person's token that belong to another person"`
	Shared        []string  `json:"shared,omitempty" jsonschema:"names that the person owns together with another person"`
}

// PersonInfo is the response of GetPersonInfo.
type PersonInfo struct {
	Person   Person         `json:"person"`
	Names    []string       `json:"names,omitempty" jsonschema:"the user names and email addresses that the person owns"`
	Folders  []string       `json:"folders,omitempty" jsonschema:"the person's folders in buckets with the access folder"`
	Policies []string       `json:"policies,omitempty" jsonschema:"the named policies that are attached to the person"`
	Access   []BucketAccess `json:"access,omitempty" jsonschema:"for each of the person's roles"`
	Keys     []OwnKey       `json:"keys,omitempty"`
	Links    []ShareLink    `json:"links,omitempty"`
}

// OwnKey is an access key that a person has created.
type OwnKey struct {
	ID      string     `json:"id"`
	Name    string     `json:"name"`
	Expires *time.Time `json:"expires"`
}

// ShareLink describes a presigned URL that a person has created.
type ShareLink struct {
	ID      string    `json:"id"`
	Bucket  string    `json:"bucket"`
	Key     string    `json:"key"`
	Expires time.Time `json:"expires"`
}

// NoAccess is the GroupGrant.Access that removes a grant.
const NoAccess = "none"

// GroupGrant is the access of a group at the identity provider to a bucket.
type GroupGrant struct {
	Group    string `json:"group" jsonschema:"a value of the groups claim"`
	BucketID string `json:"bucketId"`
	Access   string `json:"access" jsonschema:"read, write (which includes read), folder (write in a folder per person), or none"`
	Bucket   string `json:"bucket,omitempty" jsonschema:"in responses: the name of the bucket"`
	Disabled bool   `json:"disabled,omitempty" jsonschema:"in responses: the group was disabled with mc admin"`
}

// NameAssignment is the body of ReassignName.
type NameAssignment struct {
	Name     string `json:"name" jsonschema:"a user name or an email address"`
	PersonID string `json:"personId,omitempty" jsonschema:"the new owner"`
	Release  bool   `json:"release,omitempty" jsonschema:"instead of personId: the next person who signs in with the name gets it"`
}

// CredentialLifetime is the body of SetCredentialLifetime.
type CredentialLifetime struct {
	Seconds int64 `json:"seconds" jsonschema:"0: they expire with the console session that created them"`
}
