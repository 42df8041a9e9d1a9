package takeover

import (
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/expiry"
)

// Audit returns warnings for a store that release 1.0 has taken over. They name the users and
// buckets that may be more open than in MinIO, and the buckets that may lack versions.
func Audit(store string, v *control.View) (warnings []string, err error) {
	s, err := readState(store)
	if err != nil || s.Phase == "" || s.Audited {
		return nil, err
	}

	var users, open, expiring []string
	for name, g := range v.Groups() {
		for _, id := range g.Members {
			if k := v.Key(id); g.Disabled && k != nil && !k.Disabled() {
				users = append(users, fmt.Sprintf("%s (group %s)", id, name))
			}
		}
	}

	for _, name := range s.Buckets {
		b := v.Alias(name)
		if b != nil && b.Policy.MayExceedMinIO() {
			open = append(open, name)
		}
		if b != nil && s.Phase == phaseServing && expiry.Versions(b.Lifecycle) {
			expiring = append(expiring, name)
		}
	}

	warn := func(names []string, format string) {
		slices.Sort(names)
		if len(names) > 0 {
			warnings = append(warnings, "Takeover: warning: "+fmt.Sprintf(format, strings.Join(names, ", ")))
		}
	}

	warn(users, "MinIO locked out these members of disabled groups, and Hangar 1.0 let them in: %s. Disable them with mc admin user disable, or remove them from the group.")
	warn(open, "the policies of these buckets may allow more than they did in MinIO: %s. See docs/reference/import.md#permissions.")
	warn(expiring, "if Hangar 1.0 needed several attempts, these buckets may lack old versions: %s. Check with hangar minio cleanup --dry-run.")
	return warnings, nil
}
