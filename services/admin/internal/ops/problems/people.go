package problems

import (
	"slices"
	"strconv"
	"strings"
)

// checkPeople names the people who hold a built-in policy that the operator has not granted. This is
// not a process warning, because an admin process of release 1.2 would publish the names on /health.
func (o *Ops) checkPeople(h *Health) {
	if o.UngrantedHolders == nil {
		return
	}

	for policy, holders := range o.UngrantedHolders() {
		var names []string
		for _, k := range holders {
			names = append(names, strconv.Quote(k.Name)) // people choose their own names
		}
		slices.Sort(names)
		h.add(UngrantedPolicy, policy, "these people hold the built-in policy %s only because their group at the identity provider has that name: %s", policy, strings.Join(names, ", "))
	}
}
