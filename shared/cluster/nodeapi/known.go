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

// Known is what a process knows of the control state. Processes that know of a
// cluster keep another one from being begun where NATS has lost it.
type Known struct {
	// Cluster is its id, empty for none; Revision the newest that was seen.
	Cluster  string `json:"cluster,omitempty"`
	Revision uint64 `json:"revision,omitempty"`
}

// startingKey is the metadata entry of a process that has yet to Register. It holds
// a Starting as JSON.
const startingKey = "starting"

// Starting is a process that keeps data and does not serve yet.
type Starting struct {
	ID      object.NodeID `json:"id"`
	Service string        `json:"service"`
	Known   Known         `json:"known"`
	// Refuses says why the process will never serve from Dir on Hostname; empty: it may.
	Refuses  string `json:"refuses,omitempty"`
	Hostname string `json:"hostname,omitempty"`
	Dir      string `json:"dir,omitempty"`
}

// Appear says that a process is about to serve, until stop is called or the
// connection closes. List does not show it, unless it refuses to.
func Appear(nc *nats.Conn, self Starting) (stop func() error, err error) {
	info, err := json.Marshal(self)
	if err != nil {
		return nil, fmt.Errorf("describing this node: %w", err)
	}
	s, err := micro.AddService(nc, micro.Config{
		Name: namePrefix + self.Service, Version: semantic(""), Description: "Hangar " + self.Service + " " + self.ID.String() + " starts",
		Metadata: map[string]string{startingKey: string(info)},
	})
	if err != nil {
		return nil, fmt.Errorf("registering this node: %w", err)
	}
	return s.Stop, rpc.Confirm(nc, flushTimeout)
}

// WhoKnows asks every process of a service, or of all (empty), what it knows of the
// control state, also those that start. Those of earlier versions do not say.
func WhoKnows(ctx context.Context, nc *nats.Conn, service string, silence time.Duration) (all []Starting, err error) {
	if service != "" {
		service = namePrefix + service
	}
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
