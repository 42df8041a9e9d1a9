package nodeapi

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Known identifies the control state that a process has seen. If NATS has lost the control state,
// any process that remembers a cluster prevents the creation of a new cluster.
type Known struct {
	// Cluster is the cluster's id, or empty. Revision is the newest revision that the process has
	// seen.
	Cluster  string `json:"cluster,omitempty"`
	Revision uint64 `json:"revision,omitempty"`
}

// startingKey is the service metadata key of a process that has not called Register yet. The value
// under this key is the JSON encoding of the type Starting.
const startingKey = "starting"

// Starting describes a storage process that does not serve requests yet.
type Starting struct {
	ID      object.NodeID `json:"id"`
	Service string        `json:"service"`
	Known   Known         `json:"known"`
	// Refuses is the reason why the process refuses to serve the data directory Dir on the host
	// Hostname. The reason is empty if the process is willing to serve.
	Refuses  string `json:"refuses,omitempty"`
	Hostname string `json:"hostname,omitempty"`
	Dir      string `json:"dir,omitempty"`
}

// Appear announces a starting process until the returned function is called or the connection
// closes. List shows a starting process only if Starting.Refuses is set.
func Appear(nc *nats.Conn, self Starting) (stop func() error, err error) {
	info, err := json.Marshal(self)
	if err != nil {
		return nil, fmt.Errorf("describing this node: %w", err)
	}

	stop, err = presence{
		name: namePrefix + self.Service, description: "Hangar " + self.Service + " " + self.ID.String() + " starts",
		metadata: map[string]string{startingKey: string(info)},
	}.announce(nc)
	if err != nil {
		return nil, fmt.Errorf("registering this node: %w", err)
	}

	// An outage of NATS must not abort the startup: the NATS client subscribes when it has
	// reconnected.
	if err := rpc.Confirm(nc, flushTimeout); err != nil && nc.IsClosed() {
		return nil, fmt.Errorf("registering this node: %w", err)
	}
	return stop, nil
}

// WhoKnows asks every process of a service, including starting processes, which control state it
// has seen. An empty service name selects all services.
func WhoKnows(ctx context.Context, nc *nats.Conn, service string, silence time.Duration) (all []Starting, err error) {
	_, err = listen(ctx, nc, service, silence, func(answer []byte) bool {
		var s micro.Stats
		if json.Unmarshal(answer, &s) != nil || !strings.HasPrefix(s.Name, namePrefix) {
			return false
		}

		var one Starting
		if json.Unmarshal([]byte(s.Metadata[startingKey]), &one) == nil {
			all = append(all, one)
			return true
		}

		n, ok := parse(answer)
		if ok {
			one = Starting{ID: n.ID, Service: n.Service}
			if n.Known != nil {
				one.Known = *n.Known
			}
			all = append(all, one)
		}
		return ok
	})
	return all, err
}
