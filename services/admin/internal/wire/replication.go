package wire

import (
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops/remotes"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// DescribeRemote converts a replication target to its API form, without its secret.
func DescribeRemote(v *control.View, b *catalog.Bucket, r *catalog.Remote) adminv2.ReplicationTarget {
	return adminv2.ReplicationTarget{
		BucketID: adminv2.Bucket(b.ID), Aliases: append([]string{}, v.GlobalAliases(b.ID)...),
		Name: r.Name, ARN: r.ARN(), URL: r.URL(), Region: r.Region, AccessKeyID: r.KeyID, Limit: r.Limit,
		Rules:  append([]setting.ReplicationRule{}, b.RulesFor(r.ID)...),
		Opened: remotes.Encrypts(v), AcceptPlaintext: !r.EncryptedOnly,
	}
}

// DescribeReplication converts the replication status of a target at the given time to its API
// form.
func DescribeReplication(v *control.View, b *catalog.Bucket, r *catalog.Remote, s *replication.Status, now time.Time) adminv2.ReplicationStatus {
	out := adminv2.ReplicationStatus{
		Target: DescribeRemote(v, b, r), Mode: string(s.Mode), Mutual: s.Mutual, Limitations: remote.Limitations(s.Traits),
		Waiting: s.Waiting.Changes, BehindBytes: s.Waiting.Bytes, BehindSeconds: int64(s.Behind(now).Seconds()),
		Estimated: s.Waiting.Estimated, Overflowed: !s.Gap.IsZero(), CopiedVersions: s.Versions, CopiedBytes: s.Bytes,
		Refused: s.Refused.Changes, RefusedBytes: s.Refused.Bytes, Ahead: s.Refused.Ahead, Refusals: []adminv2.ReplicationRefusal{},
		UncomparedBytes: s.Uncompared, Compared: describeComparison(s.Compared),
	}

	if s.Round == r.Round && s.Problem != "" { // a problem from an earlier comparison is outdated once a new comparison was requested
		out.Problem, out.ProblemSince = s.Problem, s.Since
	}
	for _, c := range s.Refused.First {
		out.Refusals = append(out.Refusals, adminv2.ReplicationRefusal{Key: c.Key, Version: c.Version, Change: string(c.Kind), Reason: c.Reason})
	}

	if c := s.Comparing; c != nil && c.Round == r.Round {
		out.Comparing = describeComparison(c)
	} else if s.Pending {
		out.Comparing = &adminv2.ReplicationComparison{}
	}

	rate := r.Limit.Sends(now)
	switch busy := s.Pending || out.Waiting > 0 || out.Overflowed; {
	case len(out.Target.Rules) == 0:
		out.State = adminv2.ReplicationOff
	case v.Cluster.BucketInStandby(b.ID):
		out.State = adminv2.ReplicationStandby
	case out.Problem != "":
		out.State = adminv2.ReplicationBlocked
	case busy && rate != nil && *rate == 0:
		out.State = adminv2.ReplicationPaused
	case s.Pending && s.Compared != nil:
		out.State = adminv2.ReplicationComparing
	case busy:
		out.State = adminv2.ReplicationCopying
	case out.Ahead > 0:
		out.State = adminv2.ReplicationAhead
	case out.Refused > 0:
		out.State = adminv2.ReplicationIncomplete
	default:
		out.State = adminv2.ReplicationCurrent
	}
	return out
}

func describeComparison(c *replication.Comparison) *adminv2.ReplicationComparison {
	if c == nil {
		return nil
	}
	return &adminv2.ReplicationComparison{Began: c.Began, Ended: c.Ended, Versions: c.Versions, Bytes: c.Bytes, Mended: c.Mended, Refused: c.Refused, Extra: c.Extra, Fetched: c.Fetched, Erased: c.Erased}
}
