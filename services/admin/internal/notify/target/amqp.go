package target

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

const amqpHeartbeat = time.Minute

// amqpRoute describes the exchange and routing key for messages to an AMQP 0-9-1 broker.
type amqpRoute struct {
	exchange, key string
	// mandatory makes the broker return a message that reaches no queue.
	mandatory bool
	// declare is the exchange type with which a missing exchange is created. If the type is empty,
	// the exchange is never created.
	declare                       string
	durable, autoDelete, internal bool
}

// amqpSession publishes persistent messages, which the broker confirms.
type amqpSession struct {
	*amqpRoute
	conn     net.Conn
	channel  *amqp.Channel
	returned chan amqp.Return
	closed   chan *amqp.Error
}

func newAMQP(a *address) (Target, error) {
	r := &amqpRoute{
		exchange: a.text("exchange"), key: a.text("routing_key"), mandatory: a.choice("mandatory", "on", "off") == "on",
		declare: a.text("declare"), durable: a.choice("durable", "on", "off") == "on",
		autoDelete: a.choice("auto_delete", "off", "on") == "on", internal: a.choice("internal", "off", "on") == "on",
	}
	if r.exchange == "" && r.key == "" {
		return nil, errors.New("the address must name an exchange or a queue, such as amqp://example.org?exchange=events or ?routing_key=QUEUE")
	}

	user, password := a.credentials()
	if user == "" {
		user, password = "guest", cmp.Or(password, "guest") // the default credentials of the AMQP URI specification
	}

	return newPool(func(ctx context.Context) (session, error) {
		return handshake(ctx, a, a.hostPort("5672", "5671"), func(conn net.Conn) (session, error) {
			return r.open(conn, amqp.Config{
				SASL: []amqp.Authentication{&amqp.PlainAuth{Username: user, Password: password}}, Vhost: cmp.Or(a.name(), "/"),
				Heartbeat: amqpHeartbeat, Locale: "en_US", Properties: amqp.Table{"product": "Hangar"},
			})
		})
	}), nil
}

func (r *amqpRoute) open(conn net.Conn, c amqp.Config) (session, error) {
	broker, err := amqp.Open(conn, c)
	if err != nil {
		return nil, err
	}

	channel, err := broker.Channel()
	if err != nil {
		return nil, err
	}
	if r.declare != "" && r.exchange != "" {
		if err := channel.ExchangeDeclare(r.exchange, r.declare, r.durable, r.autoDelete, r.internal, false, nil); err != nil {
			return nil, err
		}
	}

	return &amqpSession{
		amqpRoute: r, conn: conn, channel: channel,
		returned: channel.NotifyReturn(make(chan amqp.Return, 1)), closed: channel.NotifyClose(make(chan *amqp.Error, 1)),
	}, channel.Confirm(false)
}

func (s *amqpSession) send(ctx context.Context, m Message) error {
	confirmation, err := s.channel.PublishWithDeferredConfirmWithContext(ctx, s.exchange, s.key, s.mandatory, false,
		amqp.Publishing{ContentType: "application/json", DeliveryMode: amqp.Persistent, Body: m.Body})
	if err != nil {
		return err
	}

	taken, err := confirmation.WaitContext(ctx)
	if err != nil {
		return err
	}

	// The broker returns a message or closes the AMQP channel before the confirmation completes, so
	// the following channel receives need not block.
	select {
	case r, ok := <-s.returned:
		if ok {
			return fmt.Errorf("no queue is bound to exchange %q for routing key %q: %s", s.exchange, s.key, r.ReplyText)
		}
	default:
	}

	if taken {
		return nil
	}
	select {
	case why := <-s.closed:
		if why != nil {
			return why
		}
	default:
	}
	return errors.New("the broker has refused the message: a queue may be full")
}

func (s *amqpSession) close() { _ = s.conn.Close() }
