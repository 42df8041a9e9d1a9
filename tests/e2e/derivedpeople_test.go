package e2e

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"

	"hangar.example/hangar.git/internal/test/oidctest"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// personKinds are the credentials of a person.
var personKinds = []string{kindLogin, kindTemporary, kindShareLink, kindOwnKey}

func deriveFromPerson(c *pairs, l *lineage) {
	name := fmt.Sprint("person-", c.next())
	l.claims = anyJSON{"sub": name, "preferred_username": name, "policy": "readonly"}
	cookie := l.addSession(kindLogin, c.signInAs(l.claims, http.StatusSeeOther))

	var me struct{ Account string }
	c.decode(sessionEntry(cookie, "/console/me")(c.side(0)), &me)
	l.id = url.QueryEscape(me.Account)

	post := func(path string, in anyJSON, out any) {
		c.decode(consoleRequest(c.side(1), cookie, http.MethodPost, "/console/"+path, c.encode(in)), out)
	}
	var temporary, own aws.Credentials
	post("credentials", anyJSON{}, &temporary)
	post("own/key", anyJSON{"name": "rclone", "seconds": 3600}, &own)
	var link struct{ URL string }
	post("own/link", anyJSON{"bucket": harness.Bucket, "key": "file", "seconds": 3600, "endpoint": "http://" + balancedS3}, &link)

	for _, as := range []aws.Credentials{temporary, c.assumeWithWebIdentity(l.claims)} {
		entries := signedEntries(as)
		l.entries[kindTemporary] = append(l.entries[kindTemporary], entries[0], entries[2]) // the policy has no K2V action
	}
	l.entries[kindOwnKey] = signedEntries(own)[:1]
	l.entries[kindShareLink] = []entryPoint{linkEntry(link.URL)}
}

func signInAgain(c *pairs, l *lineage) { c.signInAs(l.claims, http.StatusSeeOther) }

func signInWithoutAccess(c *pairs, l *lineage) {
	c.signInAs(anyJSON{"sub": l.claims["sub"], "policy": []string{}, "groups": []string{}}, http.StatusForbidden)
}

// signInAs begins a single sign-on at one admin process, ends it at the other, and returns the cookie.
func (c *pairs) signInAs(claims anyJSON, wantStatus int) string {
	const origin = "http://" + balancedConsole
	begin := consoleRequest(c.side(0), "", http.MethodPost, "/console/sso", `{"redirectUrl":"`+origin+`/oauth_callback"}`)
	begin.Header.Set("Origin", origin)
	header, body := c.side(0).must(begin)
	var started struct{ Location string }
	require.NoError(c.t, json.Unmarshal([]byte(body), &started))

	query := oidctest.Callback(c.t, started.Location, claims)
	resp := require.Value(http.DefaultTransport.RoundTrip(consoleRequest(c.side(1), cookieIn(header), http.MethodGet, "/oauth_callback?"+query.Encode(), "")))(c.t)
	defer resp.Body.Close()
	if resp.StatusCode != wantStatus {
		c.t.Fatalf("sign-in with %v: got %s, want %d", claims, resp.Status, wantStatus)
	}

	var cookies []string
	for _, cookie := range resp.Cookies() {
		cookies = append(cookies, cookie.Name+"="+cookie.Value)
	}
	return strings.Join(cookies, "; ")
}

func (c *pairs) assumeWithWebIdentity(claims anyJSON) aws.Credentials {
	s := c.side(0)
	form := url.Values{"Action": {"AssumeRoleWithWebIdentity"}, "Version": {"2011-06-15"}, "WebIdentityToken": {c.provider.IDToken(c.t, claims)}}
	_, body := s.must(s.request(http.MethodPost, s.S3+"/", form.Encode(), "Content-Type", "application/x-www-form-urlencoded"))

	var out struct {
		ID     string `xml:"AssumeRoleWithWebIdentityResult>Credentials>AccessKeyId"`
		Secret string `xml:"AssumeRoleWithWebIdentityResult>Credentials>SecretAccessKey"`
		Token  string `xml:"AssumeRoleWithWebIdentityResult>Credentials>SessionToken"`
	}
	require.NoError(c.t, xml.Unmarshal([]byte(body), &out))
	return aws.Credentials{AccessKeyID: out.ID, SecretAccessKey: out.Secret, SessionToken: out.Token}
}
