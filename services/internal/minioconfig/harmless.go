package minioconfig

import "strings"

const (
	tuning      = "Tunes MinIO's internals"
	vendor      = "Hangar contacts no vendor, and does not update itself"
	logging     = "Hangar logs to its standard error"
	subordinate = "Other options of an unsupported feature"
)

var harmless = []Setting{
	{Stored: "api cluster_deadline requests_deadline remote_transport_deadline list_quorum replication_priority replication_workers " +
		"replication_failed_workers replication_max_workers replication_max_lrg_workers transition_workers expiry_workers " +
		"stale_uploads_cleanup_interval delete_cleanup_interval odirect disable_odirect gzip_objects", Note: tuning},
	{Stored: "scanner speed idle_speed alert_excess_versions alert_excess_folders delay max_wait cycle", Note: tuning},
	{Stored: "crawler delay max_wait", Note: tuning},
	{Stored: "heal bitrotscan max_sleep max_io drive_workers", Note: tuning},
	{Stored: "ilm transition_workers expiration_workers", Note: tuning},
	{Stored: "batch replication_workers_wait keyrotation_workers_wait expiration_workers_wait", Note: tuning},
	{Stored: "drive max_timeout", Note: tuning},
	{Stored: "cache *", Note: tuning},
	{Names: variables("LISTENERS SHUTDOWN_TIMEOUT IDLE_TIMEOUT READ_HEADER_TIMEOUT CONN_USER_TIMEOUT DNS_CACHE_TTL MAX_IDLE_CONNS_PER_HOST MEMLIMIT " +
		"SEND_BUF_SIZE RECV_BUF_SIZE CI_CD DELETE_CLEANUP_INTERVAL SYNC_BOOT NTP_SERVER ROOTDISK_THRESHOLD_SIZE ROOTDRIVE_THRESHOLD_SIZE"),
		Flags: strings.Fields("listeners shutdown-timeout idle-timeout read-header-timeout conn-user-timeout conn-read-deadline conn-write-deadline " +
			"dns-cache-ttl max-idle-conns-per-host memlimit send-buf-size recv-buf-size"), Note: tuning},
	{Stored: "api sync_events", Names: variables("FS_OSYNC"), Note: "Hangar always syncs a write, and queues its events durably"},
	{Stored: "compression enable allow_encryption extensions mime_types", Names: variables("COMPRESS COMPRESS_*"), Note: "Hangar compresses each block that gets smaller"},
	{Stored: "storage_class standard rrs optimize inline_block", Names: variables("ERASURE_SET_DRIVE_COUNT"),
		Note: "There is no erasure coding. `HANGAR_DISK_COPIES` sets the number of copies"},
	{Stored: "site name", Note: "Only a label"},
	{Stored: "browser csp_policy hsts_seconds hsts_include_subdomains hsts_preload referrer_policy",
		Names: variables("BROWSER_CONTENT_SECURITY_POLICY BROWSER_HSTS_INCLUDE_SUB_DOMAINS BROWSER_LOGIN_ANIMATION BROWSER_REDIRECT LOG_QUERY_* " +
			"PROMETHEUS_URL PROMETHEUS_JOB_ID PROMETHEUS_EXTRA_LABELS PROMETHEUS_AUTH_TOKEN"),
		Note: "Configures MinIO's console. Hangar's has its own charts and security headers; set HSTS at a proxy"},
	{Names: variables("PROMETHEUS_OPEN_METRICS"), Note: "Metrics are in Prometheus's text format"},
	{Names: variables("API_SECURE_CIPHERS"), Note: "Hangar always requires TLS 1.2 or later"},
	{Names: variables("API_SELECT_PARQUET CROSSDOMAIN_XML"), Flags: []string{"crossdomain-xml"}, Note: "There is no S3 Select, and no policy file for Flash"},
	{Names: variables("OPTS"), Note: "MinIO's systemd unit expands it into arguments"},
	{Stored: "subnet license api_key proxy", Names: variables("UPDATE UPDATE_MINISIGN_PUBKEY OPERATOR_VERSION PCF_TILE_VERSION VSPHERE_PLUGIN_VERSION"), Note: vendor},
	{Stored: "callhome enable frequency", Note: vendor},
	{Stored: "logger_webhook *", Names: variables("LOGGER_HTTP_ENDPOINT* LOG_DIR LOG_SIZE LOG_PREFIX LOG_COMPRESS SERVER_DEBUG DSYNC_TRACE CONSOLE_DEBUG_LOGLEVEL"),
		Flags: []string{"log-dir", "log-size", "log-prefix"}, Note: logging},
	{Stored: "policy_plugin *", Note: subordinate},
	{Stored: "policy_opa *", Names: variables("IAM_OPA_AUTHTOKEN"), Note: subordinate},
	{Stored: "identity_ldap *", Note: subordinate},
	{Stored: "identity_plugin *", Note: subordinate},
	{Stored: "identity_tls *", Note: subordinate},
	{Stored: "credentials access_key", Note: subordinate},
	{Stored: "etcd *", Names: variables("PUBLIC_IPS"), Note: subordinate},
	{Stored: "notify_elasticsearch *", Note: subordinate},
	{Stored: "notify_mysql *", Note: subordinate},
	{Stored: "notify_postgres *", Note: subordinate},
	{Stored: "notify_nsq *", Note: subordinate},
	{Stored: "lambda_webhook *", Note: subordinate},
	{Names: variables("KMS_KES_* KMS_VAULT_* KMS_API_KEY KMS_ENCLAVE KMS_SSE_KEY KMS_REPLICATE_KEYID"), Note: subordinate},
}
