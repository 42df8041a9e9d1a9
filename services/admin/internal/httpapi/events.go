package httpapi

import "hangar.example/hangar.git/shared/cluster/adminv2"

func listEventRoutes(c call) (adminv2.EventRoutes, error) {
	out := adminv2.EventRoutes{Targets: []string{}, Routes: []adminv2.EventRoute{}}
	routes, err := c.s.ops.EventRoutes(c.ctx)
	if err != nil {
		return out, err
	}
	out.Targets = append(out.Targets, c.s.ops.Targets(c.ctx)...)
	v := c.s.ops.View()
	for _, r := range routes {
		out.Routes = append(out.Routes, adminv2.EventRoute{
			BucketID: adminv2.Bucket(r.Bucket), Aliases: append([]string{}, v.GlobalAliases(r.Bucket)...), Target: r.Target, Known: r.Known,
			Waiting: r.Waiting, Oldest: r.Oldest, Problem: r.Problem,
		})
	}
	return out, nil
}

func sendTestEvent(c call, in adminv2.TestEvent) (adminv2.Done, error) {
	if in.Target == "" {
		return adminv2.Done{}, invalid("give a target")
	}
	return adminv2.Done{}, c.s.ops.TestEvent(c.ctx, in.Target)
}
