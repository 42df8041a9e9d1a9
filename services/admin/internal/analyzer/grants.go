package analyzer

import (
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
)

// source is a rule that allows an action, either always or under conditions.
type source struct {
	rule        access.Rule
	conditional bool
}

// grants evaluates every action below every prefix that a policy distinguishes, and merges the
// actions that one rule allows on the same prefixes.
func (a *Analyzer) grants(s access.Simulation, b *catalog.Bucket) (all []adminv2.AccessGrant) {
	prefixes := s.Prefixes(b, unknownFacts(s, ""))
	if len(prefixes) == 0 {
		return nil
	}

	type identity struct {
		source
		extent string
	}
	index := map[identity]int{}

	for _, action := range access.Actions {
		if action.Class == "" {
			continue
		}

		scope := prefixes
		if !action.OnObject {
			scope = prefixes[:1]
		}

		sources, covered := evaluate(s, b, action, scope)
		for _, from := range sources {
			in, except := extent(scope, covered[from])
			id := identity{from, fmt.Sprintf("%q%q", in, except)}
			if _, known := index[id]; !known {
				index[id] = len(all)
				all = append(all, adminv2.AccessGrant{Rule: a.describe(from.rule, s.Key), Prefixes: in, Except: except, Conditional: from.conditional})
			}
			g := &all[index[id]]
			g.Actions, g.Permissions = append(g.Actions, action.Name), appendNew(g.Permissions, action.Class)
		}
	}

	for i := range all {
		all[i].Summary = summary(&all[i])
	}
	return all
}

// unknownFacts returns condition values of which only the caller's identity is known.
func unknownFacts(s access.Simulation, action string) func(string) []string {
	return func(key string) []string {
		if values, known := s.PrincipalFact(key); known {
			return values
		}
		if action == "s3:PutObjectLegalHold" && key == "s3:object-lock-legal-hold" {
			return []string{"OFF"} // only removing a hold counts as administration
		}
		return policy.Judged
	}
}

// evaluate returns the sources of an action, and the prefixes that each covers.
func evaluate(s access.Simulation, b *catalog.Bucket, action access.Action, prefixes []string) (sources []source, covered map[source]map[string]bool) {
	covered = map[source]map[string]bool{}
	facts := unknownFacts(s, action.Name)
	for i, prefix := range prefixes {
		possible := s.Rules(b, action, prefixes, i, facts, policy.Possibly)
		if len(possible) == 0 {
			continue
		}

		certain := s.Rules(b, action, prefixes, i, facts, policy.Certainly)
		for _, rule := range possible {
			from := source{rule, !slices.Contains(certain, rule)}
			if covered[from] == nil {
				sources = append(sources, from)
				covered[from] = map[string]bool{}
			}
			covered[from][prefix] = true
		}
	}
	return sources, covered
}

// extent returns the sorted prefixes at which coverage begins and ends.
func extent(prefixes []string, covered map[string]bool) (in, except []string) {
	var parents []string
	for _, prefix := range prefixes {
		parents = slices.DeleteFunc(parents, func(parent string) bool { return !strings.HasPrefix(prefix, parent) })
		switch inherited := len(parents) > 0 && covered[parents[len(parents)-1]]; {
		case covered[prefix] && !inherited:
			in = append(in, prefix)
		case !covered[prefix] && inherited:
			except = append(except, prefix)
		}
		parents = append(parents, prefix)
	}
	return in, except
}

// mainActions are the actions that people mean by the name of a class.
var mainActions = map[string][]string{
	"read": {"s3:GetObject"}, "list": {"s3:ListBucket"}, "write": {"s3:PutObject", "s3:DeleteObject"}, "administer": {"s3:PutBucketPolicy"},
}

// summary describes a grant. If it lacks a main action of a class, the summary names its actions.
func summary(g *adminv2.AccessGrant) string {
	classes := slices.Clone(g.Permissions)
	for i, class := range classes {
		var names []string
		for _, a := range access.Actions {
			if a.Class == class && slices.Contains(g.Actions, a.Name) {
				names = append(names, a.Name)
			}
		}
		if slices.ContainsFunc(mainActions[class], func(name string) bool { return !slices.Contains(names, name) }) {
			classes[i] += " (" + abbreviate(names, 1) + ")"
		}
	}

	const shown = 5
	text := strings.Join(classes, ", ")
	if g.Prefixes[0] != "" {
		text += " in " + abbreviate(g.Prefixes, shown)
	}
	if len(g.Except) > 0 {
		text += " except " + abbreviate(g.Except, shown)
	}
	if g.Prefixes[0] == "" && len(g.Prefixes) > 1 {
		text += " but including " + abbreviate(g.Prefixes[1:], shown)
	}

	switch {
	case g.Rule.Mechanism == string(access.ObjectACL):
		text += ", if the object's ACL allows it"
	case g.Conditional:
		text += ", under conditions"
	}
	return text
}

func abbreviate(list []string, shown int) string {
	if len(list) <= shown+1 {
		return strings.Join(list, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(list[:shown], ", "), len(list)-shown)
}
