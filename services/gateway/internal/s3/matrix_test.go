package s3_test

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/s3"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/services/internal/session"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
)

var update = flag.Bool("update", false, "write the table of docs/reference/security.md instead of comparing it")

// rights maps each required permission (access.Need) to its description in docs/reference/security.md.
var rights = map[access.Need]string{
	access.Known: "a valid key", access.Any: "any", access.See: "read or owner", access.Read: "read", access.Write: "write", access.Own: "owner", access.Lift: "owner",
}

const (
	securityPage = "../../../../docs/reference/security.md"
	endTable     = "<!-- end -->"
)

// TestOperationsAreDocumented checks that the permission tables in docs/reference/security.md match the code.
// TestAuthorizationMatrix relies on those tables.
func TestOperationsAreDocumented(t *testing.T) {
	var b strings.Builder
	b.WriteString("| operation | action | right |\n|---|---|---|\n")
	for _, o := range s3.Operations() {
		fmt.Fprintf(&b, "| %s | `%s` | %s |\n", o.Op, o.Action, rights[o.Need])
	}
	documented(t, "<!-- operations -->\n", b.String())
	b.Reset()
	b.WriteString("| operation | with | needs also |\n|---|---|---|\n")
	for _, a := range s3.Additions() {
		fmt.Fprintf(&b, "| %s | %s | `%s` |\n", strings.Join(a.Of, ", "), a.With, a.Action)
	}
	documented(t, "<!-- additions -->\n", b.String())
}

func documented(t *testing.T, tableOf, table string) {
	t.Helper()
	text, err := os.ReadFile(securityPage)
	if err != nil {
		t.Fatal(err)
	}

	before, rest, found := strings.Cut(string(text), tableOf)
	written, after, ended := strings.Cut(rest, endTable)
	if !found || !ended {
		t.Fatalf("%s has no table after %s", securityPage, tableOf)
	}

	switch {
	case written == table:
	case *update:
		if err := os.WriteFile(securityPage, []byte(before+tableOf+table+endTable+after), 0o644); err != nil { //nolint:gosec // documentation is for everybody
			t.Fatal(err)
		}
	default:
		t.Errorf("%s does not say what the operations are: run go test ./services/gateway/internal/s3 -run Documented -update", securityPage)
	}
}

// principal is a caller, with the permissions that the caller has without a bucket policy.
type principal struct {
	name  string
	has   catalog.Permission
	sends func(e *edge, method, target string, body []byte, header ...string) *answer
	// folder is set if the access key's policy allows reading and writing under the prefix "in/".
	folder bool
	// The field `known` is set for a valid access key, and `ended` is set for expired temporary
	// credentials.
	known, ended bool
}

