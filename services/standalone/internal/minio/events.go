package minio

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/internal/minioconfig"
)

// Hangar's variables for the targets of event notifications and of the audit log.
const (
	eventTargets  = "HANGAR_EVENT_TARGETS"
	auditTargets  = "HANGAR_AUDIT_TARGETS"
	auditRequests = "HANGAR_AUDIT_REQUESTS"
)

// targetKinds lists MinIO's kinds of notification targets, with the prefix of their environment
// variables.
var targetKinds = []struct {
	prefix  string
	address func(variables) (string, error)
}{
	{"MINIO_NOTIFY_WEBHOOK_", webhookTarget}, {"MINIO_NOTIFY_NATS_", natsTarget}, {"MINIO_NOTIFY_KAFKA_", kafkaTarget},
	{"MINIO_NOTIFY_AMQP_", amqpTarget}, {"MINIO_NOTIFY_MQTT_", mqttTarget}, {"MINIO_NOTIFY_REDIS_", redisTarget},
	{"MINIO_AUDIT_WEBHOOK_", auditWebhookTarget}, {"MINIO_AUDIT_KAFKA_", kafkaTarget},
}

// variables reads the environment variables of one notification target. Each variable name consists
// of the prefix, the name of the option, and a suffix with the target's name.
type variables struct {
	r              *reader
	prefix, suffix string
}

func (v variables) get(word string) string {
	name := v.prefix + word + v.suffix
	v.r.understood[name] = true
	return v.r.vars[name]
}

// need returns an error for the first of the given variables that is not set.
func (v variables) need(words ...string) error {
	for _, word := range words {
		if v.get(word) == "" {
			return fmt.Errorf("%s%s%s is not set", v.prefix, word, v.suffix)
		}
	}
	return nil
}

// account returns the user and the password from two variables, or nil if both are empty.
func (v variables) account(user, password string) *url.Userinfo {
	if v.get(user)+v.get(password) == "" {
		return nil
	}
	return url.UserPassword(v.get(user), v.get(password))
}

// onOff returns a boolean variable as "on" or "off".
func (v variables) onOff(word string) string {
	if minioconfig.IsOn(v.get(word)) {
		return "on"
	}
	return "off"
}

// tlsOptions returns the option pairs for a client certificate and for skipping verification. The
// arguments name the environment variables for the certificate and its key.
func (v variables) tlsOptions(cert, key string) []string {
	options := []string{"cert", v.get(cert), "key", v.get(key)}
	if minioconfig.IsOn(v.get("TLS_SKIP_VERIFY")) {
		options = append(options, "verify", "off")
	}
	return options
}

// options encodes name and value pairs as a query string, and omits pairs with an empty value.
func options(pairs ...string) string {
	var all []string
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] != "" {
			all = append(all, pair[0]+"="+strings.ReplaceAll(url.QueryEscape(pair[1]), "+", "%20"))
		}
	}
	return strings.Join(all, "&")
}

// targetAddress formats a URL for HANGAR_EVENT_TARGETS, in which a semicolon would end the target.
func targetAddress(u *url.URL) string { return strings.ReplaceAll(u.String(), ";", "%3B") }

// eventTargets translates MinIO's environment variables for event and audit targets. The name of
// each variable ends with the name of its target. A variable without such a suffix belongs to the
// target called "_".
func (r *reader) eventTargets() error {
	if r.isSet(eventTargets) {
		return nil
	}

	var all, audit []string
	for _, kind := range targetKinds {
		for _, variable := range slices.Sorted(maps.Keys(r.vars)) {
			suffix, ok := strings.CutPrefix(variable, kind.prefix+"ENABLE")
			if !ok || suffix != "" && suffix[0] != '_' || !minioconfig.IsOn(r.vars[variable]) {
				continue
			}

			v := variables{r, kind.prefix, suffix}
			for _, word := range []string{"ENABLE", "QUEUE_DIR", "QUEUE_LIMIT", "QUEUE_SIZE", "COMMENT"} {
				v.get(word) // accepted and ignored: Hangar queues events in the store itself
			}

			address, err := kind.address(v)
			if err != nil {
				return fmt.Errorf("%s: %w", variable, err)
			}

			name := cmp.Or(strings.TrimPrefix(suffix, "_"), "_")
			if rest, ok := strings.CutPrefix(kind.prefix, "MINIO_AUDIT_"); ok {
				name = "audit-" + strings.ToLower(strings.TrimSuffix(rest, "_")) + suffix
				audit = append(audit, name)
			}
			all = append(all, name+"="+address)
		}
	}

	if len(all) > 0 {
		r.Environ = append(r.Environ, eventTargets+"="+strings.Join(all, "\n"))
	}
	for _, s := range [][2]string{{auditTargets, strings.Join(audit, ",")}, {auditRequests, "all"}} {
		if len(audit) > 0 && !r.isSet(s[0]) {
			r.Environ = append(r.Environ, s[0]+"="+s[1])
		}
	}
	return nil
}

