// Package nodeapi tells the processes of a cluster about each other: which are
// there (presence), and whether all have seen a change of the control state
// (barrier). Presence is that of NATS micro services, so that the nats tool
// shows it too.
package nodeapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// Quiet is the least silence that ends a listing.
	Quiet = 50 * time.Millisecond
	// Window bounds a listing; as the silence it makes sure that nobody is
	// missed who answers in that time at all.
	Window = time.Second
	// mostNodes bounds a listing's size.
	mostNodes = 10_000

	flushTimeout = 5 * time.Second

	namePrefix = "hangar-"
	// infoKey is the metadata entry that holds a Node as JSON.
	infoKey = "node"
)

// Node describes one service in one process.
type Node struct {
	ID object.NodeID `json:"id"`
	// Service is "gateway", "meta", "blocks" or "admin", and "nats" for a NATS server.
	Service string `json:"service"`
	Version string `json:"version"`
	// Level is the newest feature level that the process knows. Release 0.1 announces none.
	Level    feature.Level `json:"level,omitempty"`
	Hostname string        `json:"hostname"`
	Started  time.Time     `json:"started"`
	// MaxLevel is the HANGAR_MAX_FEATURE_LEVEL of the process; 0 means no limit.
	MaxLevel feature.Level `json:"maxLevel,omitempty"`
	// PID is the process on that host, and Dir where it keeps its data; empty for one
	// that keeps none.
	PID int    `json:"pid,omitempty"`
	Dir string `json:"dir,omitempty"`
	// DiskPath is the path of the node's disk on a server with --disks, and empty for other nodes.
	DiskPath string `json:"diskPath,omitempty"`
	// Replaces are nodes whose data was in Dir and is old or gone: this one is to have
	// their place in the layout.
	Replaces []object.NodeID `json:"replaces,omitempty"`
	// Refuses says why a process that is about to end does not serve: see Starting.
	Refuses string `json:"-"`
	// Zone is the operator's hint for the layout; may be empty.
	Zone string `json:"zone,omitempty"`
	// Addr is from where the node reaches NATS, host:port; empty within a process that
	// serves it.
	Addr string `json:"addr,omitempty"`
	// S3Addr, K2VAddr and AdminAddr are where clients reach the node, host:port; empty
	// when it does not serve them.
	S3Addr    string `json:"s3Addr,omitempty"`
	K2VAddr   string `json:"k2vAddr,omitempty"`
	AdminAddr string `json:"adminAddr,omitempty"`
	// Seals are the ids of the root keys of a gateway or admin process; the first encrypts.
	Seals []string `json:"seals,omitempty"`
	// Targets are those that the node can send events to: see setting.Target.
	Targets []string `json:"targets,omitempty"`
	// Alerts are the ids of the destinations to which the node can send alerts.
	Alerts []string `json:"alerts,omitempty"`
	// RequestsOnly marks a gateway that runs no cluster-wide jobs.
	RequestsOnly bool `json:"requestsOnly,omitempty"`
	// Status is how the node fares, asked for anew at every listing.
	Status `json:"-"`
}

