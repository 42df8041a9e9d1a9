package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// The kinds of credentials.
const (
	kindKey          = "key"
	kindPresigned    = "presigned URL"
	kindTemporary    = "temporary credentials"
	kindAccount      = "service account"
	kindAccountLogin = "session of a service account"
	kindToken        = "token"
	kindLogin        = "session of a sign-in"
	kindLinkLogin    = "session of a sign-in link"
	kindUnusedLink   = "unused sign-in link"
	kindUsedLink     = "used sign-in link"
	kindShareLink    = "share link"
	kindOwnKey       = "own key of a person"
)

var (
	sessionKinds = []string{kindLogin, kindLinkLogin, kindAccountLogin}
	// derivedKinds have no record of their own, and are not signed with a key itself.
	derivedKinds = append([]string{kindTemporary, kindUnusedLink, kindShareLink}, sessionKinds...)
	allKinds     = append([]string{kindKey, kindPresigned, kindAccount, kindToken, kindOwnKey}, derivedKinds...)
)

// lineage is a key, token or person, and all credentials that derive from it.
type lineage struct {
	name, id string
	// entries has the entry points of each kind of credential.
	entries map[string][]entryPoint
	cookies []string
	// claims are those of a person.
	claims anyJSON
	// ended are the kinds that must be refused.
	ended []string
}

// change is an Admin API call on a lineage. The path ends with the parameter for its id.
func change(path string, in anyJSON) func(*pairs, *lineage) {
	return func(c *pairs, l *lineage) { c.call(path+l.id, in, nil) }
}

func signOut(c *pairs, l *lineage) {
	for _, cookie := range l.cookies {
		s := c.side(0)
		s.must(consoleRequest(s, cookie, http.MethodPost, "/console/logout", "{}"))
	}
}

var (
	disableKey  = change("UpdateKey?id=", anyJSON{"disabled": true})
	enableKey   = change("UpdateKey?id=", anyJSON{"disabled": false})
	longAgo     = anyJSON{"expiration": time.Unix(1, 0)}
	neverExpire = anyJSON{"neverExpires": true}
)

type lineageSteps = []func(*pairs, *lineage)

var lineages = []struct {
	name   string
	derive func(*pairs, *lineage)
	steps  lineageSteps
	ends   []string
}{
	{"key", deriveFromKey, nil, nil},
	{"key, signed out", deriveFromKey, lineageSteps{signOut}, sessionKinds},
	{"key, disabled", deriveFromKey, lineageSteps{disableKey}, allKinds},
	{"key, enabled again", deriveFromKey, lineageSteps{disableKey, enableKey}, derivedKinds},
	{"key, expired", deriveFromKey, lineageSteps{change("UpdateKey?id=", longAgo)}, allKinds},
	{"key, extended after its expiry", deriveFromKey, lineageSteps{change("UpdateKey?id=", longAgo), change("UpdateKey?id=", neverExpire)}, derivedKinds},
	{"key, rotated", deriveFromKey, lineageSteps{change("RenewKey?id=", anyJSON{"keepSeconds": 0})}, append([]string{kindKey, kindPresigned}, derivedKinds...)},
	{"key, enabled again during a rotation", deriveFromKey, lineageSteps{change("RenewKey?id=", anyJSON{}), disableKey, enableKey}, derivedKinds},
	{"key, deleted", deriveFromKey, lineageSteps{change("DeleteKey?id=", nil)}, allKinds},
	{"token", deriveFromToken, nil, nil},
	{"token, signed out", deriveFromToken, lineageSteps{signOut}, sessionKinds},
	{"token, expired", deriveFromToken, lineageSteps{change("UpdateAdminToken?id=", longAgo)}, allKinds},
	{"token, extended after its expiry", deriveFromToken, lineageSteps{change("UpdateAdminToken?id=", longAgo), change("UpdateAdminToken?id=", neverExpire)}, derivedKinds},
	{"token, deleted", deriveFromToken, lineageSteps{change("DeleteAdminToken?id=", nil)}, allKinds},
	{"person", deriveFromPerson, lineageSteps{signInAgain}, nil},
	{"person, signed out", deriveFromPerson, lineageSteps{signOut}, sessionKinds},
	{"person, disabled", deriveFromPerson, lineageSteps{disableKey}, personKinds},
	{"person, enabled again", deriveFromPerson, lineageSteps{disableKey, enableKey, signInAgain}, personKinds},
	{"person, admitted again after a refusal", deriveFromPerson, lineageSteps{signInWithoutAccess, signInAgain}, personKinds},
	{"person, admitted again after a deletion", deriveFromPerson, lineageSteps{change("DeleteKey?id=", nil), signInAgain}, personKinds},
	{"configured token, signed out", deriveFromConfigured, lineageSteps{signOut}, sessionKinds},
	{"configured token", deriveFromConfigured, nil, nil},
}

