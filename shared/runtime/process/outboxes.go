package process

import (
	"slices"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/replication"
)

// Outboxes returns the tables in which the writes of an object leave records for its event and
// replication targets. See metaclient.Options.
func (r Rings) Outboxes(id object.BucketID, key string) (tables []metaapi.Table) {
	bucket := r.Mirror.View().Bucket(id)
	if bucket == nil {
		return nil
	}

	for _, rule := range bucket.Notifications {
		target, _, err := setting.ParseTarget(rule.ARN)
		if err == nil && rule.About(key) { // an invalid rule gets no records
			tables = append(tables, metaapi.OutboxOf(events.Queue(nil, id, target).Reader))
		}
	}
	if len(tables) > 0 && events.Several(bucket.Notifications) {
		tables = append(tables, metaapi.CommonOutbox)
	}
	for _, target := range bucket.RemotesOf(key) {
		tables = append(tables, metaapi.OutboxOf(replication.Route{Target: target}.Waiting().Reader))
	}

	slices.Sort(tables)
	return slices.Compact(tables)
}
