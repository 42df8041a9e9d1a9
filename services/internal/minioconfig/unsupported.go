package minioconfig

import (
	"os"
	"path/filepath"
	"time"
)

const (
	noExternalPolicies = "Hangar does not ask an external service to authorize requests, so users would get all that their attached policies allow"
	noSuchTarget       = "Hangar has no event targets for Elasticsearch, MySQL, PostgreSQL and NSQ. Use a webhook or a broker"
)

var unsupported = []Setting{
	{Stored: "policy_plugin url", Note: noExternalPolicies},
	{Stored: "policy_opa url", Names: variables("IAM_OPA_URL"), Note: noExternalPolicies},
	{Stored: "identity_ldap server_addr", applies: ldapEnabled,
		Note: "Hangar has no LDAP, so the directory's users and their service accounts lose access. Connect the directory to an OpenID Connect provider"},
	{Stored: "identity_plugin url", Note: "Hangar issues no credentials for custom tokens. Use OpenID Connect"},
	{Stored: "identity_tls enable", applies: whenOn, Note: "Hangar issues no credentials for client certificates. Use access keys or OpenID Connect"},
	{Stored: "credentials secret_key", Default: DefaultCredential, applies: hasDefaultPassword,
		Note: "Hangar does not use the root password that an old MinIO has stored, and would accept the default. Set `MINIO_ROOT_USER` and `MINIO_ROOT_PASSWORD`"},
	{Stored: "etcd endpoints", Names: variables("DNS_WEBHOOK_ENDPOINT"), Note: "Hangar reads no users or policies from etcd, and does not publish buckets in DNS"},
	{Names: variables("KMS_KES_ENDPOINT KMS_SERVER KMS_VAULT_ENDPOINT KMS_MASTER_KEY SSE_MASTER_KEY"), applies: lacksRootKey,
		Note: "Hangar does not use MinIO's key server, and would store new objects in plaintext. Give it a root key: see docs/reference/encryption.md"},
	{Stored: "api object_max_versions", Default: "9223372036854775807",
		Note: "Hangar has no configurable limit on the versions of an object. Use a quota or a lifecycle rule"},
	{Names: variables("WORM"), applies: whenOn, Note: "Hangar would let clients overwrite and delete objects. Use Object Lock"},
	{Names: variables("STS_DURATION BROWSER_SESSION_DURATION"), applies: shortensSessions,
		Note: "Hangar cannot limit temporary credentials and console sessions to less than 12 hours"},
	{Names: variables("INTERFACE"), Flags: []string{"interface"}, Note: "Hangar does not bind to a network device. Name the device's IP address in `--address` and `--console-address`"},
	{Names: variables("CONFIG"), Flags: []string{"config"}, Note: "Hangar does not read MinIO's YAML file. Pass its credentials, addresses and drives as variables and arguments"},
	{Flags: []string{"config-dir", "C"}, applies: hidesCertificate, Note: "Hangar does not use a certificate in that directory, and would serve plain HTTP. Name it with `--certs-dir`"},
	{Names: variables("CERT_PASSWD"), Note: "Hangar cannot read an encrypted `private.key`. Decrypt the file"},
	{Flags: []string{"ftp", "sftp"}, Note: "Hangar has no FTP or SFTP server. Put `rclone serve` in front of it"},
	{Names: variables("AUDIT_LOGGER_HTTP_ENDPOINT*"), Note: "Hangar would not send the audit log there. Use `MINIO_AUDIT_WEBHOOK_ENDPOINT` and `MINIO_AUDIT_WEBHOOK_ENABLE`"},
	{Names: variables("NOTIFY_ELASTICSEARCH_ENABLE* NOTIFY_MYSQL_ENABLE* NOTIFY_POSTGRES_ENABLE* NOTIFY_NSQ_ENABLE*"), applies: whenOn, Note: noSuchTarget},
	{Names: variables("LAMBDA_WEBHOOK_ENABLE*"), applies: whenOn, Note: "Hangar has no Object Lambda, so downloads are not transformed or redacted"},
}

func whenOn(value string, _ Values) bool { return IsOn(value) }

func ldapEnabled(_ string, all Values) bool {
	enable := all["MINIO_IDENTITY_LDAP_ENABLE"]
	return enable == "" || IsOn(enable)
}

func hasDefaultPassword(_ string, all Values) bool { return all[SecretKey] == DefaultCredential }

func lacksRootKey(_ string, all Values) bool {
	return all["HANGAR_SEAL_KEY"]+all["HANGAR_SEAL_KEY_FILE"] == ""
}

func hidesCertificate(dir string, all Values) bool {
	_, err := os.Stat(filepath.Join(dir, "certs", "public.crt"))
	return err == nil && all["HANGAR_TLS_CERT"] == ""
}

func shortensSessions(value string, _ Values) bool {
	d, err := time.ParseDuration(value)
	return err == nil && d < 12*time.Hour
}
