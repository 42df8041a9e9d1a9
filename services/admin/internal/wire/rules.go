package wire

import (
	"cmp"
	"net/http"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/setting"
)

// FirstNamesOf returns the fields of a lifecycle rule under the names that the first release used.
func FirstNamesOf(r *setting.LifecycleRule) adminv2.FirstNames {
	return adminv2.FirstNames{ID: r.ID, Status: r.Status(), Filter: adminv2.FirstFilter{Prefix: r.Prefix}, Abort: adminv2.FirstAbort{DaysAfterInitiation: r.AbortUploadsAfterDays}}
}

func describeLifecycle(r *setting.LifecycleRule) adminv2.LifecycleRule {
	out := adminv2.LifecycleRule{ID: r.ID, Status: r.Status(), FirstNames: FirstNamesOf(r)}
	f := adminv2.LifecycleConditions{Prefix: NilIfZero(r.Prefix), LargerThan: r.LargerThan, SmallerThan: r.SmallerThan}
	conditions := len(r.Tags)
	for _, t := range r.Tags {
		f.Tags = append(f.Tags, adminv2.LifecycleTag(t))
	}

	for _, there := range [...]bool{f.Prefix != nil, f.LargerThan != nil, f.SmallerThan != nil} {
		if there {
			conditions++
		}
	}

	out.Filter = (&adminv2.LifecycleFilter{Prefix: f.Prefix, LifecycleConditions: f})
	if conditions > 1 {
		out.Filter = &adminv2.LifecycleFilter{And: &f}
	}

	out.Expiration = NilIfZero(adminv2.LifecycleExpiration{Days: NilIfZero(r.ExpireAfterDays), Date: NilIfZero(r.ExpireAt), Markers: r.ExpireMarkers})
	out.Noncurrent = NilIfZero(adminv2.NoncurrentLifecycle{Days: NilIfZero(r.NoncurrentDays), Keep: NilIfZero(r.KeepNoncurrent)})
	if r.AbortUploadsAfterDays > 0 {
		out.Abort = &adminv2.LifecycleAbort{DaysAfterInitiation: r.AbortUploadsAfterDays}
	}
	return out
}

// defaultRedirect is the HTTP status of a redirect rule that specifies none, as in AWS.
const defaultRedirect = http.StatusMovedPermanently

func describeRouting(rules []setting.RoutingRule) []adminv2.RoutingRule {
	out := make([]adminv2.RoutingRule, len(rules))
	for i, r := range rules {
		out[i].Redirect = adminv2.RoutingRedirect{Host: NilIfZero(r.To.Host), Code: new(cmp.Or(r.To.Code, defaultRedirect)), Protocol: NilIfZero(r.To.Protocol), KeyPrefix: r.To.KeyPrefix, Key: r.To.Key}
		out[i].Condition = NilIfZero(adminv2.RoutingCondition{ErrorCode: NilIfZero(r.ErrorCode), Prefix: NilIfZero(r.KeyPrefix)})
	}
	return out
}
