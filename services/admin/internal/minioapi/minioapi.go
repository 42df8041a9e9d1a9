// Package minioapi implements MinIO's admin API. It translates the commands and their JSON to the
// use cases in packages ops and iam. A MinIO user is an access key.
package minioapi

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"hangar.example/hangar.git/services/admin/internal/controlplane"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/services/internal/minioconfig"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// API implements adminapi.Management.
type API struct {
	Ops *controlplane.Plane
	// Settings are the settings of MinIO that are in effect.
	Settings minioconfig.Values
	// CheckConfig returns an error if a restart would change the configuration. It may be nil.
	CheckConfig func() error
}

var _ adminapi.Management = API{}

// call is the context of one API call.
type call struct {
	API
	ctx  context.Context
	in   adminapi.ManagementCall
	view *control.View
	// caller is the access key that signed the call.
	caller *catalog.Key
	// ownOnly is true if the caller may manage only its own user and service accounts: see mayManage.
	ownOnly bool
}

// operation handles a call. Its result is encoded as JSON; nil means an empty body.
type operation func(c *call) (any, error)

// operations maps the method and the command of a call to its handler.
var operations = map[string]operation{
	"GET info":          info,
	"GET storageinfo":   storage,
	"GET datausageinfo": usage,
	"GET trace":         trace,

	"PUT add-user":        addUser,
	"GET list-users":      listUsers,
	"GET user-info":       userInfo,
	"PUT set-user-status": setUserStatus,
	"DELETE remove-user":  removeUser,

	"PUT add-service-account":       addAccount,
	"POST update-service-account":   updateAccount,
	"GET list-service-accounts":     listAccounts,
	"GET list-access-keys-bulk":     listAccountsOfAll,
	"GET info-service-account":      accountInfo,
	"GET info-access-key":           accountInfo,
	"DELETE delete-service-account": deleteAccount,

	"PUT add-canned-policy":           addPolicy,
	"GET list-canned-policies":        listPolicies,
	"GET info-canned-policy":          policyInfo,
	"DELETE remove-canned-policy":     removePolicy,
	"PUT set-user-or-group-policy":    setPolicy,
	"POST idp/builtin/policy/attach":  attachPolicies,
	"POST idp/builtin/policy/detach":  detachPolicies,
	"GET idp/builtin/policy-entities": policyEntities,

	"PUT update-group-members": updateGroup,
	"GET group":                groupInfo,
	"GET groups":               listGroups,
	"PUT set-group-status":     setGroupStatus,

	"PUT set-config-kv":    setConfig,
	"GET get-config-kv":    getConfig,
	"DELETE del-config-kv": resetConfig,
	"POST service":         restartService,

	"PUT set-bucket-quota": onBucket(setQuota),
	"GET get-bucket-quota": onBucket(getQuota),

	"PUT set-remote-target":       onBucket(setRemoteTarget),
	"GET list-remote-targets":     onBucket(listRemoteTargets),
	"DELETE remove-remote-target": onBucket(removeRemoteTarget),
}

// Manage implements adminapi.Management.
func (a API) Manage(ctx context.Context, in adminapi.ManagementCall) (adminapi.ManagementAnswer, error) {
	if err := a.Ops.Fresh(ctx); err != nil {
		return adminapi.ManagementAnswer{}, err
	}

	c := &call{API: a, ctx: ctx, in: in, view: a.Ops.View()}
	c.caller = c.view.Key(in.KeyID)
	if c.caller == nil || c.caller.Expired(a.Ops.Now()) {
		return adminapi.ManagementAnswer{}, errDenied
	}

	allowed, err := access.Authorize(access.Caller{Key: c.caller}, access.MinIOCommand(in.Command, policy.AllJudged(c.caller.ID)))
	if err != nil {
		return adminapi.ManagementAnswer{}, errDenied
	}

	c.ownOnly = in.OwnOnly || allowed.OwnOnly
	out := any(nil)
	err = unsupportedCommand(in.Method, in.Command)
	if do := operations[in.Method+" "+in.Command]; do != nil {
		out, err = do(c)
	}

	status := http.StatusOK
	if err != nil {
		status, out = describe(err)
	} else if _, ok := out.(noContent); ok {
		return adminapi.ManagementAnswer{Status: http.StatusNoContent}, nil
	}
	if text, ok := out.(plainText); ok {
		return adminapi.ManagementAnswer{Status: status, Body: []byte(text)}, nil
	}
	if out == nil {
		return adminapi.ManagementAnswer{Status: status}, nil
	}
	body, err := json.Marshal(out)
	return adminapi.ManagementAnswer{Status: status, Body: body}, fault.Wrap(fault.Internal, err, "encode answer")
}

var errDenied = fault.New(fault.Denied, "Access Denied.")

// mayManage returns an error if the caller may manage only itself and the given user is not the
// caller.
func (c *call) mayManage(user string) error {
	if c.ownOnly && user != c.caller.ID {
		return errDenied
	}
	return nil
}

// noContent is the result of commands for which MinIO's clients expect status 204.
type noContent struct{}

// body decodes the JSON body of the call.
func body[T any](c *call) (v T, err error) {
	if err := json.Unmarshal(c.in.Body, &v); err != nil {
		return v, fault.New(fault.Invalid, "the body is not a JSON document of the expected type")
	}
	return v, nil
}

// onBucket passes the bucket that a call names to its handler.
func onBucket(do func(*call, *catalog.Bucket) (any, error)) operation {
	return func(c *call) (any, error) {
		if b := c.view.Resolve(c.caller, c.arg("bucket")); b != nil {
			return do(c, b)
		}
		return nil, catalog.NoSuchBucket(c.arg("bucket"))
	}
}

// arg returns a query parameter of the call.
func (c *call) arg(name string) string { return c.in.Query.Get(name) }

// parseStatus parses MinIO's status values, and returns true for enabled.
func parseStatus(status string) (bool, error) {
	switch status {
	case "enabled", "on":
		return true, nil
	case "disabled", "off":
		return false, nil
	}
	return false, fault.New(fault.Invalid, "the status must be enabled or disabled, not %q", status)
}

// statusText returns MinIO's status value for an enabled or disabled item.
func statusText(yes bool) string {
	if yes {
		return "enabled"
	}
	return "disabled"
}

// normalizeExpiry maps the Unix epoch, by which clients mean "never", to the zero time.
func normalizeExpiry(t *time.Time) *time.Time {
	if t != nil && t.Unix() <= 0 {
		return new(time.Time)
	}
	return t
}
