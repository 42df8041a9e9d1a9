package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/pflag"
)

// adminCommands are the commands that use MinIO's admin API.
var adminCommands = []mcCommand{
	{"admin info", 1, showJSON(adminCall{command: "info"}, "")},
	{"admin config set", 2, setConfig},
	{"admin service restart", 1, restartService},
	{"admin user add", 1, addUser},
	{"admin user info", 2, showUser},
	{"admin user ls|list", 1, listUsers},
	{"admin user rm|remove", 2, removeNamed("remove-user", "accessKey")},
	{"admin user enable", 2, setUserStatus("enabled")},
	{"admin user disable", 2, setUserStatus("disabled")},
	{"admin user svcacct add", 2, addServiceAccount},
	{"admin user svcacct info", 2, showJSON(adminCall{command: "info-service-account", decrypt: true}, "accessKey")},
	{"admin user svcacct ls|list", 2, showJSON(adminCall{command: "list-service-accounts", decrypt: true}, "user")},
	{"admin user svcacct rm|remove", 2, removeNamed("delete-service-account", "accessKey")},
	{"admin accesskey create", 1, addServiceAccount},
	{"admin accesskey info", 2, showJSON(adminCall{command: "info-service-account", decrypt: true}, "accessKey")},
	{"admin accesskey rm|remove", 2, removeNamed("delete-service-account", "accessKey")},
	{"admin group add", 3, addGroupMembers},
	{"admin group info", 2, showJSON(adminCall{command: "group"}, "group")},
	{"admin policy create|add", 3, createPolicy},
	{"admin policy info", 2, showJSON(adminCall{command: "info-canned-policy"}, "name")},
	{"admin policy ls|list", 1, listPolicies},
	{"admin policy rm|remove", 2, removeNamed("remove-canned-policy", "name")},
	{"admin policy attach", 2, associatePolicies("attach", "Attached")},
	{"admin policy detach", 2, associatePolicies("detach", "Detached")},
	{"admin policy set", 3, replacePolicies},
	{"quota set", 1, onTarget(setQuota)},
}

// adminFlags are the flags of adminCommands.
type adminFlags struct{ user, group, accessKey, secretKey, policyFile, name, description, size string }

func (a *adminFlags) define(f *pflag.FlagSet) {
	f.StringVarP(&a.user, "user", "u", "", "")
	f.StringVarP(&a.group, "group", "g", "", "")
	f.StringVar(&a.accessKey, "access-key", "", "")
	f.StringVar(&a.secretKey, "secret-key", "", "")
	f.StringVar(&a.policyFile, "policy", "", "")
	f.StringVar(&a.name, "name", "", "")
	f.StringVar(&a.description, "description", "", "")
	f.StringVar(&a.size, "size", "", "")
}

// change sends a call, and prints the message if it succeeds.
func (c *mcCall) change(call adminCall, format string, args ...any) error {
	if _, err := c.admin(call); err != nil {
		return err
	}
	return c.say(format, args...)
}

// fetch sends a call, and decodes its JSON response.
func (c *mcCall) fetch(call adminCall, into any) error {
	body, err := c.admin(call)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, into)
}

// showJSON returns a command that prints the JSON response to a GET. The parameter, unless empty, gets
// the second argument.
func showJSON(call adminCall, parameter string) func(*mcCall) error {
	return func(c *mcCall) error {
		call.method = http.MethodGet
		if parameter != "" {
			call.query = url.Values{parameter: {c.args[1]}}
		}
		body, err := c.admin(call)
		if err != nil {
			return err
		}
		return c.say("%s", body)
	}
}

func removeNamed(command, parameter string) func(*mcCall) error {
	return func(c *mcCall) error {
		return c.change(adminCall{method: http.MethodDelete, command: command, query: url.Values{parameter: {c.args[1]}}}, "Removed `%s` successfully.", c.args[1])
	}
}

func setConfig(c *mcCall) error {
	call := adminCall{method: http.MethodPut, command: "set-config-kv", body: []byte(strings.Join(c.args[1:], " ")), encrypt: true}
	return c.change(call, "The server has accepted the settings.")
}

func restartService(c *mcCall) error {
	call := adminCall{method: http.MethodPost, command: "service", query: url.Values{"action": {"restart"}}}
	return c.change(call, "The server's configuration is in effect.")
}

// addUser reads the name and the password from standard input, unless they are arguments.
func addUser(c *mcCall) error {
	lines := bufio.NewScanner(os.Stdin)
	for len(c.args) < 3 {
		if !lines.Scan() {
			return cmp.Or(lines.Err(), errors.New("admin user add needs a name and a password, as arguments or as lines of standard input"))
		}
		c.args = append(c.args, lines.Text())
	}

	return c.change(adminCall{
		method: http.MethodPut, command: "add-user", query: url.Values{"accessKey": {c.args[1]}},
		body: map[string]string{"secretKey": c.args[2], "status": "enabled"}, encrypt: true,
	}, "Added user `%s` successfully.", c.args[1])
}

