package reports

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/internal/activity"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/audit"
)

const (
	// activityTimeout bounds the wait for a gateway, and for the stored uses of keys.
	activityTimeout = 3 * time.Second
	// maxDenials is the number of denials in a response.
	maxDenials = 50
)

// queryGateways merges the reports of the running gateways, and names those that did not respond.
func (o *Ops) queryGateways(ctx context.Context, q activity.Query) (all activity.Report, warnings []string) {
	all = activity.Report{Denials: []audit.Entry{}, KeyUse: activity.KeyUse{}}
	question := ops.Question{Nodes: ops.AllNodes, Services: []string{ops.ServiceGateway}, Timeout: activityTimeout}
	gateways, selectErr := o.Select(question)
	answers, err := ops.Ask(ctx, o.Cluster, question, q.Send)
	if err = cmp.Or(selectErr, err); err != nil {
		return all, []string{err.Error()}
	}

	for _, r := range answers.Success {
		all.Denials = append(all.Denials, r.Denials...)
		all.KeyUse.Merge(r.KeyUse)
	}

	for _, n := range gateways {
		if _, ok := answers.Success[n.ID]; !ok {
			warnings = append(warnings, fmt.Sprintf("gateway %.16s did not respond: it is down, or the users.conf of NATS is older than 1.1", n.ID))
		}
	}
	return all, warnings
}

// Denials returns the latest denied requests or, if requestID is not empty, one of them.
func (o *Ops) Denials(ctx context.Context, requestID string) adminv2.Denials {
	r, warnings := o.queryGateways(ctx, activity.Query{Denials: maxDenials, RequestID: requestID})
	return adminv2.Denials{Entries: activity.Newest(r.Denials, maxDenials), Warnings: warnings}
}

// KeyUse returns a function that looks up the last use of a key. Failures become warnings, so that
// keys can be managed while nodes are down.
func (o *Ops) KeyUse(ctx context.Context) func(*catalog.Key) *adminv2.KeyUse {
	r, warnings := o.queryGateways(ctx, activity.Query{KeyUse: true})
	ctx, cancel := context.WithTimeout(ctx, activityTimeout)
	defer cancel()

	if o.Rows != nil {
		if err := r.KeyUse.Load(ctx, o.Rows); err != nil {
			warnings = append(warnings, "the stored times cannot be read: "+err.Error())
		}
	}

	return func(k *catalog.Key) *adminv2.KeyUse {
		use := &adminv2.KeyUse{Warnings: warnings}
		if k != nil {
			use.Time, use.OldSecret = r.KeyUse.Of(k)
		}
		return use
	}
}
