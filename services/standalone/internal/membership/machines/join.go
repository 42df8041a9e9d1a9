package machines

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

// joinRetryInterval is the time between two attempts to reach the inviter.
const joinRetryInterval = 2 * time.Second

// HasState reports whether a data directory belongs to a machine that is in a cluster or has begun
// to join a cluster.
func HasState(dir string) bool {
	s, err := readState(dir)
	return s != nil || err != nil
}

// Request holds the arguments of a join.
type Request struct {
	// Line is the invitation. Zone may be empty.
	Line, Zone string
	Part       Part
}

// parse decodes the invitation, and restricts r.Part to the services that the invitation allows.
func (r *Request) parse() (Line, error) {
	l, err := ParseLine(r.Line)
	switch {
	case err != nil || !l.StorageOnly:
	case len(r.Part.Services) == 0:
		r.Part.Services = []string{Meta, Blocks}
	case r.Part.Runs(Gateway):
		err = errors.New("the invitation is for storage only: leave gateway out of --services")
	}
	return l, cmp.Or(err, r.Part.Validate())
}

// Join redeems an invitation, and stores the cluster's machine list in the data directory. Join may
// be repeated after a failure at any point. An unreachable inviter is retried for the lifetime of
// an invitation, and the callback `notify` receives progress messages. Join calls saveAccess before
// it marks the directory as joined.
func Join(ctx context.Context, o Options, r Request, notify func(string), saveAccess func(Access) error) error {
	l, err := r.parse()
	if err != nil {
		return err
	}

	s, err := readState(o.Dir)
	if err != nil {
		return err
	}
	if s != nil && s.selfRemoved() {
		return fmt.Errorf("%s belongs to a machine that was removed from its cluster: choose an empty directory", o.Dir)
	}

	a := joinRequest{Secret: l.Secret, Name: o.Name, Zone: r.Zone, Services: r.Part.serviceList()}
	if s != nil && s.Cluster != "" {
		if !s.hasJoinServers() || s.find(l.By) != nil {
			return s.rejoin(o.Dir, l.By, r.Part)
		}
		// The join servers may have lost their data, including the list of joined machines.
		a.Cluster, a.Services = s.Cluster, s.Part.serviceList()
	}

	if s == nil {
		// The machine's key is stored before it is used. If the response is lost, the machine can then
		// repeat the request with the same key.
		s = newState()
		if err := s.write(o.Dir); err != nil {
			return err
		}
	}

	n, err := newNetwork(o, s)
	if err != nil {
		return err
	}
	if before := s.find(n.self); before != nil {
		a.Zone = before.Zone
	}

	msg, err := n.requestJoin(ctx, l, a, notify)
	if err != nil {
		return err
	}

	msg.Access.Guest = slices.ContainsFunc(msg.Machines, func(m Machine) bool { return m.JoinServer })
	if err := saveAccess(msg.Access); err != nil {
		return err
	}

	return n.update(func(s *state) error {
		s.Cluster, s.Control, s.Machines = msg.Cluster, msg.Control, msg.Machines
		if a.Cluster == "" {
			s.Part, s.Unproposed = r.Part, true
		}
		if m := s.find(n.self); m.Guest() { // an earlier attempt may have asked for other services
			s.Part.Services = m.Services
		}
		return nil
	})
}

// rejoin checks a join that is repeated after the machine was admitted, as a container does at each
// start. A join without --services and --witness keeps the machine's current services.
func (s *state) rejoin(dir string, by ID, p Part) error {
	switch {
	case s.find(by) == nil:
		return fmt.Errorf("%s belongs to a different cluster: choose another directory", dir)
	case p.equal(s.Part) || len(p.Services) == 0 && !p.Witness:
		return nil
	case !s.Unproposed || s.hasJoinServers():
		return fmt.Errorf("%s has already joined with different --services or --witness: change its roles with hangar layout assign, or remove the machine and join with an empty directory", dir)
	}
	s.Part = p
	return s.write(dir)
}

// requestJoin sends the join request until the inviter answers, ctx ends or the invitation has
// expired.
func (n *Network) requestJoin(ctx context.Context, l Line, a joinRequest, notify func(string)) (*joinResponse, error) {
	oneLine := func(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }
	last := ""
	retry := patience.Retry{
		Delay: joinRetryInterval, Within: invitationLifetime,
		If: func(err error) bool { return !errors.As(err, new(refusal)) },
		Notify: func(err error, _ time.Duration) {
			if why := oneLine(err); why != last {
				notify("Cannot reach the inviting machine yet: " + why + ". Trying again.")
				last = why
			}
		},
	}

	r, err := patience.RetryValue(ctx, retry, func() (reply, error) {
		c, _, err := n.dialAddrs(ctx, l.By, l.Addrs)
		if err != nil {
			return reply{}, err
		}
		r, err := sendHello(ctx, c, hello{Join: &a})
		if err == nil {
			c.Close()
		}
		return r, err
	})
	if no, ok := errors.AsType[refusal](err); ok {
		return nil, no
	}
	if err != nil {
		return nil, fmt.Errorf("cannot reach the inviting machine: %s", oneLine(err))
	}
	if r.Joined == nil {
		return nil, errors.New("unexpected response from the inviting machine: do both run the same version of Hangar?")
	}
	return r.Joined, nil
}
