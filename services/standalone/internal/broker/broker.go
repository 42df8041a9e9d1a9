// Package broker says who may say what on NATS: one table of users, from which
// come the permissions that NATS servers enforce, the credentials, and the page
// that explains them.
package broker

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"text/template"

	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Accounts of NATS. Nothing passes between them but what ControlAccount lets the
// other see of the control state. See docs/adr/0021.
const (
	ServicesAccount = "HANGAR"
	// ControlAccount holds the stream of the control state. Only the user control
	// is in it.
	ControlAccount = "HANGAR_CONTROL"
)

// Rule allows subjects (patterns) for a reason.
type Rule struct {
	Subjects []string
	Why      string
}

// User is what the processes of one service may do.
type User struct {
	Name string
	// Account is where it is: ServicesAccount or ControlAccount.
	Account string
	// Service is the one whose processes have its password.
	Service string
	// Inbox is the prefix of the subjects that this user's answers arrive on. No
	// other user may listen there.
	Inbox string
	// Publish are the subjects that it may send to, answers included. There is no
	// right to answer whatever asks: who asks chooses the subject of the answer.
	Publish []Rule
	// Subscribe are the subjects that it may listen on.
	Subscribe []Rule
}

// Users is the table.
func Users() []User {
	users := []User{
		{Name: "gateway", Publish: []Rule{
			{rows(), "read and write rows"},
			{of("gateway.p", "changed"), "notify other gateways of writes"},
			{of("meta.n", "scan", "index", "counters"), "list, and count for quotas and events"},
			{append(of("meta.n", "control-copy"), "$SRV.STATS.hangar-meta"), "start from a metadata node's copy of the control state"},
			{slices.Concat(of("blocks.p", "put", "ref"), of("blocks.n", "put", "get", "ref")), "write, read and reference blocks"},
			{[]string{"hangar.blocks.all.release"}, "hint that blocks have lost their owner"},
			{[]string{"hangar.admin.any.create-bucket", "hangar.admin.any.delete-bucket", "hangar.admin.any.set-lifecycle", "hangar.admin.any.set-cors"}, "forward bucket changes of S3 clients"},
			{[]string{"hangar.admin.all.stopped"}, "report a clean shutdown"},
			{[]string{nodeapi.GatewaysSubject, nodeapi.GatewayReplies("_INBOX_gateway") + "*"}, "select the gateway that runs the daily sweep"},
			{answers("admin"), "answer admin processes"},
		}, Subscribe: []Rule{
			{of("gateway.p", "changed"), "receive notifications of writes"},
			{serves("gateway", "n"), "serve worker commands"},
		}},
		{Name: "meta", Publish: []Rule{
			{rows(), "repair and transfer rows"},
			{of("meta.n", "scan", "inventory", "digests", "states", "forget"), "compare with other replicas"},
			{of("meta.n", "counters"), "check the size of event queues"},
			{[]string{"hangar.blocks.all.release"}, "hint that blocks of expired objects have lost their owner"},
			{[]string{"$SRV.STATS.hangar-meta"}, "detect a newer control state"},
			{answers("gateway", "meta", "blocks", "admin"), "answer row requests"},
		}, Subscribe: []Rule{{serves("meta", "p", "n"), "serve rows, peers and operators"}}},
		{Name: "blocks", Publish: []Rule{
			{of("blocks.n", "get", "list", "digests", "confirm"), "fetch from and compare with other replicas"},
			{[]string{"hangar.blocks.all.release"}, "hint that blocks have lost their owner"},
			{rows(), "check that block owners exist"},
			{of("meta.n", "scan"), "list block owners to rebuild the index"},
			{[]string{"$SRV.STATS.hangar-blocks"}, "detect a newer control state"},
			{answers("gateway", "blocks", "admin"), "answer block requests"},
		}, Subscribe: []Rule{{serves("blocks", "p", "n", "all"), "serve blocks, peers and operators"}}},
		{Name: "admin", Publish: []Rule{
			{of("meta.n", "adopt", "transfer"), "drive layout changes"},
			{of("blocks.n", "adopt", "transfer"), "drive layout changes"},
			{of("admin.n", "change-status"), "read the progress of a layout change"},
			{of("admin.n", "history"), "read the last day's history"},
			{slices.Concat(of("meta.n", "statistics"), of("blocks.n", "statistics")), "read node statistics"},
			{of("gateway.n", "activity"), "read recent requests and the last use of keys"},
			{of("*.n", "workers", "variables", "set-variable", "repair", "snapshot"), "run operator commands"},
			{slices.Concat(of("meta.n", "control-copy"), of("blocks.n", "control-copy")), "recover a stale control state"},
			{of("blocks.n", "block-errors", "block-info", "retry-blocks", "purge-blocks", "lost-blocks"), "run operator commands"},
			{slices.Concat(rows(), of("meta.n", "scan", "counters")), "check whether buckets are empty, and count objects"},
			{slices.Concat(of("blocks.p", "put", "ref"), of("blocks.n", "put", "get", "ref")), "back blocks up and restore them"},
			{[]string{"hangar.blocks.all.release"}, "hint that a restore has replaced a version"},
			{[]string{"hangar.control.all.barrier"}, "wait until all processes have applied a change"},
			{[]string{"$SRV.STATS"}, "discover processes"},
			{of("nats.n", "invite", "guests", "lock-out"), "invite, list and remove machines"},
			{answers("gateway", "admin", "nats"), "answer gateways, other admin processes and NATS servers"},
		}, Subscribe: []Rule{{serves("admin", "n", "any", "all"), "serve gateways and other admin processes"}}},
	}
	for i := range users {
		users[i].service()
	}
	return append(users, User{
		Name: "control", Account: ControlAccount, Service: "admin", Inbox: "_INBOX_control", Publish: []Rule{
			{[]string{"$KV." + control.BucketName + ".>"}, "change the control state"},
			{stream("STREAM.CREATE", "STREAM.UPDATE", "STREAM.MSG.GET", "STREAM.PURGE"), "create, read and restore its stream"},
			{[]string{control.StreamInfoSubject}, "read its latest revision"},
		}, Subscribe: []Rule{{[]string{"_INBOX_control.>"}, "receive replies"}},
	})
}

