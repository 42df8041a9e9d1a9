package buckets

import (
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
)

// checkDenials refuses a change of settings after which a Deny of the bucket policy would not be
// enforced. If such a state is already stored, other settings can still be changed.
func checkDenials(before, after *setting.Settings) error {
	if deniesDroppedKeys(after) && !deniesDroppedKeys(before) {
		return fault.New(fault.Invalid, "the policy would not protect keys with a leading slash, because with leadingSlash drop the bucket stores them without it: remove that slash from the resources")
	}
	return nil
}

func deniesDroppedKeys(s *setting.Settings) bool {
	return s.LeadingSlash == setting.SlashDrop && s.Policy != nil && s.Policy.HasDeny() && s.Policy.NamesSlashKeys(s.Policy.Bucket())
}
