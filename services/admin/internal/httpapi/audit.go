package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/auditor"
	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/services/admin/internal/openapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/usage"
)

// auditOperations returns the operations for the audit log and for usage reports.
func auditOperations() []operation {
	since := openapi.Parameter{Name: "since", Summary: "A time in the format of RFC 3339."}
	until := openapi.Parameter{Name: "until", Summary: "A time in the format of RFC 3339; now if it is absent."}
	bucket := openapi.Parameter{Name: "bucket", Summary: "Only this bucket: a global name or an id."}
	return append(requestOperations(since, until, bucket),
		read("ListAuditEntries", tagCluster, "A page of the audit log, oldest first. An extension.", listAuditEntries,
			openapi.Parameter{Name: "log", Summary: "changes (to the cluster, the default) or requests (of clients)."}, since, until, bucket,
			openapi.Parameter{Name: "who", Summary: "Only this access key or admin token (id or name), or this address."},
			openapi.Parameter{Name: "operation", Summary: "Only operations with this name prefix."}, ofPrefix,
			openapi.Parameter{Name: "failed", Type: "boolean", Summary: "Only requests that failed; true only."}, afterKey),
		read("GetUsage", tagCluster, "Requests, traffic and stored bytes by access key, bucket and time; by default for the last 30 days. An extension.", getUsage,
			openapi.Parameter{Name: "by", Summary: "Fields to group by, comma separated: key, bucket, and hour or day. Without it there is one row."},
			since, until, bucket, openapi.Parameter{Name: "key", Summary: "Only this access key: an id or a name."}),
	)
}

// timeRange parses the query parameters `since` and `until`. An absent parameter yields the zero
// time.
func timeRange(c call) (since, until time.Time, err error) {
	for name, t := range map[string]*time.Time{"since": &since, "until": &until} {
		if text := c.Query(name); text != "" {
			if *t, err = time.Parse(time.RFC3339, text); err != nil {
				return since, until, invalid("the parameter " + name + " must be a time such as 2027-01-31T12:00:00Z")
			}
		}
	}
	return since, until, nil
}

func listAuditEntries(c call) (out adminv2.AuditEntries, err error) {
	log, ok := map[string]audit.Log{"": audit.Changes, "changes": audit.Changes, "requests": audit.Requests}[c.Query("log")]
	if !ok {
		return out, invalid("the parameter log must be changes or requests")
	}
	f := audit.Filter{Who: c.Query("who"), Bucket: c.Query("bucket"), Prefix: c.Query("prefix"), Operation: c.Query("operation"), Failed: c.Query("failed") == "true"}
	if f.Since, f.Until, err = timeRange(c); err != nil {
		return out, err
	}
	entries, next, err := c.s.ops.Reports.AuditEntries(c.ctx, log, f, c.Query("after"))
	return adminv2.AuditEntries{Entries: append([]audit.Entry{}, entries...), Next: next}, err
}

// usageQuery reads the parameters of GetUsage.
func usageQuery(c call) (q usage.Query, err error) {
	by := strings.FieldsFunc(c.Query("by"), func(r rune) bool { return r == ',' })
	now := c.s.ops.DataTime()
	hourly := slices.Contains(by, string(usage.Hour))
	daily := slices.Contains(by, string(usage.Day))
	if hourly && daily || slices.ContainsFunc(by, func(s string) bool { return !slices.Contains([]string{"key", "bucket", "hour", "day"}, s) }) {
		return q, invalid("usage can be grouped by key, bucket, and hour or day")
	}

	q = usage.Query{Step: usage.Day, Key: c.Query("key"), ByKey: slices.Contains(by, "key"), ByBucket: slices.Contains(by, "bucket"), ByTime: hourly || daily}
	if q.From, q.Until, err = timeRange(c); err != nil {
		return q, err
	}
	if q.Until.IsZero() || q.Until.After(now) {
		q.Until = now
	}
	if q.From.IsZero() {
		q.From = q.Until.AddDate(0, 0, -30)
	}
	if hourly || !daily && now.Sub(q.From) < usage.Hour.Kept() {
		q.Step = usage.Hour
	}

	if kept := now.Add(-q.Step.Kept()); q.From.Before(kept) {
		q.From = kept
	}
	if !q.From.Before(q.Until) {
		return q, invalid("no usage records for that period: hourly records are kept for 8 days, and daily records for 400")
	}
	return q, nil
}

func getUsage(c call) (out adminv2.Usage, err error) {
	q, err := usageQuery(c)
	if err != nil {
		return out, err
	}

	rows, err := c.s.ops.Reports.UsageReport(c.ctx, q, c.Query("bucket"))
	v := c.s.ops.View()
	step := q.Step.Length()
	out = adminv2.Usage{From: q.From.Truncate(step).UTC(), Until: q.Until.Add(step - 1).Truncate(step).UTC(), Rows: []adminv2.UsageRow{}}
	for _, r := range rows {
		row := adminv2.UsageRow{Start: r.Start, KeyID: r.Key, Requests: r.Requests, Writes: r.Writes, Failed: r.Failed, BytesIn: r.BytesIn, BytesOut: r.BytesOut}
		if k := cmp.Or(v.TokenKey(r.Key), v.Key(r.Key)); k != nil {
			row.KeyName = k.Name
		}
		if r.Bucket != (object.BucketID{}) {
			row.BucketID = adminv2.Bucket(r.Bucket)
			row.Bucket = cmp.Or(cmp.Or(v.GlobalAliases(r.Bucket)...), r.Name)
		}
		if q.Stores() {
			row.StoredBytes, row.Objects = &r.StoredBytes, &r.Objects
		}
		out.Rows = append(out.Rows, row)
	}
	return out, err
}