func webhookTarget(v variables) (string, error) { return webhook(v) }

func auditWebhookTarget(v variables) (string, error) { return webhook(v, "batch", v.get("BATCH_SIZE")) }

func webhook(v variables, pairs ...string) (string, error) {
	address := v.get("ENDPOINT")
	if strings.HasPrefix(address, "https:") {
		pairs = append(pairs, v.tlsOptions("CLIENT_CERT", "CLIENT_KEY")...)
	}
	if text := options(pairs...); text != "" {
		address += "#" + text
	}
	return strings.TrimSpace(address + " " + v.get("AUTH_TOKEN")), v.need("ENDPOINT")
}

func natsTarget(v variables) (string, error) {
	u := &url.URL{Scheme: "nats", Host: v.get("ADDRESS"), Path: "/" + v.get("SUBJECT"), User: v.account("USERNAME", "PASSWORD")}
	var pairs []string
	if minioconfig.IsOn(v.get("JETSTREAM")) {
		pairs = append(pairs, "jetstream", "on")
	}
	if minioconfig.IsOn(v.get("TLS")) {
		u.Scheme = "tls"
		pairs = slices.Concat(pairs, []string{"ca", v.get("CERT_AUTHORITY")}, v.tlsOptions("CLIENT_CERT", "CLIENT_KEY"))
	}
	u.RawQuery = options(pairs...)
	return strings.TrimSpace(targetAddress(u) + " " + v.get("TOKEN")), v.need("ADDRESS", "SUBJECT")
}

func kafkaTarget(v variables) (string, error) {
	brokers := strings.Split(strings.ReplaceAll(v.get("BROKERS"), " ", ""), ",")
	u := &url.URL{Scheme: "kafka", Host: brokers[0], Path: "/" + v.get("TOPIC")}
	var pairs []string
	for _, b := range brokers[1:] {
		pairs = append(pairs, "broker", b)
	}

	if minioconfig.IsOn(v.get("SASL")) {
		u.User = v.account("SASL_USERNAME", "SASL_PASSWORD")
		pairs = append(pairs, "sasl", map[string]string{"sha256": "scram-sha-256", "sha512": "scram-sha-512"}[v.get("SASL_MECHANISM")])
	}
	if minioconfig.IsOn(v.get("TLS")) {
		u.Scheme = "kafkas"
		pairs = append(pairs, v.tlsOptions("CLIENT_TLS_CERT", "CLIENT_TLS_KEY")...)
	}

	v.get("VERSION") // accepted and ignored: the client negotiates the version
	u.RawQuery = options(pairs...)
	return targetAddress(u), v.need("BROKERS", "TOPIC")
}

func amqpTarget(v variables) (string, error) {
	u, err := url.Parse(v.get("URL"))
	if err != nil || u.Scheme != "amqp" && u.Scheme != "amqps" {
		return "", errors.New("the variable for its URL has to begin with amqp:// or amqps://")
	}
	// Messages are always persistent, and always confirmed.
	v.get("DELIVERY_MODE")
	v.get("PUBLISHING_CONFIRMS")
	u.RawQuery = options("exchange", v.get("EXCHANGE"), "routing_key", v.get("ROUTING_KEY"), "mandatory", v.onOff("MANDATORY"),
		"declare", v.get("EXCHANGE_TYPE"), "durable", v.onOff("DURABLE"), "auto_delete", v.onOff("AUTO_DELETED"), "internal", v.onOff("INTERNAL"))
	return targetAddress(u), nil
}

func mqttTarget(v variables) (string, error) {
	broker, err := url.Parse(v.get("BROKER"))
	if err != nil {
		broker = &url.URL{}
	}

	u := &url.URL{Host: broker.Host, Path: "/" + v.get("TOPIC"), User: v.account("USERNAME", "PASSWORD")}
	switch broker.Scheme {
	case "tcp", "mqtt":
		u.Scheme = "mqtt"
	case "ssl", "tls", "tcps", "mqtts":
		u.Scheme = "mqtts"
	default:
		return "", errors.New("the variable for its broker has to begin with tcp:// or tls://: Hangar does not speak MQTT over WebSockets")
	}

	if v.get("QOS") == "2" { // QoS 0 becomes QoS 1, because the broker has to acknowledge each message
		u.RawQuery = "qos=2"
	}
	return targetAddress(u), v.need("TOPIC")
}

func redisTarget(v variables) (string, error) {
	u := &url.URL{
		Scheme: "redis", Host: v.get("ADDRESS"), Path: "/" + v.get("KEY"), User: v.account("USER", "PASSWORD"),
		RawQuery: options("format", cmp.Or(strings.ToLower(v.get("FORMAT")), "namespace")),
	}
	return targetAddress(u), v.need("ADDRESS", "KEY")
}