// service adds what every process does.
func (u *User) service() {
	u.Account, u.Service, u.Inbox = ServicesAccount, u.Name, "_INBOX_"+u.Name
	u.Publish = append(u.Publish, Rule{[]string{control.InfoSubject, control.ReadSubject}, "follow the control state"})
	if u.Name == "meta" || u.Name == "blocks" {
		u.Publish = append(u.Publish, Rule{[]string{allowance.Subject}, "report background traffic between zones"})
		u.Subscribe = append(u.Subscribe, Rule{[]string{allowance.Subject}, "share the bandwidth limit of a zone"})
	}
	u.Subscribe = append(u.Subscribe,
		Rule{[]string{control.ChangedSubject}, "learn that the control state has changed"},
		Rule{[]string{u.Inbox + ".>"}, "receive replies"},
		Rule{[]string{"hangar.control.all.barrier"}, "acknowledge a change"},
		Rule{[]string{
			"hangar." + u.Name + ".n.status.*", "$SRV.*", "$SRV.*.hangar-" + u.Name, "$SRV.*.hangar-" + u.Name + ".*",
		}, "answer discovery and status requests"},
	)
}

// of are operations of a way to reach a service, at any partition or node.
func of(way string, ops ...string) (subjects []string) {
	for _, op := range ops {
		subjects = append(subjects, fmt.Sprintf("hangar.%s.%s.*", way, op))
	}
	return subjects
}

// rows are requests for rows, one by one or many at once: who may send the ones can do
// all that the others do, and the client of rows chooses between them.
func rows() []string { return of("meta.p", "row", "rows") }

// serves are the ways on which a service can be reached.
func serves(service string, ways ...string) (subjects []string) {
	for _, way := range ways {
		subjects = append(subjects, fmt.Sprintf("hangar.%s.%s.>", service, way))
	}
	return subjects
}

// answers are where processes of other services wait for answers.
func answers(users ...string) (subjects []string) {
	for _, u := range users {
		subjects = append(subjects, rpc.AnswersPrefix("_INBOX_"+u)+">")
	}
	return subjects
}

// stream are requests to JetStream about the stream of the control state.
func stream(verbs ...string) (subjects []string) {
	for _, v := range verbs {
		subjects = append(subjects, "$JS.API."+v+".KV_"+control.BucketName)
	}
	return subjects
}

func subjects(rules []Rule) (all []string) {
	for _, r := range rules {
		all = append(all, r.Subjects...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// marker begins the file that WriteConfig writes. Its number changes when
// processes of this version cannot work with what an earlier one wrote.
const marker = "# Users of Hangar, version 2."

var configuration = template.Must(template.New("").Funcs(template.FuncMap{"subjects": subjects}).Parse(
	`{{.Marker}} Who may say what. Include this file in the
# configuration of every NATS server. It holds hashes of passwords only.
accounts {
  {{.Control}} {
    jetstream: enabled
    users: [{{range .Users}}{{if eq .Account $.Control}}{{template "user" .}}{{end}}{{end}}
    ]
    exports: [
      { service: "{{.StreamInfo}}", accounts: [{{.Services}}] }
      { service: "{{.Read}}", response_type: "stream", accounts: [{{.Services}}] }
      { stream: "{{.Changed}}", accounts: [{{.Services}}] }
    ]
  }
  {{.Services}} {
    users: [{{range .Users}}{{if eq .Account $.Services}}{{template "user" .}}{{end}}{{end}}
    ]
    imports: [
      { service: { account: {{.Control}}, subject: "{{.StreamInfo}}" }, to: "{{.Info}}" }
      { service: { account: {{.Control}}, subject: "{{.Read}}" } }
      { stream: { account: {{.Control}}, subject: "{{.Changed}}" } }
    ]
  }
}
{{define "user"}}
      {
        user: "{{.Name}}"
        password: "{{.Hash}}"
        permissions: {
          publish: { allow: [
{{- range subjects .Publish}}
            "{{.}}"
{{- end}}
          ] }
          subscribe: { allow: [
{{- range subjects .Subscribe}}
            "{{.}}"
{{- end}}
          ] }
        }
      }
{{- end}}`))

// WriteConfig writes the table in the format of NATS servers' configuration.
// hashes are the bcrypt hashes of the users' passwords, by user.
func WriteConfig(w io.Writer, hashes map[string]string) error {
	type hashed struct {
		User
		Hash string
	}
	var users []hashed
	for _, u := range Users() {
		users = append(users, hashed{u, hashes[u.Name]})
	}
	return configuration.Execute(w, map[string]any{
		"Marker": marker, "Users": users, "Services": ServicesAccount, "Control": ControlAccount,
		"Info": control.InfoSubject, "StreamInfo": control.StreamInfoSubject, "Read": control.ReadSubject, "Changed": control.ChangedSubject,
	})
}

// Outdated reports whether a file was written by WriteConfig of an earlier
// version, with which processes of this one do not work.
func Outdated(config []byte) bool {
	return bytes.HasPrefix(config, []byte("# Who may say what: the users of Hangar"))
}
