package machines

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/wire/patience"
)

// joinPause is between two tries to reach the machine that invites.
const joinPause = 2 * time.Second

// Pending reports whether a data directory is one of a machine that belongs to a cluster, or
// began to join one.
func Pending(dir string) bool {
	s, err := read(dir)
	return s != nil || err != nil
}

// Join makes a data directory that of a machine of the cluster which a line invites to. It
// may be repeated, whenever it ended. A machine that cannot be reached yet is tried again,
// which tell hears of, for as long as an invitation lasts. keep is told what the new machine
// needs to serve people, before the directory counts as one that has joined.
func Join(ctx context.Context, o Options, line, zone string, tell func(string), keep func(Access) error) error {
	l, err := ParseLine(line)
	if err != nil {
		return err
	}
	s, err := read(o.Dir)
	if err != nil {
		return err
	}
	if s != nil && s.removed() {
		return fmt.Errorf("%s is that of a machine that was removed from its cluster: choose an empty folder", o.Dir)
	}
	if s != nil && s.Cluster != "" {
		if s.find(l.By) == nil {
			return fmt.Errorf("%s belongs to another cluster than the one that invites: choose another folder", o.Dir)
		}
		return nil
	}
	if s == nil {
		// Kept before anybody hears of it: should the answer be lost, the same machine asks
		// again.
		if s, err = fresh(); err == nil {
			err = s.write(o.Dir)
		}
		if err != nil {
			return err
		}
	}
	n := newNetwork(o, s)
	if n.self, n.tls, err = certify(s.Key); err != nil {
		return err
	}
	w, err := n.apply(ctx, l, application{Secret: l.Secret, Name: o.Name, Zone: zone}, tell)
	if err != nil {
		return err
	}
	if err := keep(w.Access); err != nil {
		return err
	}
	return n.change(func(s *state) error {
		s.Cluster, s.Control, s.Machines = w.Cluster, w.Control, w.Machines
		return nil
	})
}

// apply shows the invitation until there is an answer.
func (n *Network) apply(ctx context.Context, l Line, a application, tell func(string)) (*welcome, error) {
	told := ""
	for began := time.Now(); ; {
		c, _, err := n.race(ctx, l.By, l.Addrs)
		var r reply
		if err == nil {
			r, err = ask(ctx, c, hello{Join: &a})
		}
		if err == nil {
			c.Close()
			if r.Welcome == nil {
				return nil, errors.New("the machine that invites answers something else: do both run the same version of Hangar?")
			}
			return r.Welcome, nil
		}
		if no, ok := errors.AsType[refusal](err); ok {
			return nil, no
		}
		why := strings.ReplaceAll(err.Error(), "\n", "; ")
		if ctx.Err() != nil || time.Since(began) > invitationLasts {
			return nil, fmt.Errorf("the machine that invites was not reached: %s", why)
		}
		if why != told {
			tell("The machine that invites is not reached yet: " + why + ". Trying again.")
			told = why
		}
		if err := patience.Sleep(ctx, joinPause); err != nil {
			return nil, fmt.Errorf("the machine that invites was not reached: %s", why)
		}
	}
}
