package target

import (
	"bytes"
	"os"
	"os/exec"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestRedis(t *testing.T) {
	t.Parallel()
	server := program(t, "redis-server")
	b := startBroker(t, func(b *broker) *exec.Cmd {
		config, err := os.ReadFile(b.file("redis.conf", `bind 127.0.0.1
port $PLAIN
tls-port $SECURE
tls-cert-file $DIR/cert.pem
tls-key-file $DIR/key.pem
tls-ca-cert-file $DIR/cert.pem
requirepass s3cr3t
user reader on >s3cr3t ~* +@read
`))
		require.NoError(t, err)

		cmd := exec.Command(server, "-") // Redis would treat the file's path as a pattern
		cmd.Stdin = bytes.NewReader(config)
		return cmd
	})
	b.try(map[string]string{
		"redis://:s3cr3t@127.0.0.1:$PLAIN/list":                                                        "",
		"redis://127.0.0.1:$PLAIN/stream?format=stream&db=2 s3cr3t":                                    "",
		"redis://127.0.0.1:$PLAIN/list":                                                                "NOAUTH",
		"redis://127.0.0.1:$PLAIN/list not-s3cr3t":                                                     "WRONGPASS",
		"redis://reader:s3cr3t@127.0.0.1:$PLAIN/list":                                                  "NOPERM",
		"rediss://:s3cr3t@127.0.0.1:$SECURE/list?ca=$DIR/cert.pem&cert=$DIR/cert.pem&key=$DIR/key.pem": "",
		"rediss://:s3cr3t@127.0.0.1:$SECURE/list?verify=off&cert=$DIR/cert.pem&key=$DIR/key.pem":       "",
		"rediss://:s3cr3t@127.0.0.1:$SECURE/list?cert=$DIR/cert.pem&key=$DIR/key.pem":                  "unknown authority",
		"rediss://:s3cr3t@127.0.0.1:$SECURE/list?ca=$DIR/cert.pem":                                     " ", // the broker requires a client certificate
	})
	const cli = "--no-auth-warning -a s3cr3t -p $PLAIN "
	b.wantOutput("\"hello\"\n\"hello\"\n\"hello\"\n", "redis-cli", cli+"lrange list 0 -1")
	b.wantOutput("event\n\"hello\"\n", "redis-cli", cli+"-n 2 xrange stream - +")

	for _, format := range []string{"namespace", "access"} {
		to := parseTarget(t, b.fill("redis://:s3cr3t@127.0.0.1:$PLAIN/"+format+"?format="+format))
		for _, m := range []Message{
			{Key: "photos/a", Body: []byte(`{"EventName":"s3:ObjectCreated:Put","Records":[{"eventTime":"1"}]}`)},
			{Key: "photos/b", Body: []byte(`{"EventName":"s3:ObjectCreated:Put","Records":[{"eventTime":"2"}]}`)},
			{Key: "photos/a", Body: []byte(`{"EventName":"s3:ObjectRemoved:Delete","Records":[{"eventTime":"3"}]}`)},
			{Body: []byte(`{"Event":"s3:TestEvent"}`)},
		} {
			require.NoError(t, to.Send(t.Context(), m))
		}
	}
	b.wantOutput("1\n", "redis-cli", cli+"hlen namespace")
	b.wantOutput(`{"Records":[{"eventTime":"2"}]}`, "redis-cli", cli+"hget namespace photos/b")
	b.wantOutput(`[{"Event":[{"eventTime":"3"}],"EventTime":"3"}]`, "redis-cli", cli+"lindex access -1")
	b.testOutage("redis://:s3cr3t@127.0.0.1:$PLAIN/list")
}