// Status is what changes about a node while it runs.
type Status struct {
	// Disk is nil when the node keeps no data.
	*Disk
	// Failing says why the node is not to be relied on to store anything; empty
	// while it is.
	Failing string `json:"failing,omitempty"`
	// ReadOnly says that Failing keeps the node from nothing but writes.
	ReadOnly bool `json:"readOnly,omitempty"`
	// Clock is what time the node thinks it is; zero for one that does not say.
	Clock time.Time `json:"clock,omitzero"`
	// ClockJumped is set while the node has seen an unconfirmed jump of Clock.
	ClockJumped bool `json:"clockJumped,omitempty"`
	// ClockJump is the size of that jump.
	ClockJump time.Duration `json:"clockJump,omitempty"`
	// Directories are those of a node that may have several.
	Directories []Directory `json:"directories,omitempty"`
	// Age is how far the node's data has come; 0: it does not say.
	Age Age `json:"age,omitempty"`
	// Known is what the node knows of the control state; nil: it does not say.
	Known *Known `json:"known,omitempty"`
	// Warnings are what needs the operator's care although requests succeed.
	Warnings []string `json:"warnings,omitempty"`
	// WarningSources names the source of each of Warnings: see telemetry.Health.Warn.
	WarningSources []string `json:"warningSources,omitempty"`
	// OfflineNodes are the storage nodes of the disks that this server has taken offline.
	OfflineNodes []object.NodeID `json:"offlineNodes,omitempty"`
	// FailingRoutes describes the failing event deliveries of an admin process, by route id.
	FailingRoutes map[string]string `json:"failingRoutes,omitzero"`
	// Ways are how blocks travel from here to the nodes that keep them.
	Ways []rpc.Way `json:"ways,omitempty"`
	// Traffic is what a gateway has served since it started; nil: it does not say.
	Traffic *Traffic `json:"traffic,omitempty"`
	// Endpoint tells admin processes where to forward the console's requests: see forward.Endpoint.
	Endpoint []byte `json:"endpoint,omitempty"`
	// Sealing is how far a gateway has sealed what was stored in plain; nil: it never began.
	Sealing *Sealing `json:"sealing,omitempty"`
	// Door is set by a NATS server through which machines can join.
	Door *DoorStatus `json:"door,omitempty"`
}

// LacksRows reports whether the node is missing from the quorums of some keys: see Disk.UnrestoredRows.
func (s Status) LacksRows() bool { return s.Disk != nil && s.UnrestoredRows }

// Traffic counts requests that have ended.
type Traffic struct {
	Requests int64 `json:"requests"`
	// Failed are those of them that were answered with a status of 500 or above.
	Failed int64 `json:"failed"`
	// BytesIn and BytesOut are those of bodies, received and sent.
	BytesIn  int64 `json:"bytesIn"`
	BytesOut int64 `json:"bytesOut"`
	// Timed counts the small requests whose latency is measured, and TimedMicros sums their durations.
	Timed       int64 `json:"timed,omitempty"`
	TimedMicros int64 `json:"timedMicros,omitempty"`
	// Batched counts the objects of batch requests, each of which may grow the logs.
	Batched int64 `json:"batched,omitempty"`
}

// Directory is one of the directories in which a node keeps data.
type Directory struct {
	// Number tells it apart for as long as the node lives; 0 is the node's own.
	Number int    `json:"number"`
	Path   string `json:"path"`
	// State is writing, full, failing, draining or empty: a drained one that may
	// be taken out of the configuration. Why it is full or failing.
	State string `json:"state"`
	Why   string `json:"why,omitempty"`
	// CapacityBytes are what the operator gave it; 0: all of the disk. UsedBytes
	// are what its files take, LiveBytes and LiveBlocks what is needed of that.
	CapacityBytes int64 `json:"capacityBytes"`
	UsedBytes     int64 `json:"usedBytes"`
	LiveBytes     int64 `json:"liveBytes"`
	LiveBlocks    int64 `json:"liveBlocks"`
	// FreeBytes and TotalBytes of its file system; zero when it does not say.
	FreeBytes  int64 `json:"freeBytes"`
	TotalBytes int64 `json:"totalBytes"`
}

