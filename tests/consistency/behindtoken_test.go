package consistency

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/natsproxy"
)

// A share link ends with the admin token that made it, also on a gateway that has missed the deletion.
func TestRevokedTokenOnAGatewayThatIsBehind(t *testing.T) {
	t.Parallel()
	r := newBehind(t, bin(t), nil)
	var token struct{ ID, SecretToken string }
	r.admin("CreateAdminToken", map[string]any{"name": "files"}, &token)

	browser := &http.Client{Jar: require.Value(cookiejar.New(nil))(t)}
	post := func(path, body string) []byte {
		req := require.Value(http.NewRequestWithContext(r.ctx, http.MethodPost, r.c.Admin+"/console/"+path, strings.NewReader(body)))(t)
		req.Header.Set("X-Hangar-Console", "1")
		resp := require.Value(browser.Do(req))(t)
		defer resp.Body.Close()
		return require.Value(io.ReadAll(resp.Body))(t)
	}
	post("login", fmt.Sprintf(`{"token":%q}`, token.SecretToken))
	var links []string
	signed := post("sign", fmt.Sprintf(`[{"method":"GET","bucket":%q,"key":"before","seconds":3600,"endpoint":%q}]`, harness.Bucket, r.s3))
	require.NoError(t, json.Unmarshal(signed, &links))

	download := func(timeout time.Duration) (status int, err error) {
		resp, err := (&http.Client{Timeout: timeout}).Get(links[0])
		if err != nil {
			return 0, err
		}
		return resp.StatusCode, resp.Body.Close()
	}
	if status, err := download(time.Minute); status != http.StatusOK {
		t.Fatalf("before the deletion: got %d, %v, want 200", status, err)
	}

	r.proxy.Hold(natsproxy.Changed, natsproxy.Read, natsproxy.Presence)
	if !r.admin("DeleteAdminToken?id="+token.ID, nil, nil) {
		t.Fatal("the deletion of the token is not applied")
	}
	if status, _ := download(time.Second); status == http.StatusOK { // the gateway waits for the change instead
		t.Error("the link works on the gateway that is behind")
	}

	require.NoError(t, r.proxy.Release())
	require.Eventually(t, "the gateway has caught up, and denies the link", func() error {
		status, err := download(time.Minute)
		if status == http.StatusOK {
			t.Error("the link works while the gateway catches up")
		}
		return require.That(status == http.StatusForbidden, "got %d, %v", status, err)
	})
}
