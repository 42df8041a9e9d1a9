// Package outage detects that other zones are unreachable, so that requests can fail quickly with a
// precise error. The cause is either a failed uplink of the local zone, or an outage of the other
// zones. The package sends pings only while requests are waiting, and for a short time afterwards.
package outage

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/failednodes"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Outage lists the zones that are unreachable. An Outage is immutable, and serves as the error for
// requests that need an unreachable zone.
type Outage struct {
	// Home is the local zone.
	Home string
	// Zones lists the unreachable zones, sorted by name.
	Zones []Zone
	// Alone means that all other zones are unreachable.
	Alone bool

	// unconfirmed names the unreachable zones that may merely be in the middle of a NATS failover.
	unconfirmed []string
	// nodes holds the nodes of each zone.
	nodes map[string][]object.NodeID
}

// confirmed returns the outage without the zones that may merely be in a NATS failover, or nil if
// no zone remains. Only the remaining zones cause requests to be refused.
func (o *Outage) confirmed() *Outage {
	if o == nil || len(o.unconfirmed) == 0 {
		return o
	}
	zones := slices.DeleteFunc(slices.Clone(o.Zones), func(z Zone) bool { return slices.Contains(o.unconfirmed, z.Name) })
	if len(zones) == 0 {
		return nil
	}
	return &Outage{Home: o.Home, Zones: zones, nodes: o.nodes}
}

// Zone is an unreachable zone.
type Zone struct {
	Name string
	// Since is the time of the first unanswered ping.
	Since time.Time
}

// Error returns a message for users, which docs/reference/geo.md explains.
func (o *Outage) Error() string {
	return fmt.Sprintf("%s is cut off: no answer from %s. Stored data is safe, and requests work again once the link is back. Buckets with stale reads can be read meanwhile.",
		o.Home, o.names())
}

// Report returns a message for the cluster status. Unlike the text of Error, the message also fits
// a partial outage, during which most requests may still work.
func (o *Outage) Report() string {
	switch {
	case !o.Alone:
		return fmt.Sprintf("zone %s gets no answer from %s; the other zones answer", o.Home, o.names())
	case len(o.unconfirmed) > 0:
		return fmt.Sprintf("zone %s gets no answer from %s; a NATS server elsewhere answers", o.Home, o.names())
	}
	return o.Error()
}

func (o *Outage) names() string {
	names := make([]string, len(o.Zones))
	for i, z := range o.Zones {
		names[i] = fmt.Sprintf("%s (since %s)", z.Name, z.Since.UTC().Format("2006-01-02 15:04:05 UTC"))
	}
	return strings.Join(names, " and ")
}

// Silent reports whether a zone is unreachable. On a nil Outage, Silent returns false.
func (o *Outage) Silent(zone string) bool {
	return o != nil && slices.ContainsFunc(o.Zones, func(z Zone) bool { return z.Name == zone })
}

// Since returns the time at which the last of the zones became unreachable.
func (o *Outage) Since() (last time.Time) {
	for _, z := range o.Zones {
		if z.Since.After(last) {
			last = z.Since
		}
	}
	return last
}

// Of returns the Outage in the chain of err, or nil if there is none.
func Of(err error) *Outage {
	o, _ := errors.AsType[*Outage](err)
	return o
}

// unavailable wraps o in an Unavailable error, which tells the caller that the request had no
// effect.
func unavailable(o *Outage) error {
	var nodes []object.NodeID
	for _, z := range o.Zones {
		nodes = append(nodes, o.nodes[z.Name]...)
	}
	return failednodes.Wrap(fault.Wrap(fault.Unavailable, o, ""), nodes...)
}