// Disk is the room where a node keeps its data.
type Disk struct {
	FreeBytes  int64 `json:"freeBytes"`
	TotalBytes int64 `json:"totalBytes"`
	// FileSystem is the same for all nodes whose room is the same; empty: unknown.
	FileSystem string `json:"fileSystem,omitempty"`
	// Devices lists the physical devices as MACHINE/NAME, separated by spaces; empty: unknown.
	Devices string `json:"devices,omitempty"`
	// PendingBlocks counts the blocks that the node has yet to fetch, or to hand over as a witness.
	PendingBlocks int64 `json:"pendingBlocks,omitempty"`
	// Unfilled counts the partitions that the node has yet to copy, and FillPercent is its progress.
	Unfilled    int `json:"unfilled,omitempty"`
	FillPercent int `json:"fillPercent,omitempty"`
	// Uncompared is set while the node may lack further blocks: it has started or missed writes, and
	// has not compared itself with all other replicas since.
	Uncompared bool `json:"uncompared,omitempty"`
	// ComparedAt is when a metadata node last finished comparing its rows with all other replicas, in
	// Unix seconds. It is 0 after a start.
	ComparedAt int64 `json:"comparedAt,omitempty"`
	// UnrestoredRows is set while a metadata node has yet to restore the rows of a corrupt table file.
	// It serves other keys.
	UnrestoredRows bool `json:"unrestoredRows,omitempty"`
	// CorruptRanges is the digest of the corrupt key ranges while too few replicas are left to restore
	// their rows for certain. The repair waits until a recovery gives up exactly these ranges.
	CorruptRanges string `json:"corruptRanges,omitempty"`
	// HeldBytes are the blocks of deleted versions that a block node keeps because a loss is open.
	HeldBytes int64 `json:"heldBytes,omitempty"`
	// ReserveBytes is the part of FreeBytes that the node does not fill; 0: unknown.
	ReserveBytes int64 `json:"reserveBytes,omitempty"`
	// ReleasedEpoch is the last epoch in which a block node has freed the space of its former partitions.
	ReleasedEpoch uint64 `json:"releasedEpoch,omitempty"`
	// Errors counts the errors of the node's disks since the operator last cleared them.
	Errors DiskErrors `json:"errors,omitzero"`
}

// Register makes self visible to List until stop is called or the connection
// closes. status, unless nil, is called for one listing at a time, and must not block.
// A listing that has arrived before stop may call it afterwards.
func Register(nc *nats.Conn, self Node, status func() Status) (stop func() error, err error) {
	info, err := json.Marshal(self)
	if err != nil {
		return nil, fmt.Errorf("describing this node: %w", err)
	}
	withdraw, err := presence{
		name: namePrefix + self.Service, version: self.Version, description: "Hangar " + self.Service + " " + self.ID.String(),
		metadata:      map[string]string{infoKey: string(info)},
		statusSubject: rpc.NodeSubject(self.Service, statusEndpoint, self.ID), status: status,
	}.announce(nc)
	// After an outage of NATS, the client subscribes when it has reconnected.
	if err == nil && rpc.Confirm(nc, flushTimeout) != nil && nc.IsClosed() {
		err = nats.ErrConnectionClosed
	}
	if err != nil {
		return nil, fmt.Errorf("registering this node: %w", err)
	}
	stop = func() error {
		err := withdraw()
		if err == nil && nc.IsConnected() { // without a server nobody lists this node
			err = rpc.Confirm(nc, flushTimeout)
		}
		return err
	}
	return stop, nil
}

var semver = regexp.MustCompile(`^\d+\.\d+\.\d+$`)

// semantic is what micro accepts as a version; Node has the real one.
func semantic(version string) string {
	if v := strings.TrimPrefix(version, "v"); semver.MatchString(v) {
		return v
	}
	return "0.0.0"
}

// List returns the nodes that are there, by service and id, and how long the
// slowest took to answer. It ends after silence, which should be longer than
// the way to the farthest node and back, or after Window. A node that does not
// answer in that time is missing: the answer is a hint, not membership.
func List(ctx context.Context, nc *nats.Conn, silence time.Duration) (nodes []Node, slowest time.Duration, err error) {
	slowest, err = listen(ctx, nc, "", silence, func(answer []byte) bool {
		n, ok := parse(answer)
		if ok {
			nodes = append(nodes, n)
		}
		return ok
	})
	slices.SortFunc(nodes, func(a, b Node) int {
		return cmp.Or(strings.Compare(a.Service, b.Service), strings.Compare(a.ID.String(), b.ID.String()))
	})
	return nodes, slowest, err
}

// Gateways returns the gateways that answer within Window, without their Status.
func Gateways(ctx context.Context, nc *nats.Conn) (nodes []Node, err error) {
	prefix, token, _ := strings.Cut(rpc.AnswerInbox(nc), rpc.AnswersPrefix(""))
	_, err = broadcast(ctx, nc, GatewaysSubject, GatewayReplies(prefix)+token, Window, func(answer []byte) bool {
		n, ok := parse(answer)
		if ok {
			nodes = append(nodes, n)
		}
		return ok
	})
	return nodes, err
}

