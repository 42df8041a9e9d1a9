package access

import (
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/domain/policy"
)

// permission lists the actions that allow a command.
type permission struct {
	// actions are MinIO's action names without the prefix "admin:". Any one of the actions allows the
	// command.
	actions []string
	// own is true if users may apply the command to themselves unless a policy denies it.
	own bool
}

func anyOf(actions ...string) permission { return permission{actions: actions} }
func orOwn(action string) permission     { return permission{actions: []string{action}, own: true} }

var permissions = map[string]permission{
	"info":          anyOf("ServerInfo"),
	"storageinfo":   anyOf("StorageInfo"),
	"datausageinfo": anyOf("DataUsageInfo"),
	"trace":         anyOf("ServerTrace"),
	"service":       anyOf("ServiceRestart"),

	"add-user":        orOwn("CreateUser"),
	"list-users":      anyOf("ListUsers"),
	"user-info":       orOwn("GetUser"),
	"set-user-status": anyOf("EnableUser"),
	"remove-user":     anyOf("DeleteUser"),

	"add-service-account":    orOwn("CreateServiceAccount"),
	"update-service-account": anyOf("UpdateServiceAccount"),
	"list-service-accounts":  orOwn("ListServiceAccounts"),
	"list-access-keys-bulk":  orOwn("ListServiceAccounts"),
	"info-service-account":   orOwn("ListServiceAccounts"),
	"info-access-key":        orOwn("ListServiceAccounts"),
	"delete-service-account": orOwn("RemoveServiceAccount"),

	"add-canned-policy":           anyOf("CreatePolicy"),
	"list-canned-policies":        anyOf("ListUserPolicies"),
	"info-canned-policy":          anyOf("GetPolicy"),
	"remove-canned-policy":        anyOf("DeletePolicy"),
	"set-user-or-group-policy":    anyOf("AttachUserOrGroupPolicy"),
	"idp/builtin/policy/attach":   anyOf("UpdatePolicyAssociation", "AttachUserOrGroupPolicy"),
	"idp/builtin/policy/detach":   anyOf("UpdatePolicyAssociation", "AttachUserOrGroupPolicy"),
	"idp/builtin/policy-entities": anyOf("ListGroups", "ListUsers", "ListUserPolicies"),

	"update-group-members": anyOf("AddUserToGroup"),
	"group":                anyOf("GetGroup"),
	"groups":               anyOf("ListGroups"),
	"set-group-status":     anyOf("EnableGroup"),

	"set-config-kv": anyOf("ConfigUpdate"),
	"del-config-kv": anyOf("ConfigUpdate"),
	"get-config-kv": anyOf("ConfigUpdate"),

	"set-bucket-quota": anyOf("SetBucketQuota"),
	"get-bucket-quota": anyOf("GetBucketQuota"),

	"set-remote-target":    anyOf("SetBucketTarget"),
	"list-remote-targets":  anyOf("GetBucketTarget"),
	"remove-remote-target": anyOf("SetBucketTarget"),
}

// MinIOOperation is a request to MinIO's admin API.
type MinIOOperation struct {
	permission
	// facts returns the values of policy condition keys, and may be nil.
	facts func(key string) []string
}

// MinIOCommand returns the operation for a command of MinIO's admin API. An unknown command needs
// admin:*.
func MinIOCommand(command string, facts func(key string) []string) MinIOOperation {
	p, known := permissions[command]
	if !known {
		p = anyOf("Unknown")
	}
	return MinIOOperation{p, facts}
}

// MinIOAction returns the operation for an action name without the prefix "admin:", and false if no
// command needs that action.
func MinIOAction(name string, facts func(key string) []string) (op MinIOOperation, found bool) {
	op.facts = facts
	for _, p := range permissions {
		i := slices.IndexFunc(p.actions, func(action string) bool { return strings.EqualFold(action, name) })
		if i >= 0 {
			op.permission = permission{actions: p.actions[i : i+1], own: op.own || p.own}
			found = true
		}
	}
	return op, found
}

func (o MinIOOperation) String() string { return "admin:" + strings.Join(o.actions, " or admin:") }

func (o MinIOOperation) grants(c Caller) (d Decision, cause string) {
	k := c.Key
	switch {
	case k == nil:
		return d, "MinIO's admin API needs an access key"
	case c.Temporary:
		return d, "temporary credentials cannot use MinIO's admin API"
	case c.Limited:
		return d, "credentials with a policy of their own cannot use MinIO's admin API"
	}

	for _, action := range o.actions {
		switch k.JudgeAdmin("admin:"+action, o.facts) {
		case policy.Allowed:
			if k.IsOwner() {
				return granted(RootUser), ""
			}
			return granted(AttachedPolicy), ""
		case policy.Silent:
			// A service account must not change its user's password, or create another service account,
			// which could outlive the first.
			if o.own && !c.ServiceAccount && k.Governed() && k.Policy.MinIO() {
				d = granted(OwnAccount)
				d.OwnOnly = true
			}
		}
	}
	return d, "no attached policy allows it"
}

// MinIOMetrics is a request for the Prometheus metrics on the S3 port.
type MinIOMetrics struct {
	// NoRootUser is set for a cluster that never ran in MinIO mode. Its administrators are the keys that
	// may create buckets.
	NoRootUser bool
}

func (MinIOMetrics) String() string { return "admin:Prometheus" }

func (o MinIOMetrics) grants(c Caller) (Decision, string) {
	if o.NoRootUser && c.Key != nil && !c.Limited && !c.Temporary && c.Key.AllowCreateBucket {
		return granted(CreateBucketPermission), ""
	}
	return MinIOOperation{permission: anyOf("Prometheus")}.grants(c)
}
