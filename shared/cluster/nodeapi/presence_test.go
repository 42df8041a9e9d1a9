package nodeapi

import (
	"encoding/json"
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// Releases up to 1.2 announce themselves with micro, so its replies are the reference.
func TestPresenceRepliesLikeAMicroService(t *testing.T) {
	ours := rpctest.Connect(t, rpctest.NATS(t), rpc.Options{}).NATS()
	theirs := rpctest.Connect(t, rpctest.NATS(t), rpc.Options{}).NATS()
	const identity = `{"service":"meta"}`
	metadata := map[string]string{infoKey: identity}
	status := Status{Failing: "full"}

	require.Value(presence{
		name: "hangar-meta", version: "v1.2.3", description: "a node", metadata: metadata,
		statusSubject: "node.status", status: func() Status { return status },
	}.announce(ours))(t)
	reference := require.Value(micro.AddService(theirs, micro.Config{
		Name: "hangar-meta", Version: "1.2.3", Description: "a node", Metadata: metadata,
		StatsHandler: func(*micro.Endpoint) any { return status },
	}))(t)
	respond := micro.HandlerFunc(func(r micro.Request) { require.NoError(t, r.Respond([]byte(identity))) })
	require.NoError(t, reference.AddEndpoint("status", respond, micro.WithEndpointSubject("node.status"), micro.WithEndpointQueueGroupDisabled()))

	ask := func(nc *nats.Conn, subject string) (reply map[string]any, id string) {
		m := require.Value(nc.Request(subject, nil, time.Minute))(t)
		require.NoError(t, json.Unmarshal(m.Data, &reply))
		id, _ = reply["id"].(string)
		delete(reply, "id")
		delete(reply, "started")
		return reply, id
	}
	compare := func(ourSubject, theirSubject string) (ourID, theirID string) {
		got, ourID := ask(ours, ourSubject)
		want, theirID := ask(theirs, theirSubject)
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, want %v", ourSubject, got, want)
		}
		return ourID, theirID
	}

	for _, verb := range []string{"$SRV.PING", "$SRV.INFO", "$SRV.STATS"} {
		compare(verb, verb)
		ourID, theirID := compare(verb+".hangar-meta", verb+".hangar-meta")
		compare(verb+".hangar-meta."+ourID, verb+".hangar-meta."+theirID)
	}
	compare("node.status", "node.status")
}

func TestAStartingNodeIsNeverListedWithoutItsStatus(t *testing.T) {
	server := rpctest.NATS(t)
	node := rpctest.Connect(t, server, rpc.Options{}).NATS()
	admin := rpctest.Connect(t, server, rpc.Options{}).NATS()

	registered := make(chan error)
	go func() {
		defer close(registered)
		for range 200 {
			stop, err := Register(node, Node{ID: object.NewNodeID(), Service: "meta"}, func() Status { return Status{Failing: "full"} })
			if err == nil {
				err = stop()
			}
			if err != nil {
				registered <- err
				return
			}
		}
	}()

	inbox := nats.NewInbox()
	replies := require.Value(admin.SubscribeSync(inbox))(t)
	for {
		select {
		case err := <-registered:
			require.NoError(t, err)
			return
		default:
		}

		require.NoError(t, admin.PublishRequest("$SRV.STATS", inbox, nil))
		require.NoError(t, admin.Flush())
		for pending, _, _ := replies.Pending(); pending > 0; pending-- {
			m, err := replies.NextMsg(time.Minute)
			if errors.Is(err, nats.ErrNoResponders) {
				continue
			}
			require.NoError(t, err)
			if n, _ := parse(m.Data); n.Failing != "full" {
				t.Errorf("got %s, want a node with its status", m.Data)
			}
		}
	}
}
