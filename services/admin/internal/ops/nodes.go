package ops

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Words and limits of questions to nodes.
const (
	// AllNodes stands for every node that can answer where an operator names one.
	AllNodes = "*"
	// ThisNode stands for the node that serves the request, for what it does not offer
	// for the others of its process, and for what these do not offer for all that do.
	ThisNode = "self"

	// ServiceMeta and ServiceBlocks store data; the other services do not.
	ServiceMeta    = catalog.ServiceMeta
	ServiceBlocks  = catalog.ServiceBlocks
	ServiceGateway = fleet.ServiceGateway
	ServiceAdmin   = fleet.ServiceAdmin

	// AskAtOnce bounds how many nodes are asked at the same time.
	AskAtOnce = 16
	// QuickAnswer is how long a node is given to tell, SlowAnswer to do
	// something that takes its time.
	QuickAnswer = 10 * time.Second
	SlowAnswer  = 100 * time.Second
	// downAnswer is how long one is given that has not been heard of for a while.
	downAnswer = 2 * time.Second
)

// The services that offer operators something: see nodeapi.Operator and
// nodeapi.BlockOperator.
var (
	EveryService     = []string{ServiceAdmin, ServiceBlocks, ServiceGateway, ServiceMeta}
	WithRepairs      = []string{ServiceAdmin, ServiceBlocks, ServiceMeta}
	StorageServices  = []string{ServiceBlocks, ServiceMeta}
	BlockServiceOnly = []string{ServiceBlocks}
)

// Answers are what several nodes answered to the same question.
type Answers[T any] struct {
	Success map[object.NodeID]T
	Failed  map[object.NodeID]error
	// Elsewhere says that ThisNode was asked for and no node of its process has what is
	// asked for, so all were asked that do.
	Elsewhere bool
}

// Question is put to nodes.
type Question struct {
	// Nodes is the beginning of a node's id, which must fit only one, AllNodes or
	// ThisNode.
	Nodes string
	// Services are those that can answer; AllNodes means theirs.
	Services []string
	// Timeout bounds how long one node is waited for.
	Timeout time.Duration
}

// Select returns the nodes that a question is for: with AllNodes those of its
// services that are up or have a role. Errors: Invalid.
func (o *Cluster) Select(q Question) ([]Node, error) {
	known := o.known()
	if q.Nodes == AllNodes {
		return slices.DeleteFunc(known, func(n Node) bool {
			return !slices.Contains(q.Services, n.Service) || !n.Up && !HasRole(o.Roles(), n.ID)
		}), nil
	}
	if q.Nodes == ThisNode {
		i := slices.IndexFunc(known, func(n Node) bool { return n.ID == o.Self && n.Service == ServiceAdmin })
		if i < 0 { // it has not heard itself yet
			return []Node{{Node: nodeapi.Node{ID: o.Self, Service: ServiceAdmin}, Up: true}}, nil
		}
		return known[i : i+1], nil
	}
	var found []Node
	for _, n := range known {
		switch {
		case !strings.HasPrefix(n.ID.Long(), strings.ToLower(q.Nodes)):
		case len(found) > 0 && found[0].ID != n.ID:
			return nil, fault.New(fault.Invalid, "several nodes match %s", q.Nodes)
		case len(found) == 0 || slices.Contains(q.Services, n.Service): // of several services under one id
			found = []Node{n}
		}
	}
	if len(found) == 0 {
		return nil, fault.New(fault.Invalid, "no node matches %s: specify a node id, a prefix of it, %s or %s", q.Nodes, AllNodes, ThisNode)
	}
	return found, nil
}

// beside returns this node and the others of its process, those that offer one of some
// services.
func (o *Cluster) beside(this Node, services []string) []Node {
	together := slices.DeleteFunc(o.known(), func(n Node) bool {
		return n.PID == 0 || n.PID != this.PID || n.Hostname != this.Hostname || !slices.Contains(services, n.Service)
	})
	if len(together) == 0 {
		return []Node{this}
	}
	return together
}

// Housed returns n with the room of the disk that it runs on. A node that keeps no data
// measures none: it has that of the others of its process, or else of its machine.
func (o *Cluster) Housed(n Node) Node {
	if n.TotalBytes > 0 || n.Service != ServiceGateway && n.Service != ServiceAdmin {
		return n
	}
	for _, other := range o.Fleet.Cached() {
		near := other.Up && other.TotalBytes > 0 && other.Hostname == n.Hostname
		if near && (n.TotalBytes == 0 || other.PID == n.PID) {
			n.AvailableBytes, n.TotalBytes, n.FileSystem = other.AvailableBytes, other.TotalBytes, other.FileSystem
		}
	}
	return n
}

// Live returns the gateways and admin processes that are up, with the fields that leases and the
// keyring need.
func Live(f Fleet) (all []nodeapi.Node) {
	for _, n := range f.Cached() {
		if n.Up && (n.Service == ServiceGateway || n.Service == ServiceAdmin) {
			all = append(all, n.Node)
		}
	}
	return all
}

