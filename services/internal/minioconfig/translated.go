package minioconfig

import (
	"crypto/rand"
	"net"
	"strings"
)

const (
	// AccessKey is Hangar's variable for the root user's name.
	AccessKey = "HANGAR_DEFAULT_ACCESS_KEY"
	// SecretKey is Hangar's variable for the root user's password.
	SecretKey = "HANGAR_DEFAULT_SECRET_KEY"
	// DefaultCredential is MinIO's default for both the user and the password.
	DefaultCredential = "minioadmin"
	// RootAccess is the variable that disables the root user with any value but "on".
	RootAccess = "MINIO_API_ROOT_ACCESS"
)

const eventTargets, auditTargets = "Targets of event notifications", "Targets of the audit log"

var translated = []Setting{
	{Names: []string{"MINIO_ROOT_USER", "MINIO_ACCESS_KEY"}, Secret: true, Becomes: AccessKey, Default: DefaultCredential,
		Note: "3 characters or more, no comma or equals sign. If you change it, the previous user loses access"},
	{Names: []string{"MINIO_ROOT_PASSWORD", "MINIO_SECRET_KEY"}, Secret: true, Becomes: SecretKey, Default: DefaultCredential,
		Note: "8 characters or more. The default works only on loopback. A changed password takes effect at the next start"},
	{Stored: "api root_access", Default: "on", Restrictive: true, Note: "Any value but `on` disables the root user and its service accounts"},
	{Names: []string{"MINIO_ADDRESS"}, Flags: []string{"address"}, Becomes: "HANGAR_S3_ADDR", Default: ":9000"},
	{Names: []string{"MINIO_CONSOLE_ADDRESS"}, Flags: []string{"console-address"}, Becomes: "HANGAR_ADMIN_ADDR", Default: "127.0.0.1:0",
		Note: "Console and Admin API. By default they listen on a free loopback port"},
	{Names: []string{"MINIO_CONSOLE_ADDRESS"}, Flags: []string{"console-address"}, Becomes: "HANGAR_S3_CONSOLE_PORT", Convert: port,
		Note: "Redirects browsers from the S3 port to the console"},
	{Names: variables("BROWSER"), Default: "on",
		Note: "After a takeover, `off` keeps the console and the Admin API on loopback. On other stores, a reachable console is reported"},
	{Names: []string{"MINIO_BROWSER_REDIRECT_URL"}, Becomes: "HANGAR_S3_CONSOLE_URL", Note: "Target of that redirect"},
	{Names: []string{"MINIO_SERVER_URL"}, Becomes: "HANGAR_CONSOLE_S3_URL"},
	{Names: []string{"MINIO_DOMAIN"}, Becomes: "HANGAR_S3_ROOT_DOMAIN", Note: "Only the first domain is used",
		Convert: func(v string) string { first, _, _ := strings.Cut(v, ","); return strings.TrimSpace(first) }},
	{Stored: "site region", Names: []string{"MINIO_REGION", "MINIO_REGION_NAME"}, Becomes: "HANGAR_REGION", Default: "us-east-1",
		Note: "Region of a new store; an existing store keeps its region. Clients may sign for any region"},
	{Stored: "api cors_allow_origin", Restrictive: true, Becomes: "HANGAR_S3_CORS_ORIGINS", Default: "*"},
	{Stored: "api requests_max", Default: "0", Becomes: "HANGAR_S3_MAX_REQUESTS",
		Convert: func(v string) string { return strings.TrimPrefix(v, "0") }}, // 0 means the server's default
	{Stored: "api stale_uploads_expiry", Becomes: "HANGAR_UPLOAD_EXPIRY", Default: "24h",
		Note: "A daily run aborts multipart uploads that have had no new part for this long"},
	{Names: []string{"MINIO_PROMETHEUS_AUTH_TYPE"}, Becomes: "HANGAR_METRICS_TOKEN", Default: "jwt", Convert: metricsToken,
		Note: "`public` opens `/metrics` on the console's port. Otherwise it needs an admin token"},
	{Names: []string{"MINIO_PROMETHEUS_AUTH_TYPE"}, Becomes: "HANGAR_S3_MINIO_METRICS", Default: "jwt", Convert: metricsReaders,
		Note: "`/minio/v2/metrics/cluster`, `/node` and `/bucket`, and `/minio/metrics/v3`, for dashboards made for MinIO. `jwt` requires a token from `mc admin prometheus generate`"},
	{Names: variables("VOLUMES ARGS ENDPOINTS"), Note: "The drives, unless the command line names them"},
	{Names: variables("CONFIG_ENV_FILE"), Note: "A file with variables, which override the environment"},
	{Flags: []string{"certs-dir", "S"}, Default: "~/.minio/certs", Note: "`public.crt`, `private.key` and `CAs`"},
	{Names: variables("KMS_SECRET_KEY"), Secret: true, Note: "Hangar derives its root key from it"},
	{Names: variables("KMS_AUTO_ENCRYPTION"), Note: "With a root key, all objects are encrypted"},
	{Names: variables("DEFAULT_BUCKETS"), Note: "Buckets to create, as in Bitnami's image"},
	{Stored: "identity_openid *", Note: "Single sign-on"},
	{Stored: "notify_webhook *", Note: eventTargets},
	{Stored: "notify_nats *", Note: eventTargets},
	{Stored: "notify_kafka *", Note: eventTargets},
	{Stored: "notify_amqp *", Note: eventTargets},
	{Stored: "notify_mqtt *", Note: eventTargets},
	{Stored: "notify_redis *", Note: eventTargets},
	{Stored: "audit_webhook *", Restrictive: true, Note: auditTargets},
	{Stored: "audit_kafka *", Restrictive: true, Note: auditTargets},
	{Becomes: ignoreACLs, Default: "true", Note: "See [Requests](#requests)"},
	{Becomes: lenient, Default: "true", Note: "See [Requests](#requests)"},
	{Becomes: minioRequests, Default: "true", Note: "See [Requests](#requests)"},
	{Becomes: "HANGAR_S3_MINIO_HEALTH", Default: "true"},
	{Becomes: "HANGAR_S3_MINIO_ADMIN", Default: "true", Note: "`mc admin`"},
	{Becomes: "HANGAR_K2V_ADDR"},
	{Becomes: "HANGAR_WEB_ADDR"},
}

// port returns the port of a listen address, or "" if the port is missing or 0.
func port(address string) string {
	_, port, err := net.SplitHostPort(address)
	if err != nil || port == "0" {
		return ""
	}
	return port
}

// metricsToken returns a random token that nobody knows, or "" if metrics are public.
func metricsToken(kind string) string {
	if kind == "public" {
		return ""
	}
	return rand.Text()
}

// metricsReaders returns "public" if metrics are public. Otherwise the result is "jwt", which
// requires a token as in MinIO.
func metricsReaders(kind string) string {
	if kind == "public" {
		return kind
	}
	return "jwt"
}
