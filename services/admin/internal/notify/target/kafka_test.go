package target

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"hangar.example/hangar.git/internal/test/require"
)

// consume waits for n records on the topic "events", and checks that each is the message that
// broker.try sends.
func consume(t *testing.T, host string, n int) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(host), kgo.ConsumeTopics("events"), kgo.SASL(plain.Auth{User: "u", Pass: "s3cr3t"}.AsMechanism()))
	require.NoError(t, err)
	defer client.Close()

	ctx, cancel := context.WithTimeout(t.Context(), brokerTimeout)
	defer cancel()

	for n > 0 {
		for _, r := range client.PollRecords(ctx, n).Records() {
			n--
			if string(r.Key) != "photos/a" || string(r.Value) != `"hello"` {
				t.Errorf("record %q: %q", r.Key, r.Value)
			}
		}
		require.NoError(t, ctx.Err())
	}
}

// TestKafkaProtocol runs against franz-go's fake broker, which needs no Java.
func TestKafkaProtocol(t *testing.T) {
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.SeedTopics(3, "events"), kfake.EnableSASL(),
		kfake.Superuser("PLAIN", "u", "s3cr3t"), kfake.Superuser("SCRAM-SHA-256", "v", "s3cr3t"), kfake.Superuser("SCRAM-SHA-512", "w", "s3cr3t"))
	require.NoError(t, err)
	defer cluster.Close()

	host := cluster.ListenAddrs()[0]
	b := &broker{t: t, plain: strings.TrimPrefix(host, "127.0.0.1:")}
	b.try(map[string]string{
		"kafka://u:s3cr3t@127.0.0.1:$PLAIN/events":                                                       "",
		"kafka://v@127.0.0.1:$PLAIN/events?sasl=scram-sha-256 s3cr3t":                                    "",
		"kafka://w:s3cr3t@127.0.0.1:$PLAIN/events?sasl=scram-sha-512&broker=" + cluster.ListenAddrs()[1]: "",
		"kafka://u:not-s3cr3t@127.0.0.1:$PLAIN/events":                                                   "EOF",
	})
	consume(t, host, 3)
}

// TestKafka runs against Apache Kafka, which Maven fetches (46 MB).
func TestKafka(t *testing.T) {
	long(t)
	t.Parallel()
	java, jars := program(t, "java"), t.TempDir()
	if out, err := exec.Command(program(t, "mvn"), "-q", "-B", "-f", "testdata/kafka.xml", "dependency:copy-dependencies", "-DoutputDirectory="+jars).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v", out, err)
	}

	run := func(args ...string) *exec.Cmd {
		return exec.Command(java, append([]string{"-Xmx300m", "-XX:TieredStopAtLevel=1", "-cp", jars + "/*"}, args...)...)
	}
	b := startBroker(t, func(b *broker) *exec.Cmd {
		config, err := os.ReadFile("testdata/kafka.properties")
		require.NoError(t, err)
		path := b.file("kafka.properties", string(config))
		if _, err := os.Stat(filepath.Join(b.dir, "data")); err != nil {
			require.NoError(t, run("kafka.tools.StorageTool", "format", "-t", "aGFuZ2FyLXRlc3Qta2Fmaw", "-c", path, "--add-scram", "SCRAM-SHA-512=[name=w,password=s3cr3t]").Run())
		}
		return run("kafka.Kafka", path)
	})

	first := parseTarget(t, b.fill("kafka://u:s3cr3t@127.0.0.1:$PLAIN/events"))
	require.Eventually(t, "the broker accepts a message", func() error { return first.Send(t.Context(), Message{Key: "photos/a", Body: []byte(`"hello"`)}) }, require.Within(brokerTimeout))
	b.try(map[string]string{
		"kafka://w:s3cr3t@127.0.0.1:$PLAIN/events?sasl=scram-sha-512": "",
		"kafkas://u:s3cr3t@127.0.0.1:$SECURE/events?ca=$DIR/cert.pem": "",
		"kafkas://u:s3cr3t@127.0.0.1:$SECURE/events":                  "unknown authority",
		"kafka://u:not-s3cr3t@127.0.0.1:$PLAIN/events":                "SASL_AUTHENTICATION_FAILED",
	})
	b.testOutage("kafka://u:s3cr3t@127.0.0.1:$PLAIN/events")
	consume(t, "127.0.0.1:"+b.plain, 3)
}