// TestDerivedCredentialsEndWithTheirParent revokes each kind of parent in each way. It tries every derived
// credential at every entry point of two gateways and two admin processes, and again after each
// event that could revive one.
func TestDerivedCredentialsEndWithTheirParent(t *testing.T) {
	t.Parallel()
	c := startPairs(t)

	var all []*lineage
	for _, row := range lineages {
		l := newLineage(row.name)
		row.derive(c, l)
		c.check("at first", l)
		for _, step := range row.steps {
			step(c, l)
		}
		l.ended = append(l.ended, row.ends...)
		c.check("after the change", l)
		all = append(all, l)
	}

	c.restart()
	c.check("after a restart", all...)

	c.token = "the-replacement-of-the-admin-token"
	c.restart()
	for _, l := range all {
		if strings.HasPrefix(l.name, "configured token") {
			l.ended = append(l.ended, allKinds...)
		}
		if strings.HasPrefix(l.name, "token") || l.claims != nil { // the configured token is part of their signature
			l.ended = append(l.ended, kindLogin, kindLinkLogin, kindUnusedLink)
		}
	}
	c.check("after the admin token was replaced", all...)

	// Each copy has parents that are revoked later.
	var backup struct{ Records json.RawMessage } // a float64 would round the generations
	restored := c.revokeAfter(func() { c.call("ExportControlRecords", nil, &backup) })
	c.call("ImportControlRecords", anyJSON{"records": backup.Records, "revive": true}, nil)
	c.allow(restored[0].id)
	all = append(all, restored...)
	for _, l := range all {
		l.ended = append(l.ended, derivedKinds...)
	}
	c.check("after a restore", all...)

	var export string
	restored = c.revokeAfter(func() { export = c.saveControlState() })
	harness.Command(t, nil, harness.Bin(t, "hangar"), "control", "restore", "--nats", c.cluster.NATS, export, "--force", "--yes")
	c.restart()
	for _, l := range restored {
		l.ended = append(l.ended, derivedKinds...)
	}
	c.check("after a restore of the control state", slices.Concat(all, restored)...)
}

// revokeAfter creates a key, a token and a person, calls save, and then deletes them.
func (c *pairs) revokeAfter(save func()) []*lineage {
	key, token, person := newLineage("restored key"), newLineage("restored token"), newLineage("restored person")
	deriveFromKey(c, key)
	deriveFromToken(c, token)
	deriveFromPerson(c, person)

	save()
	c.call("DeleteKey?id="+key.id, nil, nil)
	c.call("DeleteAdminToken?id="+token.id, nil, nil)
	c.call("DeleteKey?id="+person.id, nil, nil)
	return []*lineage{key, token, person}
}

func newLineage(name string) *lineage {
	return &lineage{name: name, entries: map[string][]entryPoint{}, ended: []string{kindUsedLink}}
}

