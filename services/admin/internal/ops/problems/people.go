package problems

import (
	"slices"
	"strconv"
	"strings"
)

// checkPeople names the people who have lost a built-in policy that the operator has not granted.
func (o *Ops) checkPeople(h *Health) {
	if o.Withdrawals == nil {
		return
	}

	for policy, people := range o.Withdrawals() {
		var names []string
		for _, k := range people {
			names = append(names, strconv.Quote(k.Name)) // people choose their own names
		}
		slices.Sort(names)
		h.add(UngrantedPolicy, policy, "these people have lost the built-in policy %s, which they held only because their group or role at the identity provider has that name: %s", policy, strings.Join(names, ", "))
	}
}
