package control

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/shared/domain/fault"
)

// stepDownSubject is the JetStream API subject that makes the leader of the control stream step
// down.
const stepDownSubject = "$JS.API.STREAM.LEADER.STEPDOWN." + streamName

// Keepers returns the names of the NATS servers that have an up-to-date replica of the control
// state, with the leader first. nc must be in the stream's NATS account. Errors: Unavailable.
func Keepers(ctx context.Context, nc *nats.Conn) (names []string, err error) {
	m, err := nc.RequestWithContext(ctx, StreamInfoSubject, nil)
	if err != nil {
		return nil, unavailable(err)
	}

	var info jetstream.StreamInfo
	if err := json.Unmarshal(m.Data, &info); err != nil {
		return nil, unavailable(err)
	}
	if info.Cluster == nil || info.Cluster.Leader == "" {
		return nil, fault.New(fault.Unavailable, "no NATS server leads the control state")
	}

	names = []string{info.Cluster.Leader}
	for _, r := range info.Cluster.Replicas {
		if r.Current && !r.Offline && !slices.Contains(names, r.Name) {
			names = append(names, r.Name)
		}
	}
	return names, nil
}

// StepDown makes the leader of the control stream step down, so that another NATS server is
// elected. Errors: Unavailable.
func StepDown(ctx context.Context, nc *nats.Conn) error {
	_, err := nc.RequestWithContext(ctx, stepDownSubject, nil)
	return unavailable(err)
}
