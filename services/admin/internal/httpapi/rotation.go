package httpapi

import (
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// The default and the maximum time for which the old secret of a rotated access key stays valid.
const (
	defaultGracePeriod = 7 * 24 * time.Hour
	maxGracePeriod     = 366 * 24 * time.Hour
)

func renewKey(c call, in adminv2.KeyRenewal) (none adminv2.KeyInfo, _ error) {
	keep := defaultGracePeriod
	if s := in.KeepSeconds; s != nil {
		if *s < 0 || *s > int64(maxGracePeriod/time.Second) {
			return none, invalid("the old secret can stay valid for between 0 seconds and one year")
		}
		keep = time.Duration(*s) * time.Second
	}
	k, receipt, err := c.s.ops.Keys.RenewKey(c.ctx, c.Query("id"), keep)
	return changedKey(c, k, true, receipt, err)
}

func endOldSecret(c call, _ nothing) (none adminv2.KeyInfo, _ error) {
	k, receipt, err := c.s.ops.Keys.EndOldSecret(c.ctx, c.Query("id"))
	return changedKey(c, k, false, receipt, err)
}