// GatewaysSubject is the subject of the request that Gateways sends.
const GatewaysSubject = "$SRV.PING." + namePrefix + "gateway"

// GatewayReplies returns the prefix of the reply subjects of Gateways. It is separate from other
// reply subjects, so that a gateway which may answer here cannot forge a storage node's reply.
func GatewayReplies(inboxPrefix string) string { return rpc.AnswersPrefix(inboxPrefix) + "gateways." }

// listen requests statistics from the processes of a service, or of all services if the name is
// empty, until no more answers arrive. take reports whether an answer is one of the expected kind.
func listen(ctx context.Context, nc *nats.Conn, service string, silence time.Duration, take func(answer []byte) bool) (slowest time.Duration, err error) {
	if service != "" {
		service = namePrefix + service
	}
	ask, err := micro.ControlSubject(micro.StatsVerb, service, "")
	if err != nil {
		return 0, err
	}
	return broadcast(ctx, nc, ask, rpc.AnswerInbox(nc), silence, take)
}

// broadcast sends a request to subject, and passes the replies on inbox to take.
func broadcast(ctx context.Context, nc *nats.Conn, subject, inbox string, silence time.Duration, take func(answer []byte) bool) (slowest time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, Window)
	defer cancel()
	answers := make(chan *nats.Msg, mostNodes) // all may answer at once, and what has no room is lost
	sub, err := nc.ChanSubscribe(inbox, answers)
	if err != nil {
		return 0, fault.Wrap(fault.Unavailable, err, "listing nodes")
	}
	// Fails only when the connection, and with it the subscription, has gone.
	defer func() { _ = sub.Unsubscribe() }()
	if err := nc.PublishRequest(subject, inbox, nil); err != nil {
		return 0, fault.Wrap(fault.Unavailable, err, "listing nodes")
	}
	return collect(ctx, answers, silence, take), nil
}

func collect(ctx context.Context, answers <-chan *nats.Msg, silence time.Duration, take func(answer []byte) bool) (slowest time.Duration) {
	began := time.Now()
	// The first answer may take the whole window; then silence means the end.
	end := time.NewTimer(Window)
	defer end.Stop()
	for taken := 0; taken < mostNodes; {
		select {
		case m := <-answers:
			if len(m.Data) == 0 {
				return slowest // no responders
			}
			if take(m.Data) {
				taken++
				slowest = time.Since(began)
			}
			end.Reset(silence)
		case <-end.C:
			return slowest
		case <-ctx.Done():
			return slowest
		}
	}
	return slowest
}

// parse reads the statistics of a micro service; it reports false for services
// that are not ours.
func parse(b []byte) (n Node, ok bool) {
	var s micro.Stats
	if json.Unmarshal(b, &s) != nil || !strings.HasPrefix(s.Name, namePrefix) && s.Name != natsServerName {
		return Node{}, false
	}
	var refusing Starting
	if json.Unmarshal([]byte(s.Metadata[startingKey]), &refusing) == nil && refusing.Refuses != "" {
		return Node{ID: refusing.ID, Service: refusing.Service, Hostname: refusing.Hostname, Dir: refusing.Dir, Refuses: refusing.Refuses}, true
	}
	if json.Unmarshal([]byte(s.Metadata[infoKey]), &n) != nil || n.ID.IsZero() {
		return Node{}, false
	}
	for _, e := range s.Endpoints {
		var s Status
		if e != nil && json.Unmarshal(e.Data, &s) == nil {
			n.Status = s
		}
	}
	return n, true
}

// Poll passes the nodes of a service to receive as they answer, until receive returns true or
// Window has passed. An empty service name selects all services.
func Poll(ctx context.Context, nc *nats.Conn, service string, receive func(Node) (done bool)) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	_, err := listen(ctx, nc, service, Window, func(answer []byte) bool {
		n, ok := parse(answer)
		if ok && receive(n) {
			stop()
		}
		return ok
	})
	return err
}
