// Package target contains the clients that deliver events and audit entries to webhooks, NATS,
// Kafka, AMQP, MQTT and Redis, and alerts to mail servers and ntfy. A message counts as delivered
// only after the receiver has acknowledged it. Connections are opened on first use.
package target

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/setting"
)

// Message is an event or an audit entry, a batch of either, or an alert.
type Message struct {
	// Key is BUCKET/OBJECT for a single event. Kafka uses the key to select the partition.
	Key string
	// Body is a JSON document, or newline-delimited JSON if Lines is set.
	Body  []byte
	Lines bool
	// Title, Text and Urgent are the form of an alert for mail and ntfy.
	Title, Text string
	Urgent      bool
}

// Target is a destination for messages. It is safe for concurrent use.
type Target interface {
	// Send returns nil once the target has acknowledged the message. After an error, the message may
	// still have been delivered. Errors never contain secrets.
	Send(ctx context.Context, m Message) error
	// Close closes the target's connections.
	Close()
}

// Batch returns the maximum number of events or audit entries in one message to t.
func Batch(t Target) int {
	if w, ok := t.(*webhook); ok {
		return w.batch
	}
	return 1
}

const (
	// AtOnce is the maximum number of connections to one broker.
	AtOnce = 8
	// sendTimeout limits the time to deliver one message.
	sendTimeout = 30 * time.Second
	// connectTimeout limits the time to connect to a broker, including the handshake.
	connectTimeout = sendTimeout / 3
)

// scheme describes the kind of target that a URL scheme selects.
type scheme struct {
	kind   string
	secure bool
	open   func(*address) (Target, error)
}

var schemes = map[string]scheme{
	"http": {setting.WebhookTarget, false, newWebhook}, "https": {setting.WebhookTarget, true, newWebhook},
	"nats": {setting.NATSTarget, false, newNATS}, "tls": {setting.NATSTarget, true, newNATS},
	"kafka": {setting.KafkaTarget, false, newKafka}, "kafkas": {setting.KafkaTarget, true, newKafka},
	"amqp": {setting.AMQPTarget, false, newAMQP}, "amqps": {setting.AMQPTarget, true, newAMQP},
	"mqtt": {setting.MQTTTarget, false, newMQTT}, "mqtts": {setting.MQTTTarget, true, newMQTT},
	"redis": {setting.RedisTarget, false, newRedis}, "rediss": {setting.RedisTarget, true, newRedis},
}

// Parse parses the configured targets: NAME=ADDRESS entries, separated by newlines or semicolons. A
// token or password may follow the address after a space. Errors name the target, and never contain
// secrets.
func Parse(text string) (map[setting.Target]Target, error) {
	all := map[setting.Target]Target{}
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ';' || r == '\n' || r == '\r' }) {
		if strings.TrimSpace(line) == "" {
			continue
		}

		name, rest, _ := strings.Cut(line, "=")
		if name = strings.TrimSpace(name); name == "" || strings.ContainsAny(name, ": /") {
			return nil, errors.New("a target is written NAME=ADDRESS, such as orders=https://example.org/hook")
		}

		kind, made, err := open(strings.TrimSpace(rest), schemes, "http://, nats://, kafka://, amqp://, mqtt:// or redis://")
		if err != nil {
			return nil, fmt.Errorf("target %.100s: %w", name, err)
		}

		t, _, err := setting.ParseTarget("arn:hangar:sqs::" + name + ":" + kind)
		if err != nil {
			return nil, fmt.Errorf("the name of target %.100s is too long", name)
		}
		if all[t] != nil {
			return nil, fmt.Errorf("there are two targets %s", t)
		}
		all[t] = made
	}
	return all, nil
}

// open creates a target from its address and optional secret. The hint lists the schemes.
func open(text string, schemes map[string]scheme, hint string) (kind string, t Target, err error) {
	text, secret, _ := strings.Cut(text, " ")
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return "", nil, errors.New("the address is not a URL such as https://example.org/hook")
	}

	s, ok := schemes[u.Scheme]
	if !ok {
		return "", nil, fmt.Errorf("addresses begin with %s, not %.20s://", hint, u.Scheme)
	}

	a, err := newAddress(u, s, strings.TrimSpace(secret))
	if err != nil {
		return "", nil, err
	}
	if t, err = s.open(a); err != nil {
		return "", nil, err
	}
	return s.kind, t, a.optionError()
}
