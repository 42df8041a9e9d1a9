package admin_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/oidctest"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/services/internal/session"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

// family is a store in which the provider's group family has a folder per person in the bucket homes.
type family struct {
	groupsAdmin
	mirror *control.Mirror
	homes  string
}

func startFamily(t *testing.T) *family {
	s := start(t)
	s.boot()
	issuer := oidctest.Start(t).URL
	conn, mirror := s.join("admin", nil)
	service := s.startAdminOn(conn, mirror, ssoConfig(issuer, ""))
	s.url = "http://" + service.Addr().String()

	f := &family{groupsAdmin: groupsAdmin{s, service, issuer, s.url}, mirror: mirror}
	f.homes = f.post("CreateBucket", m{"globalAlias": "homes"})["id"].(string)
	f.grant("folder")
	return f
}

func (f *family) post(operation string, in m) m {
	f.t.Helper()
	return f.want(http.StatusOK, http.MethodPost, "/v2/"+operation, in).json
}

func (f *family) grant(extent string) {
	f.t.Helper()
	f.post("SetGroupAccess", m{"group": "family", "bucketId": f.homes, "access": extent})
}

func (f *family) id(subject string) string {
	return (&openid.Identity{Issuer: f.issuer, Subject: subject}).KeyID()
}

// member signs a member of the family in. The given claims replace the usual ones.
func (f *family) member(subject string, given claims) *visitor {
	f.t.Helper()
	all := claims{"sub": subject, "preferred_username": subject, "groups": "family"}
	maps.Copy(all, given)
	v := &visitor{t: f.t, issuer: f.issuer, first: f.address, second: f.address}
	v.expect(http.StatusSeeOther, "", v.callback(all, nil), "")
	return v
}

func (f *family) wantAccess(want bool, keyID, action, key string) {
	f.t.Helper()
	decision := f.post("CheckAccess", m{"accessKeyId": keyID, "action": action, "bucket": "homes", "object": key})
	if decision["allowed"] != want {
		f.t.Errorf("%s %s: got %q, want allowed = %t", action, key, decision["reason"], want)
	}
}

func (v *visitor) own(path, body string) (out map[string]string) {
	v.t.Helper()
	require.NoError(v.t, json.Unmarshal([]byte(v.expect(http.StatusOK, "", v.first+"/console/own/"+path, body)), &out))
	return out
}

// ownCredentials are a key and a share link of one person.
type ownCredentials struct {
	keyID string
	link  access.PersonRef
}

func (v *visitor) createCredentials(seconds int) ownCredentials {
	v.t.Helper()
	key := v.own("key", fmt.Sprintf(`{"name":"rclone","seconds":%d}`, seconds))
	link := v.own("link", fmt.Sprintf(`{"bucket":"homes","key":"ann/x","seconds":%d}`, seconds))
	query := require.Value(url.Parse(link["url"]))(v.t).Query()
	signed := require.Value(session.Read(query.Get("X-Amz-Security-Token")))(v.t)
	return ownCredentials{key["accessKeyId"], signed.Record}
}

// wantValid checks credentials as a gateway would after the given time.
func (f *family) wantValid(want bool, c ownCredentials, after time.Duration) {
	f.t.Helper()
	at := time.Now().Add(after)
	if _, err := access.Key(f.mirror.View(), c.keyID, at); (err == nil) != want {
		f.t.Errorf("the key: got %v, want valid = %t", err, want)
	}
	if err := c.link.Check(f.mirror.View(), at); (err == nil) != want {
		f.t.Errorf("the link: got %v, want valid = %t", err, want)
	}
}

func TestPeopleGrants(t *testing.T) {
	f := startFamily(t)
	key := f.member("ann", nil).createCredentials(3600).keyID
	f.enroll(http.StatusOK, "bob", "family")
	f.enroll(http.StatusForbidden, "eve", "Family", "oidc:family")
	for _, name := range []string{"*", "ann/x", "a?n"} {
		f.member(name, nil)
		f.wantAccess(false, f.id(name), "read", "ann/x/y")
	}

	for _, c := range []struct {
		extent                             string
		writesOwn, readsOther, writesOther bool
	}{{"write", true, true, true}, {"folder", true, false, false}, {"read", false, true, false}, {"none", false, false, false}} {
		f.grant(c.extent)
		for _, id := range []string{f.id("ann"), key} {
			f.wantAccess(c.writesOwn, id, "write", "ann/x")
			f.wantAccess(c.readsOther, id, "read", "anna/x")
			f.wantAccess(c.readsOther, id, "list", "")
			f.wantAccess(c.writesOther, id, "delete", "bob/x")
			f.wantAccess(c.writesOther, id, "s3:AbortMultipartUpload", "bob/x")
			f.wantAccess(false, id, "administer", "")
		}
	}
}

