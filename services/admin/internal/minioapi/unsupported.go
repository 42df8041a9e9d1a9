package minioapi

import (
	"strings"

	"hangar.example/hangar.git/shared/domain/fault"
)

// alternatives lists the Hangar equivalents of unsupported `mc admin` commands, by the prefix of
// their API path.
var alternatives = []struct{ command, say string }{
	{"accountinfo", "hangar key info KEY"},
	{"background-heal", "hangar repair --help: Hangar repairs automatically, and hangar status lists the problems"},
	{"bandwidth", "hangar zone limit --help"},
	{"config", "hangar server --help: settings are environment variables"},
	{"export-bucket-metadata", "hangar backup DIRECTORY"},
	{"export-iam", "hangar backup DIRECTORY"},
	{"heal", "hangar repair --help: Hangar repairs automatically, and hangar status lists the problems"},
	{"healthinfo", "hangar status"},
	{"help-config-kv", "hangar server --help: settings are environment variables"},
	{"idp", "hangar server --help: HANGAR_OIDC_ISSUER names an OpenID Connect provider; there is no LDAP"},
	{"import-bucket-metadata", "hangar restore DIRECTORY"},
	{"import-iam", "hangar restore DIRECTORY"},
	{"inspect-data", "hangar bucket inspect-object BUCKET KEY"},
	{"log", "read the log of the process, on its standard error"},
	{"pools", "hangar layout --help"},
	{"profil", "set HANGAR_PPROF=true: profiles are at /debug/pprof/ of HANGAR_OPS_ADDR"},
	{"rebalance", "hangar layout --help: data is rebalanced automatically when the layout changes"},
	{"replication", "hangar replicate status, or hangar replicate compare BUCKET"},
	{"scanner", "hangar worker list"},
	{"service", "restart the process: systemctl restart hangar, or docker restart"},
	{"site-replication", "hangar invite: machines at several sites form one cluster, with replicas in different zones"},
	{"temporary-account-info", "hangar key info KEY: temporary credentials are not stored"},
	{"tier", "hangar bucket set --help: there are no tiers, but lifecycle rules can expire old objects"},
	{"top", "hangar status"},
	{"update", "install the new version and start the process again (docs/guide/upgrade.md)"},
}

// unsupportedCommand returns the error for a command that Hangar does not implement.
func unsupportedCommand(method, command string) error {
	for _, i := range alternatives {
		if strings.HasPrefix(command, i.command) {
			return fault.New(fault.NotImplemented, "Hangar does not support this MinIO command. Instead: %s", i.say)
		}
	}
	return fault.New(fault.NotImplemented, "Hangar does not support this MinIO command (%s %.100s). For alternatives: hangar --help", method, command)
}
