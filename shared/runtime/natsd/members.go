package natsd

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/shared/runtime/natsd/natsinternal"
)

// Leads reports whether this server is the leader of JetStream's meta group, which manages the
// streams of the cluster.
func (s *Server) Leads() bool { return s.nats.JetStreamIsClustered() && s.nats.JetStreamIsLeader() }

// Members returns the given server names that are voting members of JetStream's meta group,
// connected or not. The result is nil unless this server leads the meta group.
func (s *Server) Members(names []string) (members []string) {
	all, err := s.nats.Jsz(nil)
	if err != nil || all.Meta == nil || !s.Leads() {
		return nil
	}
	for _, name := range names {
		id := natsinternal.PeerID(name)
		if id == s.nats.Node() || slices.ContainsFunc(all.Meta.Replicas, func(p *server.PeerInfo) bool { return p.Peer == id }) {
			members = append(members, name)
		}
	}
	return members
}

// Expel removes a server from JetStream's meta group, whether it is connected or not. NATS then
// recreates the stream replicas of the removed server on other servers. Expel works only on the
// leader of the meta group, and only with Options.Private.
func (s *Server) Expel(ctx context.Context, name string) error {
	nc, err := nats.Connect("", nats.Name("NATS server"), nats.InProcessServer(s.nats), nats.UserInfo(systemUser, s.self.password))
	if err != nil {
		return fmt.Errorf("nats: connect to itself: %w", err)
	}
	defer nc.Close()

	request, err := json.Marshal(server.JSApiMetaServerRemoveRequest{Server: name, Peer: natsinternal.PeerID(name)})
	if err != nil {
		return err
	}

	m, err := nc.RequestWithContext(ctx, server.JSApiRemoveServer, request)
	if err != nil {
		return fmt.Errorf("nats: expel server %s: %w", name, err)
	}

	var done server.JSApiMetaServerRemoveResponse
	if err := json.Unmarshal(m.Data, &done); err != nil {
		return err
	}
	if done.Error != nil {
		return fmt.Errorf("nats: expel server %s: %w", name, done.Error)
	}
	return nil
}

// startCompanion starts an idle NATS server with a route to s, the only remaining server of a
// cluster. JetStream does not serve until the server has at least one route.
func startCompanion(s *server.Server, opts *server.Options) (*server.Server, error) {
	companion, err := server.NewServer(&server.Options{
		ServerName: opts.ServerName + "-beside", Host: "127.0.0.1", Port: server.RANDOM_PORT, NoSigs: true, NoLog: true,
		CustomClientAuthentication: new(private),
		Cluster: server.ClusterOpts{
			Name: opts.Cluster.Name, Host: "127.0.0.1", Port: server.RANDOM_PORT, PoolSize: opts.Cluster.PoolSize,
			Username: opts.Cluster.Username, Password: opts.Cluster.Password, TLSConfig: opts.Cluster.TLSConfig, TLSTimeout: opts.Cluster.TLSTimeout,
		},
		Routes: []*url.URL{{Scheme: "nats-route", Host: s.ClusterAddr().String(), User: url.UserPassword(opts.Cluster.Username, opts.Cluster.Password)}},
	})
	if err != nil {
		return nil, fmt.Errorf("nats: %w", err)
	}
	companion.Start()
	return companion, nil
}