func TestPeopleOwnKeyFindsTheFolder(t *testing.T) {
	f := startFamily(t)
	v := f.member("ann", nil)
	key := v.own("key", `{"name":"phone","seconds":3600}`)
	v.expect(http.StatusNoContent, "", f.address+"/console/login", string(require.Value(json.Marshal(key))(t)))
	v.expect(http.StatusOK, `"folders":{"homes":["ann/"]}`, f.address+"/console/me", "")
}

func TestPeopleKeepTheirNames(t *testing.T) {
	f := startFamily(t)
	asCarl := claims{"preferred_username": "carl", "email": "Carl@example.org"}
	f.member("carl", claims{"email": "carl@example.org", "email_verified": false})
	f.member("bob", nil)
	f.post("DeleteKey?id="+f.id("carl"), nil)

	f.member("bob", asCarl).expect(http.StatusOK, `"contested":["Carl@example.org","carl"]`, f.address+"/console/me", "")
	f.wantAccess(false, f.id("bob"), "read", "carl/x")
	f.wantAccess(true, f.id("bob"), "read", "bob/x")
	if got := f.mirror.View().Key(f.id("bob")).Person().Claims; len(got) != 1 {
		t.Errorf("claims for policies: got %v, want only sub", got)
	}

	f.member("carl", nil)
	f.wantAccess(true, f.id("carl"), "read", "carl/x")
	f.post("ReassignName", m{"name": "carl", "personId": f.id("bob")})
	f.wantAccess(false, f.id("carl"), "read", "carl/x")
	f.member("carl", nil)
	f.member("bob", asCarl)
	f.wantAccess(false, f.id("carl"), "read", "carl/x")
	f.wantAccess(true, f.id("bob"), "read", "carl/x")

	f.post("ReassignName", m{"name": "bob", "release": true})
	f.member("newcomer", claims{"preferred_username": "bob"})
	f.wantAccess(false, f.id("bob"), "read", "bob/x")
	f.wantAccess(true, f.id("newcomer"), "read", "bob/x")
}

func TestPeopleRaceForOneName(t *testing.T) {
	f := startFamily(t)
	var wg sync.WaitGroup
	for i := range 4 {
		wg.Go(func() { f.member(strconv.Itoa(i), claims{"preferred_username": "ann"}) })
	}
	wg.Wait()

	var folders []string
	for _, k := range f.mirror.View().People() {
		folders = append(folders, k.Person().Folders...)
	}
	if len(folders) != 1 {
		t.Errorf("folders of all people: got %v, want one", folders)
	}
}

// storeOldPerson stores a person as release 1.2 did, without a record of the name.
func (s *site) storeOldPerson(id, name string) {
	person := &catalog.Person{Name: name, Claims: map[string][]string{"preferred_username": {name}}}
	_, _, err := s.store.CreateKey(s.ctx(), catalog.Key{ID: id, Account: &catalog.Account{Person: person}})
	require.NoError(s.t, err)
}

func TestPeopleOfRelease12KeepTheirNames(t *testing.T) {
	f := startFamily(t)
	f.storeOldPerson(f.id("carl"), "carl")
	f.member("bob", claims{"preferred_username": "carl"})
	f.wantAccess(false, f.id("bob"), "read", "carl/x")

	f.ssoAdmin(f.issuer, "")
	require.Eventually(t, "the record of the name", func() error {
		names := f.mirror.View().NamesOf(f.id("carl"))
		return require.That(slices.Equal(names, []string{"carl"}), "got %v", names)
	})
	records := require.Value(f.mirror.Portable())(t)
	if !slices.ContainsFunc(records, func(r control.Record) bool { return strings.HasPrefix(r.Key, "people.name.") }) {
		t.Error("a backup lacks the record of the name")
	}
}

func TestPeopleKeepUnrecordedFolders(t *testing.T) {
	f := startFamily(t)
	f.storeOldPerson(f.id("id-of-carl"), "carl")
	f.member("id-of-carl", claims{"preferred_username": "charles"})

	for _, name := range []string{"carl", "id-of-carl"} {
		f.member("bob", claims{"preferred_username": name})
		f.wantAccess(false, f.id("bob"), "read", name+"/x")
	}
}

