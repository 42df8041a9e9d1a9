package keycmd

import (
	"strings"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func printPeople(p *terminal.Page, all adminv2.People) {
	people := terminal.NewTable("NAME", "GROUPS", "STATE", "ID")
	for _, person := range all.People {
		people.Row(person.Name, strings.Join(person.Groups, ", "), personState(person), person.ID)
	}
	p.List(people, "Nobody has signed in yet.")

	grants := terminal.NewTable("GROUP", "BUCKET", "ACCESS")
	for _, g := range all.Grants {
		if g.Disabled {
			g.Access += " (the group is disabled)"
		}
		grants.Row(g.Group, g.Bucket, g.Access)
	}
	p.Line()
	p.List(grants, "No grants yet. Add one with: hangar people grant GROUP BUCKET read")

	p.Line()
	p.Line(lifetimeText(all.LifetimeSeconds))
}

func printPerson(p *terminal.Page, info adminv2.PersonInfo) {
	person := info.Person
	t := terminal.NewTable()
	t.Row(terminal.Strong("Person"), person.Name)
	t.Row("Subject", person.Subject)
	t.Row("State", personState(person))
	t.RowIfSet("Groups", strings.Join(person.Groups, ", "))
	t.RowIfSet("Administrator", strings.Join(person.Administrator, "; "))
	t.RowIfSet("Policies", strings.Join(info.Policies, ", "))
	t.RowIfSet("Names", strings.Join(info.Names, ", "))
	t.RowIfSet("Names of others", strings.Join(person.Contested, ", "))
	t.RowIfSet("Shared names", strings.Join(person.Shared, ", "))
	for _, k := range info.Keys {
		t.Row("Key", k.ID+" "+k.Name)
	}
	for _, l := range info.Links {
		t.Row("Share link", l.Bucket+"/"+l.Key)
	}
	p.Table(t)

	buckets := terminal.NewTable("BUCKET", "AS", "ACCESS", "BY")
	for _, b := range info.Access {
		for _, role := range b.Principals {
			command.AddGrants(buckets, role, b.Name, role.Name)
		}
	}
	p.Line()
	p.List(buckets, "No access to any bucket.")
}

func personState(person adminv2.Person) string {
	state := "enabled"
	if person.Disabled {
		state = "disabled"
	} else if person.Expired {
		state = "expired"
	}
	if len(person.Administrator) > 0 {
		state += ", administrator"
	}
	if len(person.Contested)+len(person.Shared) > 0 {
		state += ", name conflict"
	}
	return state
}

func lifetimeText(seconds int64) string {
	const day = 24 * 3600
	limit := (time.Duration(seconds) * time.Second).String()
	switch {
	case seconds == 0:
		limit = "12 hours from the sign-in"
	case seconds%day == 0:
		limit = terminal.Plural(seconds/day, "day")
	}
	return "People's own keys and share links last at most " + limit
}
