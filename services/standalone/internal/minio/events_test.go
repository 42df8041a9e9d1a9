package minio

import (
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/admin"
)

func TestEventTargets(t *testing.T) {
	s, err := Read([]string{"server", t.TempDir()}, []string{
		"MINIO_ROOT_USER=admin", "MINIO_ROOT_PASSWORD=12345678",
		"MINIO_NOTIFY_WEBHOOK_ENABLE_ORDERS=on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT_ORDERS=http://orders:8080/hook", "MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_ORDERS=s3cr3t",
		"MINIO_NOTIFY_WEBHOOK_QUEUE_DIR_ORDERS=/events",
		"MINIO_NOTIFY_WEBHOOK_ENABLE=on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT=http://all/",
		"MINIO_NOTIFY_WEBHOOK_ENABLE_OLD=off", "MINIO_NOTIFY_WEBHOOK_ENDPOINT_OLD=http://old/",
		"MINIO_NOTIFY_NATS_ENABLE_BUS=on", "MINIO_NOTIFY_NATS_ADDRESS_BUS=bus:4222", "MINIO_NOTIFY_NATS_SUBJECT_BUS=photos", "MINIO_NOTIFY_NATS_USERNAME_BUS=u", "MINIO_NOTIFY_NATS_PASSWORD_BUS=p",
	})
	if err != nil {
		t.Fatal(err)
	}

	want := "HANGAR_EVENT_TARGETS=_=http://all/\nORDERS=http://orders:8080/hook s3cr3t\nBUS=nats://u:p@bus:4222/photos"
	if !slices.Contains(s.Environ, want) {
		t.Errorf("the environment %q lacks %q", s.Environ, want)
	}

	ignored := strings.Join(s.Notices, "\n")
	if strings.Contains(ignored, "ORDERS") || !strings.Contains(ignored, "MINIO_NOTIFY_WEBHOOK_ENABLE_OLD") {
		t.Errorf("notices: %s", ignored)
	}
	if _, err := Read([]string{"server", t.TempDir()}, []string{"MINIO_NOTIFY_WEBHOOK_ENABLE_A=on"}); err == nil || !strings.Contains(err.Error(), "MINIO_NOTIFY_WEBHOOK_ENABLE_A") {
		t.Errorf("without an address: %v", err)
	}
}

// TestBrokersAndAudit: each kind of MinIO target becomes an address that the admin service accepts.
func TestBrokersAndAudit(t *testing.T) {
	for _, c := range []struct{ prefix, variables, want string }{
		{"NOTIFY_KAFKA", "BROKERS=a:9092,b:9092 TOPIC=t SASL=on SASL_USERNAME=u SASL_PASSWORD=p;@ SASL_MECHANISM=sha512 TLS=on TLS_SKIP_VERIFY=on",
			"X=kafkas://u:p%3B%40@a:9092/t?broker=b%3A9092&sasl=scram-sha-512&verify=off"},
		{"NOTIFY_AMQP", "URL=amqp://u:p@h:5672/v EXCHANGE=logs EXCHANGE_TYPE=fanout ROUTING_KEY=a+b DURABLE=on DELIVERY_MODE=2",
			"X=amqp://u:p@h:5672/v?exchange=logs&routing_key=a%2Bb&mandatory=off&declare=fanout&durable=on&auto_delete=off&internal=off"},
		{"NOTIFY_MQTT", "BROKER=tls://h:8883 TOPIC=a/b USERNAME=u PASSWORD=p QOS=0", "X=mqtts://u:p@h:8883/a/b"},
		{"NOTIFY_REDIS", "ADDRESS=h:6379 KEY=k PASSWORD=p", "X=redis://:p@h:6379/k?format=namespace"},
		{"AUDIT_WEBHOOK", "ENDPOINT=https://h/in AUTH_TOKEN=t BATCH_SIZE=50", "audit-webhook_X=https://h/in#batch=50 t"},
		{"AUDIT_KAFKA", "BROKERS=a:9092 TOPIC=t", "audit-kafka_X=kafka://a:9092/t"},
	} {
		environ := []string{"MINIO_ROOT_USER=admin", "MINIO_ROOT_PASSWORD=12345678", "MINIO_" + c.prefix + "_ENABLE_X=on"}
		if _, err := Read([]string{"server", t.TempDir()}, environ); err == nil {
			t.Errorf("%s needs no address", c.prefix)
		}

		for v := range strings.FieldsSeq(c.variables) {
			environ = append(environ, "MINIO_"+c.prefix+"_"+strings.Replace(v, "=", "_X=", 1))
		}
		s, err := Read([]string{"server", t.TempDir()}, environ)
		if err != nil || !slices.Contains(s.Environ, "HANGAR_EVENT_TARGETS="+c.want) || strings.Contains(strings.Join(s.Notices, ""), c.prefix) {
			t.Fatalf("%s: %+v, %v; want %s", c.prefix, s, err, c.want)
		}

		name, _, _ := strings.Cut(c.want, "=")
		audited := slices.Contains(s.Environ, "HANGAR_AUDIT_TARGETS="+name) && slices.Contains(s.Environ, "HANGAR_AUDIT_REQUESTS=all")
		if audited != strings.HasPrefix(c.prefix, "AUDIT") {
			t.Errorf("%s: %q", c.prefix, s.Environ)
		}
		if err := (&admin.Config{Token: "12345678", EventTargets: c.want}).Validate(); err != nil {
			t.Errorf("%s: %v", c.want, err)
		}
	}
}
