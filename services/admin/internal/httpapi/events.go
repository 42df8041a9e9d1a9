package httpapi

import "hangar.example/hangar.git/shared/cluster/adminv2"

// eventOperations returns the operations for the targets of event notifications and alerts.
func eventOperations() []operation {
	return []operation{
		write("SendTestAlert", tagCluster, "Sends a test message to the alert destinations of this process, and a heartbeat. An extension.",
			func(c call, _ nothing) ([]adminv2.AlertDelivery, error) { return c.s.alerts.Test(c.ctx) }),
		read("ListEventRoutes", tagCluster, "Which programs are to hear of changes in buckets, and what they have yet to take. An extension.", listEventRoutes),
		auditBody(write("SendTestEvent", tagCluster, "Sends a program that takes events a test. An extension.", sendTestEvent)),
		auditBody(write("DropEvents", tagCluster, "Throws away events that wait for a target, which then never hears of them. An extension.", dropEvents)),
	}
}

func listEventRoutes(c call) (adminv2.EventRoutes, error) {
	return c.s.ops.Notifications.EventRoutes(c.ctx)
}

func dropEvents(c call, in adminv2.EventsToDrop) (out adminv2.DroppedEvents, err error) {
	if in.Target == "" || in.Bucket == "" {
		return out, invalid("give a target and a bucket")
	}
	out.Dropped, out.More, err = c.s.ops.Notifications.DropEvents(c.ctx, in.Target, in.Bucket, in.Key)
	return out, err
}

func sendTestEvent(c call, in adminv2.TestEvent) (adminv2.Done, error) {
	if in.Target == "" {
		return adminv2.Done{}, invalid("give a target")
	}
	return adminv2.Done{}, c.s.ops.Notifications.TestEvent(c.ctx, in.Target)
}
