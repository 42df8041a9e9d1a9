package target

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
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
	// lookupTimeout limits the wait for a server's list of JetStream streams.
	lookupTimeout = 2 * time.Second
	// streamsTTL is how long the list of JetStream streams is cached, and refusalTTL is how long a
	// permission error is cached.
	streamsTTL, refusalTTL = time.Minute, time.Hour
)

// natsTarget publishes to a subject of a NATS server.
type natsTarget struct {
	server, subject, token string
	// requireAck means that a JetStream stream must acknowledge each message.
	requireAck bool
	// tls is nil unless the address asks for encryption.
	tls *tls.Config

	mu   sync.Mutex
	conn *nats.Conn // guarded by mu; nil until the first message
	// delivery determines how messages are sent until the next lookup of streams, at the time
	// nextLookup. Guarded by mu.
	delivery   delivery
	nextLookup time.Time
	// listAgain is the time of the next attempt to list streams after a permission error. Guarded by
	// mu.
	listAgain time.Time
	// warned holds the warnings that were already logged. mu guards both warned and the logger.
	log    *slog.Logger
	warned map[string]bool
}

// delivery records whether a JetStream stream is known to store the subject.
type delivery uint8

const (
	// unknown means that the server does not list its streams. In this mode, each message requests an
	// acknowledgement, to probe for a stream.
	unknown delivery = iota
	// acknowledged means that a stream acknowledges messages.
	acknowledged
	// unacknowledged means that no stream acknowledges messages.
	unacknowledged
)

// SetLog sets the logger to which a target writes warnings about possible message loss.
func SetLog(t Target, log *slog.Logger) {
	if b, ok := t.(*natsTarget); ok {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.log = log
	}
}

// warn logs each distinct text once. The caller holds b.mu.
func (b *natsTarget) warn(text string) {
	if b.log != nil && !b.warned[text] {
		b.warned[text] = true
		b.log.Warn(text, "subject", b.subject)
	}
}

func newNATS(a *address) (Target, error) {
	subject := strings.Trim(a.Path, "/")
	if subject == "" || strings.ContainsAny(subject, " \t*>") {
		return nil, errors.New("the address must end with a subject, such as nats://example.org:4222/events")
	}
	requireAck := !slices.Contains([]string{"", "off", "false", "0"}, a.text("jetstream"))
	server := url.URL{Scheme: a.Scheme, User: a.User, Host: a.Host}
	return &natsTarget{server: server.String(), subject: subject, token: a.secret, requireAck: requireAck, tls: a.tls, warned: map[string]bool{}}, nil
}

// connect returns a connection and the delivery mode for the next message.
//
// Automatic reconnection is disabled: a buffered message could be lost with the old connection,
// while a flush on the new connection would still succeed.
func (b *natsTarget) connect(ctx context.Context) (*nats.Conn, delivery, error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.conn == nil || b.conn.IsClosed() {
		options := []nats.Option{
			nats.Name("hangar events"), nats.NoReconnect(), nats.Timeout(connectTimeout), nats.PermissionErrOnSubscribe(true),
			nats.SkipHostLookup(), // the lookup of nats.go has no timeout, unlike the dialer's
			nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}), // Send returns the errors; the default handler would print them
		}
		if b.token != "" {
			options = append(options, nats.Token(b.token))
		}
		if b.tls != nil {
			options = append(options, nats.Secure(b.tls))
		}

		conn, err := nats.Connect(b.server, options...)
		if err != nil {
			return nil, unknown, err
		}
		b.conn, b.nextLookup = conn, time.Time{}
	}

	if time.Now().After(b.nextLookup) {
		b.lookUpStreams(ctx)
	}
	if b.requireAck {
		return b.conn, acknowledged, nil
	}
	return b.conn, b.delivery, nil
}

