package buckets

import (
	"context"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/setting"
)

// checkDenials refuses a change of settings after which a Deny of the bucket policy would not be
// enforced. If an older process has stored such a state, other settings can still be changed.
func (o *Ops) checkDenials(ctx context.Context, before, after *setting.Settings) error {
	if deniesDroppedKeys(after) && !deniesDroppedKeys(before) {
		return fault.New(fault.Invalid, "the policy would not protect keys with a leading slash, because with leadingSlash drop the bucket stores them without it: remove that slash from the resources")
	}
	if after.DenyScope.Extends(after.Policy) && !before.DenyScope.Extends(before.Policy) {
		return o.Require(ctx, feature.Choices, "Extending a Deny of MinIO to users")
	}
	return nil
}

func deniesDroppedKeys(s *setting.Settings) bool {
	return s.LeadingSlash == setting.SlashDrop && s.Policy != nil && s.Policy.HasDeny() && s.Policy.NamesSlashKeys(s.Policy.Bucket())
}
