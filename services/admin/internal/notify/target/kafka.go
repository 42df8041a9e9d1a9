package target

import (
	"context"
	"errors"
	"regexp"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

var kafkaTopic = regexp.MustCompile(`^[a-zA-Z0-9._-]{1,249}$`)

// kafkaRetries is how often the client retries a record, for example after a change of the
// partition leader, before the send fails.
const kafkaRetries = 3

// kafkaSession produces records and waits for all in-sync replicas to acknowledge them.
type kafkaSession struct{ client *kgo.Client }

func newKafka(a *address) (Target, error) {
	if !kafkaTopic.MatchString(a.name()) {
		return nil, errors.New("the address must end with a topic, such as kafka://example.org:9092/events")
	}

	options := []kgo.Opt{
		kgo.SeedBrokers(append(a.values("broker"), a.hostPort("9092", "9093"))...), kgo.Dialer(a.dial), kgo.ClientID("hangar"),
		kgo.DefaultProduceTopic(a.name()), kgo.AllowAutoTopicCreation(), kgo.RequiredAcks(kgo.AllISRAcks()),
		// An idempotent producer cannot abandon a record in flight, and delivery from the outbox is
		// at-least-once anyway.
		kgo.DisableIdempotentWrite(), kgo.RecordRetries(kafkaRetries),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableClientMetrics(),
	}

	user, password := a.credentials()
	switch mechanism := a.choice("sasl", "plain", "scram-sha-256", "scram-sha-512"); {
	case user == "":
	case mechanism == "plain":
		options = append(options, kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()))
	case mechanism == "scram-sha-256":
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism()))
	default:
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	}

	return newPool(func(ctx context.Context) (session, error) {
		client, err := kgo.NewClient(options...)
		if err != nil {
			return nil, err
		}
		if err := client.Ping(ctx); err != nil { // reports a wrong password, whereas producing would only time out
			client.Close()
			return nil, err
		}
		return kafkaSession{client}, nil
	}), kgo.ValidateOpts(options...)
}

func (s kafkaSession) send(ctx context.Context, m Message) error {
	r := &kgo.Record{Value: m.Body}
	if m.Key != "" {
		r.Key = []byte(m.Key)
	}
	return s.client.ProduceSync(ctx, r).FirstErr()
}

func (s kafkaSession) close() { s.client.Close() }
