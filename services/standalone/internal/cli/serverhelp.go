package cli

import (
	"fmt"
	"strings"
)

// CommonSettings are the settings that `hangar server --help` shows, and that docs/reference/config.md lists
// first.
var CommonSettings = []struct{ Name, Example, Effect string }{
	{"HANGAR_S3_ADDR", ":3900", "opens S3 to other machines"},
	{"HANGAR_ADMIN_ADDR", ":3903", "opens the console and the Admin API to other machines"},
	{"HANGAR_DISKS", "/mnt/a,/mnt/b,/mnt/c", "replicates data across several disks"},
	{"HANGAR_DEFAULT_ACCESS_KEY", "ID", "sets the id of the first access key"},
	{"HANGAR_DEFAULT_SECRET_KEY", "SECRET", "sets the secret of that key"},
	{"HANGAR_DEFAULT_BUCKET", "photos", "creates a first bucket"},
	{"HANGAR_TLS_DOMAIN", "s3.example.org", "serves HTTPS with Let's Encrypt certificates"},
	{"HANGAR_TLS_LOCAL", "true", "serves HTTPS with a local CA, without a public domain"},
	{"HANGAR_SEAL_KEY_FILE", "seal.key", "enables encryption at rest"},
	{"HANGAR_BACKUP_TO", "/mnt/usb/hangar", "runs a daily backup"},
	{"HANGAR_ALERT_URL", "ntfy://HOST/TOPIC", "reports problems by ntfy, mail or webhook"},
	{"HANGAR_APPLY_FILE", "hangar.yaml", "creates buckets, keys and policies from a file"},
}

// commonSettingsHelp returns the last section of `hangar server --help`.
func commonSettingsHelp() string {
	var b strings.Builder
	b.WriteString("\nCommon settings (environment variables):\n")
	for _, s := range CommonSettings {
		fmt.Fprintf(&b, "  %-36s %s\n", s.Name+"="+s.Example, s.Effect)
	}

	b.WriteString("\nFor all settings, run \"hangar server --list-settings\" or see docs/reference/config.md.\n")
	return b.String()
}