func TestPeopleEndedAccessStaysEnded(t *testing.T) {
	f := startFamily(t)
	f.post("CreateKey", m{"name": "team"})
	inTeam := claims{"policy": "team"}
	update := "UpdateKey?id=" + f.id("ann")

	for _, c := range []struct {
		name   string
		claims claims
		end    func()
	}{
		{"disabled", nil, func() { f.post(update, m{"disabled": true}) }},
		{"disabled in a shared role", inTeam, func() { f.post(update, m{"disabled": true}) }},
		{"role lost", inTeam, func() { f.member("ann", nil) }},
		{"deleted", inTeam, func() {
			f.post("DeleteKey?id="+f.id("ann"), nil)
			f.member("ann", inTeam)
		}},
		{"refused", nil, func() {
			v := f.member("ann", nil)
			v.expect(http.StatusForbidden, "has no access", v.callback(claims{"sub": "ann", "groups": []string{}}, nil), "")
		}},
	} {
		t.Log(c.name)
		ann := f.member("ann", c.claims)
		made := ann.createCredentials(3600)
		f.wantValid(true, made, 0)
		c.end()
		f.wantValid(false, made, 0)

		f.post(update, m{"disabled": false})
		f.member("ann", c.claims).expect(http.StatusOK, `"keys":[],"links":[]`, f.address+"/console/own", "")
		f.wantValid(false, made, 0)
		ann.expect(http.StatusForbidden, "", f.address+"/console/me", "")
	}
}

func TestPeopleLifetimeAndRevocation(t *testing.T) {
	const day = 24 * 3600
	f := startFamily(t)
	ann := f.member("ann", nil)
	ann.expect(http.StatusBadRequest, "at most", f.address+"/console/own/key", `{"name":"rclone","seconds":43201}`)

	f.post("SetCredentialLifetime", m{"seconds": 7 * day})
	made := ann.createCredentials(7 * day)
	f.wantValid(true, made, 167*time.Hour)
	f.post("SetCredentialLifetime", m{"seconds": day})
	f.post("SetCredentialLifetime", m{"seconds": 7 * day})
	f.wantValid(false, made, 25*time.Hour)

	key := fmt.Sprintf(`{"id":%q}`, made.keyID)
	link := fmt.Sprintf(`{"id":%q}`, made.link.Link)
	bob := f.member("bob", nil)
	bob.expect(http.StatusNotFound, "", f.address+"/console/own/key/revoke", key)
	bob.expect(http.StatusBadRequest, "", f.address+"/console/own/link/sign", link)
	bob.own("link/revoke", link)
	f.member("ann", claims{"email": "new@example.org"})
	f.wantValid(true, made, 23*time.Hour)

	ann.own("key/revoke", key)
	ann.own("link/revoke", link)
	f.wantValid(false, made, 0)
}

func TestPeopleSignOut(t *testing.T) {
	const begin = `{"redirectUrl":"` + consoleOrigin + `/oauth_callback"}`
	const marker = "hangar-console-signed-out"
	f := startFamily(t)
	v := f.member("ann", nil)
	v.expect(http.StatusNoContent, "", f.address+"/console/logout", "{}")
	f.member("ann", nil).expect(http.StatusOK, "", f.address+"/console/me", "")
	v.expect(http.StatusForbidden, "", f.address+"/console/me", "")
	v.expect(http.StatusOK, "prompt=login", f.address+"/console/sso", begin)
	v.expect(http.StatusOK, "max_age=", f.address+"/console/sso", begin)

	// The provider ignores the prompt.
	signedOut := v.cookies[marker]
	callback := v.callback(claims{"sub": "ann", "groups": "family", "auth_time": time.Now().Add(-time.Hour).Unix()}, nil)
	v.cookies[marker] = signedOut
	v.expect(http.StatusForbidden, "Sign out at the provider", callback, "")

	// The server's clock was ahead at the sign-out.
	signedOut.Value = strconv.FormatInt(time.Now().AddDate(10, 0, 0).Unix(), 10)
	callback = v.callback(claims{"sub": "ann", "groups": "family", "auth_time": time.Now().Unix()}, nil)
	v.cookies[marker] = signedOut
	v.expect(http.StatusSeeOther, "", callback, "")

	v.expect(http.StatusForbidden, "use another account", v.callback(nil, nil), "")
	v.expect(http.StatusOK, "prompt=login", f.address+"/console/sso", begin)
}

func walkPeople(s *site, do doing) {
	const id = "oidc-0123456789abcdef"
	s.storeOldPerson(id, "ann")
	bucket := do(200, "CreateBucket", "", m{"globalAlias": "homes"}).json["id"]
	do(200, "SetGroupAccess", "", m{"group": "/family", "bucketId": bucket, "access": "folder"})
	do(400, "SetGroupAccess", "", m{"group": "/family", "bucketId": bucket, "access": "owner"})
	do(400, "SetGroupAccess", "", m{"group": "misspelled", "bucketId": bucket, "access": "none"})
	do(200, "ReassignName", "", m{"name": "ann", "personId": id})
	do(400, "ReassignName", "", m{"name": "ann"})
	do(200, "SetCredentialLifetime", "", m{"seconds": 86400})
	do(400, "SetCredentialLifetime", "", m{"seconds": -1})
	do(200, "ListPeople", "", nil)
	do(200, "GetPersonInfo", "?id="+id, nil)
	do(404, "GetPersonInfo", "?id=nobody", nil)
}
