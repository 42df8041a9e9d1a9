package target

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	// askTimeout is how long a server may take to say which streams there are.
	askTimeout = 2 * time.Second
	// streamsHold is how long its answer is gone by, and refusalHolds a refusal.
	streamsHold, refusalHolds = time.Minute, time.Hour
)

// bus is a subject of a NATS server.
type bus struct {
	server, subject, token string
	// stored says that a stream has to take each message.
	stored bool
	// tls is nil unless the address asks for encryption.
	tls *tls.Config

	mu   sync.Mutex
	conn *nats.Conn // guarded by mu; nil until the first message
	// acked says that a stream takes the subject and acknowledges messages, as far as is
	// known until ask. Guarded by mu.
	acked bool
	ask   time.Time
}

func newNATS(a *address) (Target, error) {
	subject := strings.Trim(a.Path, "/")
	if subject == "" || strings.ContainsAny(subject, " \t*>") {
		return nil, errors.New("the address ends with a subject, such as nats://example.org:4222/events")
	}
	stored := !slices.Contains([]string{"", "off", "false", "0"}, a.text("jetstream"))
	server := url.URL{Scheme: a.Scheme, User: a.User, Host: a.Host}
	return &bus{server: server.String(), subject: subject, token: a.secret, stored: stored, tls: a.tls}, nil
}

// connect returns a connection, and whether a stream is to acknowledge messages.
//
// The client does not reconnect by itself: a message that it had when it lost the server would
// be gone, and a flush of the next connection would succeed all the same.
func (b *bus) connect(ctx context.Context) (*nats.Conn, bool, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.conn == nil || b.conn.IsClosed() {
		options := []nats.Option{
			nats.Name("hangar events"), nats.NoReconnect(), nats.Timeout(connectTimeout),
			nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}), // Send returns errors; else they are printed
		}
		if b.token != "" {
			options = append(options, nats.Token(b.token))
		}
		if b.tls != nil {
			options = append(options, nats.Secure(b.tls))
		}
		conn, err := nats.Connect(b.server, options...)
		if err != nil {
			return nil, false, err
		}
		b.conn, b.ask = conn, time.Time{}
	}
	if !b.stored && time.Now().After(b.ask) {
		b.askForStreams(ctx)
	}
	return b.conn, b.stored || b.acked, nil
}

// askForStreams learns whether a stream takes the subject. If the server does not say, what was
// known holds. The caller holds b.mu.
func (b *bus) askForStreams(ctx context.Context) {
	b.ask = time.Now().Add(streamsHold)
	js, err := jetstream.New(b.conn)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	acked := false
	streams := js.ListStreams(ctx, jetstream.WithStreamListSubject(b.subject))
	for s := range streams.Info() {
		acked = acked || !s.Config.NoAck
	}
	switch err := streams.Err(); {
	case err == nil, errors.Is(err, jetstream.ErrJetStreamNotEnabled), errors.Is(err, jetstream.ErrJetStreamNotEnabledForAccount), errors.Is(err, nats.ErrNoResponders):
		b.acked = acked
	case errors.Is(b.conn.LastError(), nats.ErrPermissionViolation):
		b.acked, b.ask = false, time.Now().Add(refusalHolds)
	}
}

// Send implements Target.
func (b *bus) Send(ctx context.Context, m Message) error {
	conn, acked, err := b.connect(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	if acked {
		err = b.store(ctx, conn, m.Body)
	} else if err = conn.Publish(b.subject, m.Body); err == nil {
		err = conn.FlushWithContext(ctx)
	}
	// The server tells of what it does not permit before it answers the flush, and of nothing
	// else: see nats.Conn.LastError. The next connection may have other permissions.
	if refused := conn.LastError(); errors.Is(refused, nats.ErrPermissionViolation) && strings.Contains(refused.Error(), strconv.Quote(b.subject)) {
		conn.Close()
		return refused
	}
	return err
}

// store sends a message that a stream acknowledges.
func (b *bus) store(ctx context.Context, conn *nats.Conn, message []byte) error {
	js, err := jetstream.New(conn)
	if err == nil {
		_, err = js.Publish(ctx, b.subject, message)
	}
	if err == nil || b.stored {
		return err
	}
	if errors.Is(err, jetstream.ErrInvalidJSAck) {
		return nil // a subscriber has answered before the stream
	}
	b.mu.Lock()
	b.ask = time.Time{} // the stream may be gone
	b.mu.Unlock()
	return fmt.Errorf("the stream did not take it: %w", err)
}

// Close implements Target.
func (b *bus) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.conn != nil {
		b.conn.Close()
		b.conn = nil
	}
}