type userInfo struct {
	Status, PolicyName string
	MemberOf           []string
}

func showUser(c *mcCall) error {
	var u userInfo
	if err := c.fetch(adminCall{method: http.MethodGet, command: "user-info", query: url.Values{"accessKey": {c.args[1]}}}, &u); err != nil {
		return err
	}
	return c.say("AccessKey: %s\nStatus: %s\nPolicyName: %s\nMemberOf: %v", c.args[1], u.Status, u.PolicyName, u.MemberOf)
}

func listUsers(c *mcCall) error {
	var users map[string]userInfo
	err := c.fetch(adminCall{method: http.MethodGet, command: "list-users", decrypt: true}, &users)
	for _, name := range slices.Sorted(maps.Keys(users)) {
		err = cmp.Or(err, c.say("%-10s %-21s %s", users[name].Status, name, users[name].PolicyName))
	}
	return err
}

func setUserStatus(status string) func(*mcCall) error {
	return func(c *mcCall) error {
		query := url.Values{"accessKey": {c.args[1]}, "status": {status}}
		return c.change(adminCall{method: http.MethodPut, command: "set-user-status", query: query}, "User `%s` is %s.", c.args[1], status)
	}
}

func addServiceAccount(c *mcCall) error {
	account := map[string]any{"accessKey": c.accessKey, "secretKey": c.secretKey, "name": c.name, "description": c.description}
	if len(c.args) > 1 {
		account["targetUser"] = c.args[1]
	}
	if c.policyFile != "" {
		text, err := os.ReadFile(c.policyFile)
		if err != nil {
			return err
		}
		var limit struct{ Statement []json.RawMessage }
		if json.Unmarshal(text, &limit) != nil || len(limit.Statement) == 0 { // the server would take it for no limit
			return errors.New(c.policyFile + " is not a policy with a list of statements")
		}
		account["policy"] = json.RawMessage(text)
	}

	var created struct{ Credentials alias }
	if err := c.fetch(adminCall{method: http.MethodPut, command: "add-service-account", body: account, encrypt: true, decrypt: true}, &created); err != nil {
		return err
	}
	return c.say("Access Key: %s\nSecret Key: %s\nExpiration: no-expiry", created.Credentials.AccessKey, created.Credentials.SecretKey)
}

func addGroupMembers(c *mcCall) error {
	call := adminCall{method: http.MethodPut, command: "update-group-members", body: map[string]any{"group": c.args[1], "members": c.args[2:]}}
	return c.change(call, "Added members `%s` to group `%s` successfully.", strings.Join(c.args[2:], ","), c.args[1])
}

func createPolicy(c *mcCall) error {
	text, err := os.ReadFile(c.args[2])
	if err != nil {
		return err
	}
	call := adminCall{method: http.MethodPut, command: "add-canned-policy", query: url.Values{"name": {c.args[1]}}, body: text}
	return c.change(call, "Created policy `%s` successfully.", c.args[1])
}

func listPolicies(c *mcCall) error {
	var policies map[string]json.RawMessage
	if err := c.fetch(adminCall{method: http.MethodGet, command: "list-canned-policies"}, &policies); err != nil {
		return err
	}
	return c.say("%s", strings.Join(slices.Sorted(maps.Keys(policies)), "\n"))
}

func associatePolicies(verb, done string) func(*mcCall) error {
	return func(c *mcCall) error {
		names := strings.Split(strings.Join(c.args[1:], ","), ",")
		body := map[string]any{"policies": names, "user": c.user, "group": c.group}
		return c.change(adminCall{method: http.MethodPost, command: "idp/builtin/policy/" + verb, body: body, encrypt: true}, "%s Policies: %v", done, names)
	}
}

// replacePolicies implements the syntax from before 2023: admin policy set ALIAS POLICIES user=NAME.
func replacePolicies(c *mcCall) error {
	kind, name, _ := strings.Cut(c.args[2], "=")
	if kind != "user" && kind != "group" {
		return errors.New("the last argument must be user=NAME or group=NAME")
	}
	query := url.Values{"policyName": {c.args[1]}, "userOrGroup": {name}, "isGroup": {strconv.FormatBool(kind == "group")}}
	return c.change(adminCall{method: http.MethodPut, command: "set-user-or-group-policy", query: query}, "Policy `%s` is set on %s `%s`", c.args[1], kind, name)
}

func setQuota(c *mcCall, t target) error {
	size, err := humanize.ParseBytes(c.size)
	if err != nil {
		return errors.New("--size must be a size such as 10GiB")
	}
	call := adminCall{method: http.MethodPut, command: "set-bucket-quota", query: url.Values{"bucket": {t.bucket}}, body: map[string]any{"size": size, "quotatype": "hard"}}
	return c.change(call, "Successfully set bucket quota of %s on `%s`", c.size, t.bucket)
}
