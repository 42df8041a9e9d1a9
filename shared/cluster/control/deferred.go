package control

import (
	"context"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/shared/domain/fault"
)

// NewStore returns a Store without waiting for the control stream, for a process that may start
// while the stream is unreachable. The Store creates the stream only during a restore, and then
// calls the given function for the number of stream replicas.
func NewStore(nc *nats.Conn, m *Mirror, replicas func() int) (*Store, error) {
	js, err := jetstream.New(nc)
	if err != nil {
		return nil, fault.Wrap(fault.Invalid, err, "control store")
	}
	return &Store{nc: nc, js: js, mirror: m, replicas: replicas, stream: deferredStream{js: js}}, nil
}

// deferredStream looks the control stream up at each use. It has only the methods that a Store calls.
type deferredStream struct {
	jetstream.Stream
	js jetstream.JetStream
}

// Info implements jetstream.Stream.
func (d deferredStream) Info(ctx context.Context, opts ...jetstream.StreamInfoOpt) (*jetstream.StreamInfo, error) {
	stream, err := d.js.Stream(ctx, streamName)
	if err != nil {
		return nil, err
	}
	return stream.Info(ctx, opts...)
}

// Purge implements jetstream.Stream.
func (d deferredStream) Purge(ctx context.Context, opts ...jetstream.StreamPurgeOpt) error {
	stream, err := d.js.Stream(ctx, streamName)
	if err != nil {
		return err
	}
	return stream.Purge(ctx, opts...)
}
