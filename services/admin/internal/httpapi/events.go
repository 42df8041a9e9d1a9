package httpapi

import "hangar.example/hangar.git/shared/cluster/adminv2"

// eventOperations returns the operations for the targets of event notifications and alerts.
func eventOperations() []operation {
	return []operation{
		write("SendTestAlert", tagCluster, "Sends a test message to the alert destinations of this process, and a heartbeat. An extension.",
			func(c call, _ nothing) ([]adminv2.AlertDelivery, error) { return c.s.alerts.Test(c.ctx) }),
		read("ListEventRoutes", tagCluster, "The notification targets of buckets, and their queued events. An extension.", listEventRoutes),
		auditBody(write("SendTestEvent", tagCluster, "Sends a test event to a target. An extension.", sendTestEvent)),
		auditBody(write("DropEvents", tagCluster, "Permanently discards events that are queued for a target. An extension.", dropEvents)),
	}
}

func listEventRoutes(c call) (adminv2.EventRoutes, error) {
	return c.s.ops.Notifications.EventRoutes(c.ctx)
}

func dropEvents(c call, in adminv2.EventsToDrop) (out adminv2.DroppedEvents, err error) {
	if in.Target == "" || in.Bucket == "" {
		return out, invalid("target and bucket are required")
	}
	out.Dropped, out.More, err = c.s.ops.Notifications.DropEvents(c.ctx, in.Target, in.Bucket, in.Key)
	return out, err
}

func sendTestEvent(c call, in adminv2.TestEvent) (adminv2.Done, error) {
	if in.Target == "" {
		return adminv2.Done{}, invalid("target is required")
	}
	return adminv2.Done{}, c.s.ops.Notifications.TestEvent(c.ctx, in.Target)
}
