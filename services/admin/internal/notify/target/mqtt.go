package target

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
)

// mqttKeepAlive is the MQTT keep-alive interval, in seconds.
const mqttKeepAlive = 60

// mqttSession publishes with MQTT 5. With MQTT 3, brokers acknowledge even a message that they
// discard because the user may not publish.
type mqttSession struct {
	conn   net.Conn
	client *paho.Client
	topic  string
	qos    byte
}

func newMQTT(a *address) (Target, error) {
	topic := a.name()
	qos := byte(a.number("qos", 1, 2))
	if topic == "" || strings.ContainsAny(topic, "+#") {
		return nil, errors.New("the address must end with a topic, such as mqtt://example.org:1883/hangar/events")
	}

	user, password := a.credentials()
	return newPool(func(ctx context.Context) (session, error) {
		return handshake(ctx, a, a.hostPort("1883", "8883"), func(conn net.Conn) (session, error) {
			client := paho.NewClient(paho.ClientConfig{Conn: packets.NewThreadSafeConn(conn), PacketTimeout: sendTimeout})
			answer, err := client.Connect(ctx, &paho.Connect{
				ClientID: "hangar" + rand.Text()[:16], CleanStart: true, KeepAlive: mqttKeepAlive,
				Username: user, UsernameFlag: user != "", Password: []byte(password), PasswordFlag: password != "",
			})
			if err != nil && answer != nil {
				err = fmt.Errorf("the broker has refused the connection: %s", (&packets.Connack{ReasonCode: answer.ReasonCode}).Reason())
			}
			return &mqttSession{conn, client, topic, qos}, err
		})
	}), nil
}

func (s *mqttSession) send(ctx context.Context, m Message) error {
	_, err := s.client.Publish(ctx, &paho.Publish{
		Topic: s.topic, QoS: s.qos, Payload: m.Body, Properties: &paho.PublishProperties{ContentType: "application/json"},
	})
	return err
}

func (s *mqttSession) close() { _ = s.conn.Close() }