// known lists the nodes heard of and those that only have a role.
func (o *Cluster) known() []Node {
	nodes := o.Fleet.Cached()
	for _, r := range o.Roles() {
		if !slices.ContainsFunc(nodes, func(n Node) bool { return n.ID == r.Node }) {
			nodes = append(nodes, Node{Node: nodeapi.Node{ID: r.Node, Service: r.Service, Zone: r.Zone}})
		}
	}
	return nodes
}

// Roles returns the roles of the current layout, or nil if there is none.
func (o *Cluster) Roles() []catalog.Role {
	if l := o.View().Layout; l != nil {
		return l.Roles
	}
	return nil
}

// HasRole reports whether one of the roles belongs to a node.
func HasRole(roles []catalog.Role, id object.NodeID) bool {
	return slices.ContainsFunc(roles, func(r catalog.Role) bool { return r.Node == id })
}

// Zones maps nodes to their zones. If a node has several roles, the last one counts.
func Zones(roles []catalog.Role) map[object.NodeID]string {
	zones := map[object.NodeID]string{}
	for _, r := range roles {
		zones[r.Node] = r.Zone
	}
	return zones
}

// Ask puts a question to the operators of nodes, several at a time, and waits
// for all of them. With AllNodes and ThisNode, nodes that do not have what is asked for
// are left out, unless no node has it. Errors are about the question: Invalid.
func Ask[T any](ctx context.Context, o *Cluster, q Question, do func(context.Context, nodeapi.Remote) (T, error)) (Answers[T], error) {
	nodes, err := o.Select(q)
	if err != nil {
		return Answers[T]{}, err
	}
	if q.Nodes == ThisNode {
		nodes = o.beside(nodes[0], q.Services)
	}
	out := AskEach(ctx, o, nodes, q, do)
	if q.Nodes == ThisNode && len(out.Success) == 0 && out.lacking() == len(out.Failed) {
		q.Nodes = AllNodes
		if all, err := Ask(ctx, o, q, do); err == nil && len(all.Success) > 0 {
			all.Elsewhere = true
			return all, nil
		}
	}
	if q.Nodes == AllNodes || q.Nodes == ThisNode {
		out.leaveOut()
	}
	return out, nil
}

// AskEach sends a question to the given nodes, several at a time, and waits for all of them.
func AskEach[T any](ctx context.Context, o *Cluster, nodes []Node, q Question, do func(context.Context, nodeapi.Remote) (T, error)) Answers[T] {
	out := Answers[T]{Success: map[object.NodeID]T{}, Failed: map[object.NodeID]error{}}
	var mu sync.Mutex // guards out
	var wg sync.WaitGroup
	places := make(chan struct{}, AskAtOnce)
	for _, n := range nodes {
		places <- struct{}{}
		wg.Go(func() {
			defer func() { <-places }()
			answer, err := AskOne(ctx, o, n, q, do)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				out.Failed[n.ID] = err
			} else {
				out.Success[n.ID] = answer
			}
		})
	}
	wg.Wait()
	return out
}

// AskOne sends a question to one node.
func AskOne[T any](ctx context.Context, o *Cluster, n Node, q Question, do func(context.Context, nodeapi.Remote) (T, error)) (answer T, err error) {
	switch {
	case !slices.Contains(q.Services, n.Service):
		return answer, fault.New(fault.NotImplemented, "a node of the %s service does not support this operation", n.Service)
	case o.Caller == nil:
		return answer, fault.New(fault.Unavailable, "this process has no connection to the nodes")
	}
	wait := q.Timeout
	if !n.Up {
		wait = min(wait, downAnswer)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	answer, err = do(ctx, nodeapi.Remote{Caller: o.Caller, Service: n.Service, Node: n.ID})
	if fault.Is(err, fault.Indeterminate) && ctx.Err() != nil {
		err = fault.New(fault.Indeterminate, "no response within %s; the request may still take effect", wait)
	}
	if fault.Is(err, fault.Unavailable) && n.Up && n.Service == ServiceGateway {
		err = fault.New(fault.NotImplemented, "the gateway does not answer worker commands: it has just stopped, or the users.conf of NATS is from an older version (%v)", err)
	}
	if (fault.Is(err, fault.Unavailable) || fault.Is(err, fault.Indeterminate)) && !n.Up {
		err = fault.Wrap(fault.KindOf(err), err, "the node is down")
	}
	return answer, err
}

// lacking counts the nodes that do not have what was asked for.
func (a *Answers[T]) lacking() (n int) {
	for _, err := range a.Failed {
		if fault.Is(err, fault.NotImplemented) {
			n++
		}
	}
	return n
}

// leaveOut drops the nodes that do not have what was asked for.
func (a *Answers[T]) leaveOut() {
	if a.lacking() < len(a.Success)+len(a.Failed) {
		maps.DeleteFunc(a.Failed, func(_ object.NodeID, err error) bool { return fault.Is(err, fault.NotImplemented) })
	}
}