func askers(t *testing.T, e *edge) []principal {
	doc, err := policy.ForKey([]byte(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:GetObject","s3:PutObject"],"Resource":"arn:aws:s3:::photos/in/*"}]}`))
	if err != nil {
		t.Fatal(err)
	}

	past := time.Now().Add(-time.Minute)
	writer := catalog.Key{ID: "GKWRITER0001", Secret: "w"}
	folder := catalog.Key{ID: "GKFOLDER0001", Secret: "f", Policy: doc}
	old := catalog.Key{ID: "GKEXPIRED001", Secret: "e", Expiration: &past}
	for _, k := range []catalog.Key{writer, folder, old} {
		e.dir.keys[k.ID] = &k
	}

	b := e.dir.buckets["photos"]
	b.Keys[writer.ID], b.Keys[old.ID] = catalog.Permission{Write: true}, catalog.AllPermissions
	signed := func(k catalog.Key) func(*edge, string, string, []byte, ...string) *answer {
		return func(e *edge, method, target string, body []byte, header ...string) *answer {
			return e.request(k, method, target, body, header...)
		}
	}

	temporary := func(end time.Duration) func(*edge, string, string, []byte, ...string) *answer {
		c, err := session.Issue(session.Grant{Parent: owner.ID, Expires: time.Now().Add(end)}, owner.Secret)
		if err != nil {
			t.Fatal(err)
		}
		return func(e *edge, method, target string, body []byte, header ...string) *answer {
			return e.request(catalog.Key{ID: c.KeyID, Secret: c.Secret}, method, target, body, append(header, "X-Amz-Security-Token", c.Token)...)
		}
	}

	return []principal{
		{name: "owner", has: catalog.AllPermissions, sends: signed(owner), known: true},
		{name: "reader", has: catalog.Permission{Read: true}, sends: signed(reader), known: true},
		{name: "writer", has: catalog.Permission{Write: true}, sends: signed(writer), known: true},
		{name: "key of a folder", folder: true, sends: signed(folder), known: true},
		{name: "other key", sends: signed(nobody), known: true},
		{name: "expired key", sends: signed(old), ended: true},
		{name: "temporary key", has: catalog.AllPermissions, sends: temporary(time.Hour), known: true},
		{name: "ended session", sends: temporary(-time.Minute), ended: true},
		{name: "anonymous", sends: func(e *edge, method, target string, body []byte, header ...string) *answer {
			return e.unsigned(method, target, string(body), header...)
		}},
	}
}

// may reports whether docs/reference/security.md allows the operation.
func (a *principal) may(o s3.Operation, state string) bool {
	p := a.has
	by := map[access.Need]bool{
		access.Known: a.known, access.Any: p.Read || p.Write || p.Owner, access.See: p.Read || p.Owner, access.Read: p.Read, access.Write: p.Write, access.Own: p.Owner, access.Lift: p.Owner,
	}[o.Need]
	switch {
	case a.ended:
		return false
	case o.Op == "CreateBucket": // a key with write permission is told that the bucket exists
		return a.known && (p.Owner || state == "allow" || p.Write && state != "deny")
	case o.Need == access.Known:
		return by // bucket policies do not apply to these operations
	case state == "deny":
		return false
	case state == "allow" && o.Need != access.Own:
		return true
	}
	return by || a.folder && (o.Action == "s3:GetObject" || o.Action == "s3:PutObject")
}

// TestAuthorizationMatrix tries every operation as every principal, with and without policies.
func TestAuthorizationMatrix(t *testing.T) {
	const all = `"Principal":"*","Action":"s3:*","Resource":["arn:aws:s3:::photos","arn:aws:s3:::photos/*"]`
	for state, effect := range map[string]string{"none": "", "allow": "Allow", "deny": "Deny", "block": "Allow"} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			e := start(t, setup{})
			e.wants("an object", e.request(owner, http.MethodPut, "/photos/in/k", []byte("v")), http.StatusOK)
			who := askers(t, e)
			for _, o := range s3.Operations() {
				// Each operation starts with a fresh copy of the bucket, because some operations change or
				// delete the bucket.
				fresh := *e.dir.buckets["photos"]
				fresh.Settings = setting.Settings{}
				if effect != "" {
					doc, err := policy.ForBucket([]byte(`{"Version":"2012-10-17","Statement":[{"Effect":"`+effect+`",`+all+`}]}`), "photos")
					if err != nil {
						t.Fatal(err)
					}
					fresh.Policy = doc
				}

				if state == "block" {
					fresh.PublicAccessBlock = &setting.PublicAccessBlock{RestrictPublicBuckets: true}
				}
				plain := fresh
				plain.Settings = setting.Settings{}

				for i := range who {
					e.dir.put("photos", plain)
					e.wants("the object again", e.request(owner, http.MethodPut, "/photos/in/k", []byte("v")), http.StatusOK)
					e.dir.put("photos", fresh)
					who[i].try(t, e, o, state)
				}
			}
		})
	}
}

func (a *principal) try(t *testing.T, e *edge, o s3.Operation, state string) {
	t.Helper()
	var body []byte
	var header []string
	if o.Copy {
		header = []string{"X-Amz-Copy-Source", "/photos/in/k"}
	}
	if o.Each {
		body = []byte("<Delete><Object><Key>in/none</Key></Object></Delete>")
	}

	got := a.sends(e, o.Method, o.Target, body, header...)
	denied := got.StatusCode == http.StatusForbidden || strings.Contains(got.body, "<Code>AccessDenied</Code>") ||
		strings.Contains(got.body, "<Code>ExpiredToken</Code>") || a.ended && got.StatusCode == http.StatusBadRequest && o.Method == http.MethodHead
	want := a.may(o, state)
	if o.Op == "CopyObject" { // a copy also needs read permission; a part copy fails earlier, on its upload id
		read := s3.Operation{Need: access.Read, Action: "s3:GetObject"}
		want = want && a.may(read, state)
	}
	if denied == want {
		t.Errorf("%s by %s, policy %s: %s %s, should be allowed: %t", o.Op, a.name, state, got.Status, got.body, want)
	}
}

// TestImpliedActionsAreAuthorized denies each additional policy action (see impliedActions) in turn. An
// operation must fail if it needs the denied action, and succeed otherwise.
func TestImpliedActionsAreAuthorized(t *testing.T) {
	const tags = `<CreateBucketConfiguration><Tags><Tag><Key>a</Key><Value>b</Value></Tag></Tags></CreateBucketConfiguration>`
	asks := map[string][]string{ // triggered by a header or by the body
		"s3:PutObjectTagging": {"X-Amz-Tagging", "a=b", "X-Amz-Tagging-Directive", "REPLACE"}, "s3:PutObjectAcl": {"X-Amz-Acl", "public-read"},
		"s3:PutObjectRetention": {"X-Amz-Object-Lock-Mode", "GOVERNANCE"}, "s3:PutObjectLegalHold": {"X-Amz-Object-Lock-Legal-Hold", "ON"},
		"s3:GetObject": {"If-Match", `"x"`}, "s3:PutBucketAcl": {"X-Amz-Acl", "public-read"}, "s3:PutBucketTagging": {tags},
		"s3:PutBucketObjectLockConfiguration": {"X-Amz-Bucket-Object-Lock-Enabled", "true"}, "s3:PutBucketVersioning": {"X-Amz-Bucket-Object-Lock-Enabled", "true"},
		"s3:PutBucketOwnershipControls": {"X-Amz-Object-Ownership", "ObjectWriter"},
		"s3:ReplicateObject":            replicaOf(1), "s3:ReplicateTags": replicaOf(1, "X-Amz-Tagging", "a=b"), "s3:ReplicateDelete": replicaOf(1),
	}

	e := start(t, setup{})
	for _, a := range s3.Additions() {
		doc, err := policy.ForKey([]byte(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"},{"Effect":"Deny","Action":"` + a.Action + `","Resource":"*"}]}`))
		if err != nil {
			t.Fatal(err)
		}

		k := catalog.Key{ID: "GK" + strings.ToUpper(a.Action[len("s3:"):]), Secret: "k", Policy: doc, AllowCreateBucket: true}
		e.dir.keys[k.ID] = &k
		for _, o := range s3.Operations() {
			if !slices.Contains(a.Of, o.Op) {
				continue
			}
			for _, with := range []bool{true, false} {
				e.wants("an object", e.request(owner, http.MethodPut, "/photos/in/k", []byte("v")), http.StatusOK)
				e.wants("its copy", e.request(owner, http.MethodPut, "/photos/in/other", []byte("v")), http.StatusOK)
				var header []string
				var body []byte
				if o.Copy {
					header = []string{"X-Amz-Copy-Source", "/photos/in/other"}
				}
				if ask := asks[a.Action]; with && len(ask) == 1 {
					body = []byte(ask[0])
				} else if with {
					header = append(header, ask...)
				}

				if got := e.request(k, o.Method, o.Target, body, header...); got.refused() != (with || a.With == "always") {
					t.Errorf("%s, %s denied, asked for it: %t: %s %s", o.Op, a.Action, with, got.Status, got.body)
				}
			}
		}
	}
}

// put replaces a bucket, even if the bucket has been deleted.
func (d *directory) put(name string, b catalog.Bucket) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if b.ID == (object.BucketID{}) {
		b.ID = object.NewBucketID()
	}
	d.buckets[name] = &b
}