// lookUpStreams asks the server whether a JetStream stream stores the subject. If the lookup fails,
// a previously found stream is assumed to still exist. The caller holds b.mu.
func (b *natsTarget) lookUpStreams(ctx context.Context) {
	b.nextLookup = time.Now().Add(streamsTTL)
	if b.delivery == unacknowledged {
		b.delivery = unknown
	}

	js, err := jetstream.New(b.conn)
	if err != nil || time.Now().Before(b.listAgain) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	found := unacknowledged
	streams := js.ListStreams(ctx, jetstream.WithStreamListSubject(b.subject))
	for s := range streams.Info() {
		c := &s.Config
		if c.NoAck {
			b.warn("the NATS stream " + c.Name + " sends no acknowledgements: events that it refuses are lost")
			continue
		}
		found = acknowledged
		if c.Discard == jetstream.DiscardOld && (c.MaxMsgs > 0 || c.MaxBytes > 0) {
			b.warn("the NATS stream " + c.Name + " drops its oldest events when it is full: with discard=new, events wait in Hangar instead")
		}
	}

	switch err := streams.Err(); {
	case err == nil, errors.Is(err, jetstream.ErrJetStreamNotEnabled), errors.Is(err, jetstream.ErrJetStreamNotEnabledForAccount), errors.Is(err, nats.ErrNoResponders):
		b.delivery = found
	case errors.Is(b.conn.LastError(), nats.ErrPermissionViolation):
		b.listAgain = time.Now().Add(refusalTTL)
	}
}

// Send implements Target.
func (b *natsTarget) Send(ctx context.Context, m Message) error {
	conn, how, err := b.connect(ctx)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()

	switch how {
	case acknowledged:
		err = b.sendAcknowledged(ctx, conn, m.Body)
	case unknown:
		err = b.sendProbing(ctx, conn, m.Body)
	case unacknowledged:
		if err = conn.Publish(b.subject, m.Body); err == nil {
			err = conn.FlushWithContext(ctx)
		}
	}

	// The NATS server reports a permission violation asynchronously, but before the reply to the
	// flush. The violation appears in nats.Conn.LastError. Close the connection, because a new
	// connection may have different permissions.
	if refused := conn.LastError(); errors.Is(refused, nats.ErrPermissionViolation) && strings.Contains(refused.Error(), strconv.Quote(b.subject)) {
		conn.Close()
		return refused
	}
	return err
}

// request publishes a message and waits for a stream's acknowledgement, ignoring replies from other
// subscribers. If a stream rejects the message, the error wraps a *jetstream.APIError.
func (b *natsTarget) request(ctx context.Context, conn *nats.Conn, message []byte) error {
	replies, err := conn.SubscribeSync(conn.NewInbox())
	if err != nil {
		return err
	}
	defer replies.Unsubscribe() //nolint:errcheck // it fails only on a closed connection

	if err := conn.PublishRequest(b.subject, replies.Subject, message); err != nil {
		return err
	}
	for {
		reply, err := replies.NextMsgWithContext(ctx)
		if err != nil {
			return err
		}

		var ack struct {
			Stream string
			Error  *jetstream.APIError
		}
		switch {
		case json.Unmarshal(reply.Data, &ack) != nil:
		case ack.Error != nil && ack.Error.ErrorCode != 0:
			return fmt.Errorf("the stream did not accept the event: %w", ack.Error)
		case ack.Stream != "":
			return nil
		}
	}
}

// sendAcknowledged sends a message that a stream must acknowledge.
func (b *natsTarget) sendAcknowledged(ctx context.Context, conn *nats.Conn, message []byte) error {
	err := b.request(ctx, conn, message)
	if _, refused := errors.AsType[*jetstream.APIError](err); err == nil || refused {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.nextLookup = (time.Time{})
	if !b.requireAck && time.Now().Before(b.listAgain) { // the stream may have been deleted
		return fmt.Errorf("the stream does not answer; if it was removed on purpose, restart Hangar's admin service: %w", err)
	}
	return fmt.Errorf("no stream accepted the event: %w", err)
}

// sendProbing sends a message when it is unknown whether a stream stores the subject, and sets the
// delivery mode from the reply.
func (b *natsTarget) sendProbing(ctx context.Context, conn *nats.Conn, message []byte) error {
	waiting, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	err := b.request(waiting, conn, message)
	if _, refused := errors.AsType[*jetstream.APIError](err); err == nil || refused {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.delivery = acknowledged
		return err
	}

	if err := conn.FlushWithContext(ctx); err != nil {
		return err
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	if b.delivery == unknown && waiting.Err() != nil { // otherwise every message would wait for lookupTimeout
		b.delivery = unacknowledged
	}
	b.warn("events are published to NATS without acknowledgement, and a full stream would lose them: no stream has replied, and the server " +
		"does not list its streams. Let the user subscribe to _INBOX.> and publish to $JS.API.STREAM.LIST, or add jetstream=on to require a stream")
	return nil
}

// Close implements Target.
func (b *natsTarget) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.conn != nil {
		b.conn.Close()
		b.conn = nil
	}
}
