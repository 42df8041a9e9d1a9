package reports

import (
	"context"
	"fmt"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/internal/activity"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// activityTimeout bounds the wait for a gateway, and for the stored uses of keys.
const activityTimeout = 3 * time.Second

// queryGateways returns the reports of the running gateways, and warnings for those that gave none.
func (o *Ops) queryGateways(ctx context.Context, q activity.Query) (reports []activity.Report, warnings []string) {
	question := ops.Question{Nodes: ops.AllNodes, Services: []string{ops.ServiceGateway}, Timeout: activityTimeout}
	gateways, err := o.Select(question)
	if err != nil {
		return nil, []string{err.Error()}
	}

	answers := ops.AskEach(ctx, o.Cluster, gateways, question, q.Send)
	for _, n := range gateways {
		r, answered := answers.Success[n.ID]
		switch err := answers.Failed[n.ID]; {
		case fault.Is(err, fault.Overloaded):
			warnings = append(warnings, fmt.Sprintf("gateway %.16s refused: %v", n.ID, err))
		case !answered:
			warnings = append(warnings, fmt.Sprintf("gateway %.16s did not respond: it is down, or the users.conf of NATS is older than 1.1", n.ID))
		case q.Search != nil && r.Found == nil, q.Watch != nil && r.Watched == nil:
			warnings = append(warnings, fmt.Sprintf("gateway %.16s records no requests until it is upgraded to release 1.4", n.ID))
		default:
			reports = append(reports, r)
		}
	}
	return reports, warnings
}

// KeyUse returns a function that looks up the last use of a key. Failures become warnings, so that
// keys can be managed while nodes are down.
func (o *Ops) KeyUse(ctx context.Context) func(*catalog.Key) *adminv2.KeyUse {
	reports, warnings := o.queryGateways(ctx, activity.Query{KeyUse: true})
	uses := activity.KeyUse{}
	for _, r := range reports {
		uses.Merge(r.KeyUse)
	}

	ctx, cancel := context.WithTimeout(ctx, activityTimeout)
	defer cancel()

	if o.Rows != nil {
		if err := uses.Load(ctx, o.Rows); err != nil {
			warnings = append(warnings, "the stored times cannot be read: "+err.Error())
		}
	}

	return func(k *catalog.Key) *adminv2.KeyUse {
		use := &adminv2.KeyUse{Warnings: warnings}
		if k != nil {
			use.Time, use.OldSecret = uses.Of(k)
		}
		return use
	}
}