func (c *pairs) check(when string, all ...*lineage) {
	for _, l := range all {
		for _, kind := range slices.Sorted(maps.Keys(l.entries)) {
			want := !slices.Contains(l.ended, kind)
			for _, entry := range l.entries[kind] {
				for side := range 2 {
					s := c.side(side)
					r := entry(s)
					if got := admits(s, r); got != want {
						c.t.Errorf("%s, %s: %s at %s %s: got access %t, want %t", l.name, when, kind, r.Method, r.URL, got, want)
					}
				}
			}
		}
	}
}

func deriveFromKey(c *pairs, l *lineage) {
	key, account := c.newUser()
	l.id = key.AccessKeyID

	s := c.side(0)
	temporary := s.assumeRole(key)
	l.entries[kindKey] = signedEntries(key)
	l.entries[kindAccount] = signedEntries(account)[:2] // it cannot use STS
	l.entries[kindTemporary] = append(signedEntries(temporary), signedEntries(s.assumeRole(temporary))...)

	signIn := func(kind string, as aws.Credentials) string {
		return l.addSession(kind, c.signIn(anyJSON{"accessKeyId": as.AccessKeyID, "secretAccessKey": as.SecretAccessKey}))
	}
	signIn(kindAccountLogin, account)
	l.entries[kindPresigned] = c.share(signIn(kindLogin, key))
}

func deriveFromToken(c *pairs, l *lineage) {
	var token struct{ ID, SecretToken string }
	c.call("CreateAdminToken", anyJSON{"name": fmt.Sprint("token-", c.next())}, &token)
	l.id = token.ID
	l.addToken(c, token.SecretToken)
}

func deriveFromConfigured(c *pairs, l *lineage) { l.addToken(c, c.token) }

func (l *lineage) addSession(kind, cookie string) string {
	l.cookies = append(l.cookies, cookie)
	l.entries[kind] = []entryPoint{sessionEntry(cookie, "/console/me"), sessionEntry(cookie, "/console/s3?bucket="+harness.Bucket+"&key=file")}
	return cookie
}

func (l *lineage) addToken(c *pairs, token string) {
	l.entries[kindToken] = []entryPoint{func(s minioServer) *http.Request { return bearerRequest(s, token, http.MethodGet, "ListBuckets", "") }}

	used := c.signInLink(token)
	byLink := l.addSession(kindLinkLogin, enterConsole(c.side(1), used))
	byLogin := l.addSession(kindLogin, c.signIn(anyJSON{"token": token}))
	l.entries[kindLinkLogin] = append(l.entries[kindLinkLogin], sessionEntry(byLink, "/v2/ListBuckets"))
	l.entries[kindLogin] = append(l.entries[kindLogin], sessionEntry(byLogin, "/v2/ListBuckets"))
	l.entries[kindShareLink] = c.share(byLogin)
	l.entries[kindUsedLink] = []entryPoint{func(s minioServer) *http.Request { return sessionEntry(enterConsole(s, used), "/console/me")(s) }}

	const checks = 6 * 2 // each check on each side uses a link up
	var unused []string
	for range checks {
		unused = append(unused, c.signInLink(token))
	}
	l.entries[kindUnusedLink] = []entryPoint{func(s minioServer) *http.Request {
		cookie := enterConsole(s, unused[0])
		unused = unused[1:]
		return sessionEntry(cookie, "/console/me")(s)
	}}
}

func TestServerRefusesItsRotatedAdminToken(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	s.Hangar("admin-token", "rotate", "--yes", "--data", s.Dir)
	s.Stop()

	p := s.Launch(nil, "server") // HANGAR_ADMIN_TOKEN still has the old token
	code := require.Value(p.Wait(time.Minute))(t)
	if code == 0 || !strings.Contains(p.Output(), "hangar admin-token rotate has replaced") {
		t.Errorf("got exit code %d and %q, want a refusal of the replaced token", code, p.Output())
	}
}
