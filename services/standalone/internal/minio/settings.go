package minio

import (
	"crypto/rand"
	"net"
	"strings"
)

// Setting maps a setting of MinIO to a variable of Hangar.
type Setting struct {
	// Names are MinIO's environment variables for the setting. If several variables are set, the
	// first in the list wins.
	Names []string
	// Secret allows each variable to have the suffix _FILE, in which case the variable names a file
	// that holds the value.
	Secret bool
	// Flag is the flag of `minio server`, which overrides the variables.
	Flag string
	// Becomes is the name of Hangar's environment variable. If Hangar's variable is set directly,
	// MinIO's setting is ignored.
	Becomes string
	// Default is the value that applies if MinIO's setting is absent. The value reproduces MinIO's
	// default behaviour.
	Default string
	// Note is a remark for the documentation.
	Note string
	// translate converts MinIO's value into the value of Hangar's variable. If translate is nil, the
	// value is used unchanged.
	translate func(value string) string
}

// Hangar's variables for the credentials, which must be set together.
const (
	accessKey = "HANGAR_DEFAULT_ACCESS_KEY"
	secretKey = "HANGAR_DEFAULT_SECRET_KEY"
)

// defaultCredential is MinIO's default for both the user and the password.
const defaultCredential = "minioadmin"

// Settings lists the settings of MinIO that Hangar translates. The documentation is generated from
// this list.
var Settings = []Setting{
	{Names: []string{"MINIO_ROOT_USER", "MINIO_ACCESS_KEY"}, Secret: true, Becomes: accessKey, Default: defaultCredential,
		Note: "3 characters or more, no comma or equals sign. If you change it, the previous user loses access"},
	{Names: []string{"MINIO_ROOT_PASSWORD", "MINIO_SECRET_KEY"}, Secret: true, Becomes: secretKey, Default: defaultCredential,
		Note: "8 characters or more. A changed password takes effect at the next start"},
	{Names: []string{"MINIO_ADDRESS"}, Flag: "address", Becomes: "HANGAR_S3_ADDR", Default: ":9000"},
	{Names: []string{"MINIO_CONSOLE_ADDRESS"}, Flag: "console-address", Becomes: "HANGAR_ADMIN_ADDR", Default: "127.0.0.1:0",
		Note: "Console and Admin API. By default they listen on a free loopback port"},
	{Names: []string{"MINIO_CONSOLE_ADDRESS"}, Flag: "console-address", Becomes: "HANGAR_S3_CONSOLE_PORT", translate: port,
		Note: "Redirects browsers from the S3 port to the console"},
	{Names: []string{"MINIO_BROWSER_REDIRECT_URL"}, Becomes: "HANGAR_S3_CONSOLE_URL", Note: "Target of that redirect"},
	{Names: []string{"MINIO_SERVER_URL"}, Becomes: "HANGAR_CONSOLE_S3_URL"},
	{Names: []string{"MINIO_DOMAIN"}, Becomes: "HANGAR_S3_ROOT_DOMAIN", Note: "Only the first domain is used",
		translate: func(v string) string { first, _, _ := strings.Cut(v, ","); return strings.TrimSpace(first) }},
	{Names: []string{"MINIO_SITE_REGION", "MINIO_REGION", "MINIO_REGION_NAME"}, Becomes: "HANGAR_REGION", Default: "us-east-1",
		Note: "Region of a new store; an existing store keeps its region. Clients may sign for any region"},
	{Names: []string{"MINIO_API_CORS_ALLOW_ORIGIN"}, Becomes: "HANGAR_S3_CORS_ORIGINS", Default: "*"},
	{Names: []string{"MINIO_API_REQUESTS_MAX"}, Becomes: "HANGAR_S3_MAX_REQUESTS",
		translate: func(v string) string { return strings.TrimPrefix(v, "0") }}, // 0 means the server's default
	{Names: []string{"MINIO_PROMETHEUS_AUTH_TYPE"}, Becomes: "HANGAR_METRICS_TOKEN", Default: "jwt", translate: metricsToken,
		Note: "`public` opens `/metrics` on the console's port. Otherwise it needs an admin token"},
	{Names: []string{"MINIO_PROMETHEUS_AUTH_TYPE"}, Becomes: "HANGAR_S3_MINIO_METRICS", Default: "jwt", translate: metricsReaders,
		Note: "`/minio/v2/metrics/cluster`, `/node` and `/bucket`, for dashboards made for MinIO. `jwt` requires a token from `mc admin prometheus generate`"},
	{Becomes: "HANGAR_S3_IGNORE_ACLS", Default: "true"},
	{Becomes: "HANGAR_S3_LENIENT", Default: "true"},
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
