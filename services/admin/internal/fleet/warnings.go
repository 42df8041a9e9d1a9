package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

// clockTolerance is the largest clock skew that causes no warning. The tolerance is longer than the
// time needed to list the nodes, and too short to affect S3 clients or other processes.
const clockTolerance = 15 * time.Second

// ClockSkewWarnings returns a warning for each host whose clock differs from the median of all live
// processes.
func (f *Monitor) ClockSkewWarnings() (warnings []string) {
	var all []sighting
	now := time.Now()
	f.mu.Lock()
	for _, s := range f.seen {
		if !s.node.Clock.IsZero() && s.up(now) {
			all = append(all, s)
		}
	}
	f.mu.Unlock()

	if len(all) == 0 {
		return nil
	}
	slices.SortFunc(all, func(a, b sighting) int {
		return cmp.Or(cmp.Compare(a.ahead, b.ahead), cmp.Compare(a.node.Hostname, b.node.Hostname))
	})
	middle := all[len(all)/2].ahead
	named := map[string]bool{}

	for _, r := range all {
		off := (r.ahead - middle).Round(time.Second)
		if off.Abs() <= clockTolerance || named[r.node.Hostname] {
			continue
		}
		named[r.node.Hostname] = true
		word := "ahead of"
		if off < 0 {
			word = "behind"
		}
		warnings = append(warnings, fmt.Sprintf("the clock of %s is %s %s that of most processes: synchronize it with NTP", r.node.Hostname, off.Abs(), word))
	}
	return warnings
}

// NATSWarnings names the NATS servers that have no replica of the control state.
func (f *Monitor) NATSWarnings() (warnings []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for at, s := range f.servers {
		why := s.node.Failing
		if silent := time.Since(s.at); !s.up(time.Now()) {
			why = strings.TrimSuffix("it was last seen "+silent.Round(time.Second).String()+" ago; "+why, "; ")
		}
		if why != "" {
			warnings = append(warnings, fmt.Sprintf("the NATS server on %s in %s has no replica of the control state: %s", at[0], at[1], why))
		}
	}
	slices.Sort(warnings)
	return warnings
}

// MissingGatewayWorkers warns if all gateways that are up serve requests only.
func (f *Monitor) MissingGatewayWorkers() []string {
	now := time.Now()
	gateways := f.filter(func(s sighting) bool { return s.node.Service == ServiceGateway && s.up(now) })
	if len(gateways) == 0 || slices.ContainsFunc(gateways, func(n nodeapi.Node) bool { return !n.RequestsOnly }) {
		return nil
	}
	return []string{"no gateway runs bucket replication, re-encryption or the daily sweep: start a gateway without HANGAR_GATEWAY_REQUESTS_ONLY"}
}
