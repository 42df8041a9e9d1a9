package fleet

import (
	"context"
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Silence returns how long a listing must wait for a further answer to hear all known processes.
func (f *Monitor) Silence() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return max(nodeapi.Quiet, 2*f.slowest)
}

// survey repeats listings until each known process has either answered one of them or is no longer
// awaited. It returns the processes that have answered.
func (f *Monitor) survey(ctx context.Context, silence time.Duration, awaited func(sighting, time.Time) bool) ([]nodeapi.Node, error) {
	began := time.Now()
	answered := func(s sighting) bool { return !s.asked.Before(began) }
	for {
		if _, err := f.list(ctx, silence); err != nil {
			return nil, err
		}

		now := time.Now()
		missing := f.filter(func(s sighting) bool { return !answered(s) && awaited(s, now) })
		if len(missing) == 0 {
			return f.filter(answered), nil
		}
		silence = nodeapi.Window
	}
}

// list asks all processes for their status once, and returns the ones that serve. It waits at least
// for the given silence after the last answer.
func (f *Monitor) list(ctx context.Context, silence time.Duration) ([]nodeapi.Node, error) {
	asked := time.Now()
	answers, slowest, err := nodeapi.List(ctx, f.conn.NATS(), max(silence, f.Silence()))
	if err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil { // an interrupted listing would make live processes look silent
		return nil, fault.Wrap(fault.Unavailable, err, "listing nodes")
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.slowest = max(slowest, f.slowest*9/10)
	return f.record(answers, asked, time.Now()), nil
}

// record stores the result of a listing, and returns the processes that serve. The caller holds f.mu.
func (f *Monitor) record(answers []nodeapi.Node, asked, now time.Time) (serving []nodeapi.Node) {
	f.lastEnded = now
	if asked.After(f.lastAsked) {
		f.lastAsked = asked
	}

	fresh := map[nodeKey]sighting{}
	for _, n := range answers {
		key := nodeKey{n.Service, n.ID}
		s := sighting{node: n, asked: asked, at: now, ahead: n.Clock.Sub(now) - simtime.Skipped()}
		switch {
		case n.Service == nodeapi.ServiceNATS:
			keepNewer(f.servers, [2]string{n.Hostname, n.Dir}, s)
		case n.Refuses != "":
			keepNewer(f.refusing, key, s)
		default:
			if other, ok := fresh[key]; ok && !other.node.Started.Equal(n.Started) {
				s.twin = &other.node
			}
			fresh[key] = s
			keepNewer(f.seen, key, s)
			serving = append(serving, n)
		}
	}

	if markMissed(f.seen, asked)+markMissed(f.servers, asked) > 0 {
		patience.Wake(f.missed)
	}

	f.forget(serving, now)
	return serving
}

// keepNewer stores s unless it answers an earlier request than the stored sighting. Listings overlap,
// and a long one can end after a short one that began later.
func keepNewer[K comparable](all map[K]sighting, key K, s sighting) {
	if !s.asked.Before(all[key].asked) {
		all[key] = s
	}
}

// markMissed marks the processes that did not answer the listing, and returns the number of newly
// silent ones.
func markMissed[K comparable](all map[K]sighting, asked time.Time) (count int) {
	for key, s := range all {
		all[key] = s.missed(asked)
		if !all[key].silent.Equal(s.silent) {
			count++
		}
	}
	return count
}

// forget drops the processes that have been gone for long, or that have a successor among the serving
// ones. The caller holds f.mu.
func (f *Monitor) forget(serving []nodeapi.Node, now time.Time) {
	expired := func(_ nodeKey, s sighting) bool { return now.Sub(s.at) > forgetAfter }
	maps.DeleteFunc(f.seen, expired)
	maps.DeleteFunc(f.refusing, expired)
	maps.DeleteFunc(f.servers, func(_ [2]string, s sighting) bool { return now.Sub(s.at) > forgetAfter })

	for _, n := range serving {
		maps.DeleteFunc(f.seen, func(_ nodeKey, s sighting) bool { return !s.up(now) && succeeds(n, s.node) })
		maps.DeleteFunc(f.refusing, func(k nodeKey, s sighting) bool {
			return k.service == n.Service && s.node.Hostname == n.Hostname && s.node.Dir == n.Dir
		})
	}
}

// succeeds reports whether n is a later start of a process that had another id: a gateway or an admin
// process at the same address, or a metadata node that was refilled.
func succeeds(n, old nodeapi.Node) bool {
	samePlace := n.Service == old.Service && n.Hostname == old.Hostname && n.Zone == old.Zone && n.S3Addr == old.S3Addr && n.AdminAddr == old.AdminAddr
	return slices.Contains(n.Replaces, old.ID) || samePlace && !slices.Contains(catalog.StorageServices, n.Service) && n.Started.After(old.Started)
}