// beginEntry starts the audit entry of a request that may change something or reveal a secret. For
// any other request, the returned Request is nil.
func (s *Server) beginEntry(ctx context.Context, c *fiber.Ctx, o *operation, token *catalog.Token) (context.Context, *auditor.Request) {
	reveals := o.Name == catalog.ScopeKeySecrets && c.Query(withSecret.Name) == "true"
	if o.Open || !reveals && !o.audited {
		return ctx, nil
	}

	e := audit.Entry{Via: audit.ViaAdminAPI, Operation: o.Name, Actor: s.anonymousActor(c)}
	if bearer(c) == "" {
		e.Via = audit.ViaConsole
		s.namePerson(c, &e.Actor)
	}

	e.Name = catalog.ConfiguredTokenName
	if token != nil {
		e.Token, e.Name = token.ID, token.Name
	}

	ctx, r := s.auditor.Begin(ctx, e)
	r.Input(parametersOf(c, o.Parameters))
	return ctx, r
}

// anonymousActor describes the sender of a request by its address and user agent, without a token.
func (s *Server) anonymousActor(c *fiber.Ctx) audit.Actor {
	who := audit.Actor{Agent: c.Get(fiber.HeaderUserAgent)}
	if address := s.clientAddr(c); address.IsValid() {
		who.Address = address.String()
	}
	return who
}

// clientAddr returns the client's address, also behind trusted proxies.
func (s *Server) clientAddr(c *fiber.Ctx) netip.Addr {
	var forwardedFor []string
	for _, value := range c.Request().Header.PeekAll(fiber.HeaderXForwardedFor) {
		forwardedFor = append(forwardedFor, string(value))
	}
	peer, _ := netip.AddrFromSlice(c.Context().RemoteIP())
	return s.proxies.Client(peer, forwardedFor)
}

// auditRefusal records that a token was refused for an operation. The token argument is nil for an
// unknown token.
func (s *Server) auditRefusal(c *fiber.Ctx, operation string, token *catalog.Token) {
	e := audit.Entry{Via: audit.ViaAdminAPI, Operation: operation, Actor: s.anonymousActor(c), Status: accessDenied.status, Error: accessDenied.code}
	if token != nil {
		e.Token, e.Name = token.ID, token.Name
	}
	s.auditor.Attempt(e)
}

// auditSignIn records an attempt to sign in to the console. Only the ids of existing keys and
// tokens are recorded, because any other text may be a secret typed into the wrong field.
func (s *Server) auditSignIn(c *fiber.Ctx, kind console.Kind, id string, admitted bool) {
	e := audit.Entry{Via: audit.ViaConsole, Operation: "SignIn", Actor: s.anonymousActor(c), Input: map[string]console.Kind{"with": kind}, Status: http.StatusOK}
	v := s.ops.View()
	if t := v.Token(id); kind != console.ByKey && t != nil {
		e.Token, e.Name = t.ID, t.Name
	} else if k := v.Key(id); kind == console.ByKey && k != nil {
		e.Key, e.Name = k.ID, k.Name
	} else if admitted {
		e.Name = catalog.ConfiguredTokenName
	}
	if !admitted {
		e.Status, e.Error = accessDenied.status, accessDenied.code
	}
	s.auditor.Attempt(e)
}

func parametersOf(c *fiber.Ctx, all []openapi.Parameter) map[string]any {
	given := map[string]any{}
	for _, p := range all {
		if value := c.Query(p.Name); p.Type == "boolean" && value != "" {
			given[p.Name] = value == "true"
		} else if value != "" {
			given[p.Name] = value
		}
	}
	return given
}

// recordBody adds the body of a request to its audit entry. It uses the decoded body, so a secret
// under a misspelled field name is not recorded.
func (c call) recordBody(in any) {
	if c.entry != nil && c.op.auditsBody {
		given := parametersOf(c.Ctx, c.op.Parameters)
		given["body"] = in
		c.entry.Input(given)
		var about struct{ BucketID string }
		if text, err := json.Marshal(in); err == nil && json.Unmarshal(text, &about) == nil {
			if id, err := object.ParseBucketID(about.BucketID); err == nil {
				c.entry.About(id)
			}
		}
	}
}

// endEntry completes and stores the audit entry of a request whose result is err.
func endEntry(ctx context.Context, r *auditor.Request, err error) {
	if err == nil {
		r.End(ctx, http.StatusOK, "")
		return
	}
	e := classify(err)
	r.End(ctx, e.status, e.code)
}
