package natsd

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
)

// StartLocal runs a NATS server without JetStream, sockets or files. The server carries messages
// between the connections of one process.
func StartLocal(logger *slog.Logger) (*Server, error) {
	s, err := server.NewServer(&server.Options{DontListen: true, MaxPayload: MaxPayloadBytes, MaxPending: maxPendingBytes, NoSigs: true})
	if err != nil {
		return nil, fmt.Errorf("nats: %w", err)
	}
	s.SetLoggerV2(newLog(logger), false, false, false)
	s.Start()
	if !s.ReadyForConnections(readyTimeout) {
		s.Shutdown()
		return nil, fmt.Errorf("nats: not ready after %v", readyTimeout)
	}
	return &Server{nats: s}, nil
}

// Routed reports whether the server is connected to all other servers of its cluster, given the
// total number of servers.
func (s *Server) Routed(servers int) bool { return s.nats.NumRemotes() >= servers-1 }

// Unreadable reports whether Start failed because JetStream could not load its files. NATS has no
// sentinel error for this failure.
func Unreadable(err error) bool {
	return errors.Is(err, errCorruptStream) || err != nil && strings.Contains(err.Error(), "can't start JetStream")
}
