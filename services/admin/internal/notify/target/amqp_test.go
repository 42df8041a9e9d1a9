package target

import (
	"net"
	"os"
	"os/exec"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"hangar.example/hangar.git/internal/freeport"
	"hangar.example/hangar.git/internal/test/require"
)

func TestRabbitMQ(t *testing.T) {
	long(t)
	t.Parallel()
	// The script in /usr/sbin switches to another user, so use the script in /usr/lib.
	server := program(t, "/usr/lib/rabbitmq/bin/rabbitmq-server")
	epmd := program(t, "epmd")
	addr, err := freeport.Addr(t.Context())
	require.NoError(t, err)

	_, namesPort, _ := net.SplitHostPort(addr)
	names := exec.Command(epmd, "-address", "127.0.0.1", "-port", namesPort) // otherwise Erlang starts an epmd that outlives the test
	require.NoError(t, names.Start())
	t.Cleanup(func() { names.Process.Kill(); names.Wait() })

	b := startBroker(t, func(b *broker) *exec.Cmd {
		cmd := exec.Command(server)
		cmd.Env = append(os.Environ(), "HOME="+b.dir, "ERL_EPMD_PORT="+namesPort, "RABBITMQ_NODENAME=test@localhost", "RABBITMQ_DIST_PORT="+b.spare,
			"RABBITMQ_MNESIA_BASE="+b.dir, "RABBITMQ_LOG_BASE="+b.dir, "RABBITMQ_ENABLED_PLUGINS_FILE="+b.file("plugins", "[]."),
			"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-kernel inet_dist_use_interface {127,0,0,1}",
			"RABBITMQ_CONFIG_FILE="+b.file("rabbitmq.conf", `listeners.tcp.1 = 127.0.0.1:$PLAIN
listeners.ssl.1 = 127.0.0.1:$SECURE
ssl_options.certfile = $DIR/cert.pem
ssl_options.keyfile = $DIR/key.pem
default_user = u
default_pass = s3cr3t
`))
		return cmd
	})

	const account = "amqp://u:s3cr3t@127.0.0.1:$PLAIN"
	channel := func() *amqp.Channel {
		conn, err := amqp.Dial(b.fill(account))
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close() })
		c, err := conn.Channel()
		require.NoError(t, err)
		return c
	}

	c := channel()
	for name, args := range map[string]amqp.Table{"events": nil, "full": {"x-max-length": 0, "x-overflow": "reject-publish"}} {
		_, err := c.QueueDeclare(name, true, false, false, false, args)
		require.NoError(t, err)
	}

	require.NoError(t, c.QueueBind("events", "photos", "amq.direct", false, nil))
	b.try(map[string]string{
		account + "?routing_key=events":                                              "",
		account + "/?exchange=amq.direct&routing_key=photos":                         "",
		"amqps://u@127.0.0.1:$SECURE/%2F?routing_key=events&ca=$DIR/cert.pem s3cr3t": "",
		account + "?exchange=made&declare=fanout&mandatory=off":                      "",
		account + "?exchange=amq.direct&routing_key=nobody":                          "no queue is bound",
		account + "?exchange=missing":                                                "no exchange 'missing'",
		account + "?routing_key=full":                                                "refused",
		account + "/other?routing_key=events":                                        "vhost",
		"amqp://u:not-s3cr3t@127.0.0.1:$PLAIN?routing_key=events":                    "password",
		"amqps://u:s3cr3t@127.0.0.1:$SECURE?routing_key=events":                      "unknown authority",
	})

	b.testOutage(account + "?routing_key=events")
	c = channel() // confirmed messages have survived the kill
	for range 3 {
		if m, ok, err := c.Get("events", true); err != nil || !ok || string(m.Body) != `"hello"` {
			t.Errorf("got %q, %v, %v; want the message hello", m.Body, ok, err)
		}
	}
}
