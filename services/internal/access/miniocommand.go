package adminapi

import (
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
)

// Scope is the extent to which an access key may use a command of MinIO's admin API.
type Scope uint8

// The scopes.
const (
	NoScope Scope = iota
	// OwnScope limits the command to the caller's own user and service accounts.
	OwnScope
	FullScope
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

// ScopeOf returns the extent to which the access key k may use a command. An unknown command needs
// admin:*. The callback returns the values of policy condition keys.
func ScopeOf(k *catalog.Key, command string, facts func(key string) []string) Scope {
	p, known := permissions[command]
	if !known {
		p = anyOf("Unknown")
	}

	scope := NoScope
	for _, action := range p.actions {
		switch k.JudgeAdmin("admin:"+action, facts) {
		case policy.Allowed:
			return FullScope
		case policy.Silent:
			if p.own && k.Governed() && k.Policy.MinIO() {
				scope = OwnScope
			}
		}
	}
	return scope
}
