package miniousers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// batchItems keeps a request of the largest policies below the Admin API's limits on size and time.
const batchItems = 200

// Sender calls ImportUsers.
type Sender = func(context.Context, adminv2.UserImport) (adminv2.UsersImported, error)

// Sync is Submit for a repeated import: it also applies deletions in MinIO, and finds the users that only
// Hangar has.
func (i Import) Sync(ctx context.Context, send Sender) (adminv2.UsersImported, error) {
	sum, err := i.Submit(ctx, send)
	if err != nil {
		return sum, err
	}

	in := i.Request
	done, err := send(ctx, adminv2.UserImport{RootUser: in.RootUser, Source: in.Source, Overwrite: in.Overwrite, All: new(in.Items())})
	if err == nil && !done.Complete {
		err = errors.New("the server is too old to apply MinIO's revocations: upgrade it, and repeat the command")
	}
	sum.Deleted, sum.Unexplained = done.Deleted, done.Unexplained
	sum.Failures, sum.Newer = append(sum.Failures, done.Failures...), append(sum.Newer, done.Newer...)
	return sum, err
}

// Submit imports the identities in batches, and sums up the responses. The server accepts an item
// only together with the items that it refers to, so a batch repeats those.
func (i Import) Submit(ctx context.Context, send Sender) (adminv2.UsersImported, error) {
	sum := adminv2.UsersImported{Failures: slices.Clone(i.Failures), Warnings: slices.Clone(i.Warnings)}
	all := i.Request
	b := &batch{all: all}
	var steps []func()
	for name := range all.Policies {
		steps = append(steps, func() { b.addPolicies(name) })
	}

	for _, g := range all.Groups {
		steps = append(steps, func() { b.addGroup(g.Name) })
	}
	for _, u := range all.Users {
		steps = append(steps, func() { b.addUser(u.AccessKeyID) })
	}

	for _, a := range all.ServiceAccounts {
		steps = append(steps, func() {
			b.addUser(a.Parent)
			b.ServiceAccounts = append(b.ServiceAccounts, a)
		})
	}

	for rest := steps; len(rest) > 0; {
		b.UserImport = adminv2.UserImport{RootUser: all.RootUser, Source: all.Source, Overwrite: all.Overwrite, Policies: map[string]json.RawMessage{}}
		for ; len(rest) > 0 && len(b.Policies)+len(b.Groups)+len(b.Users)+len(b.ServiceAccounts) < batchItems; rest = rest[1:] {
			rest[0]()
		}
		done, err := send(ctx, b.UserImport)
		if err != nil {
			return sum, err
		}
		sum.Created, sum.Updated = sum.Created+done.Created, sum.Updated+done.Updated
		sum.Newer = append(sum.Newer, done.Newer...)
		sum.Failures = append(sum.Failures, done.Failures...)
		sum.Warnings = append(sum.Warnings, done.Warnings...)
	}

	slices.Sort(sum.Failures)
	slices.Sort(sum.Warnings)
	sum.Failures, sum.Warnings = slices.Compact(sum.Failures), slices.Compact(sum.Warnings)
	sum.Newer = slices.Compact(slices.Sorted(slices.Values(sum.Newer)))
	sum.Existing = len(steps) + len(i.Failures) - sum.Created - sum.Updated - len(sum.Failures) - len(sum.Newer)
	return sum, nil
}

// batch is one request. Its methods add an item of the whole import, with the items that it needs.
type batch struct {
	adminv2.UserImport
	all adminv2.UserImport
}

func (b *batch) addPolicies(names ...string) {
	for _, name := range names {
		if text, stored := b.all.Policies[name]; stored {
			b.Policies[name] = text
		}
	}
}

func (b *batch) addGroup(name string) {
	named := func(g adminv2.ImportedGroup) bool { return g.Name == name }
	if at := slices.IndexFunc(b.all.Groups, named); at >= 0 && !slices.ContainsFunc(b.Groups, named) {
		b.Groups = append(b.Groups, b.all.Groups[at])
		b.addPolicies(b.all.Groups[at].Policies...)
	}
}

func (b *batch) addUser(id string) {
	at, found := slices.BinarySearchFunc(b.all.Users, id, func(u adminv2.ImportedUser, id string) int { return strings.Compare(u.AccessKeyID, id) })
	if !found || slices.ContainsFunc(b.Users, func(u adminv2.ImportedUser) bool { return u.AccessKeyID == id }) {
		return
	}
	u := b.all.Users[at]
	b.Users = append(b.Users, u)
	b.addPolicies(u.Policies...)
	for _, name := range u.Groups {
		b.addGroup(name)
	}
}

// Summary describes the result of an import of users in one line.
func Summary(done adminv2.UsersImported) string {
	line := fmt.Sprintf("Users, groups, policies and service accounts: %d imported, %d already present, %d failed", done.Created, done.Existing, len(done.Failures))
	if done.Updated+done.Deleted > 0 {
		line += fmt.Sprintf("; %d updated and %d deleted as in MinIO", done.Updated, done.Deleted)
	}
	return line
}
