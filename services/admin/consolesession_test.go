package admin_test

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/services/admin/internal/console"
)

func TestStoredTokenHashDoesNotSignSessions(t *testing.T) {
	s := start(t)
	s.boot()
	token := s.want(http.StatusOK, http.MethodPost, "/v2/CreateAdminToken", map[string]any{"name": "operator", "scope": []string{"*"}}).json["secretToken"].(string)
	send := func(method, path, body, cookie string) *http.Response {
		r, err := http.NewRequestWithContext(t.Context(), method, s.url+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header = http.Header{"X-Hangar-Console": {"1"}, "Cookie": {cookie}}
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		return resp
	}

	cookie := send(http.MethodPost, "/console/login", `{"token":"`+token+`"}`, "").Cookies()[0]
	id, random, _ := strings.Cut(token, ".")
	hash := sha256.Sum256([]byte(random))
	fromHash := console.Session{Kind: console.ByToken, ID: id, Expires: time.Now().Add(time.Hour)}.Encode(hex.EncodeToString(hash[:]))
	for value, want := range map[string]int{cookie.Value: http.StatusOK, fromHash: http.StatusForbidden} {
		if resp := send(http.MethodGet, "/v2/ListKeys", "", cookie.Name+"="+value); resp.StatusCode != want {
			t.Errorf("got %s, want %d", resp.Status, want)
		}
	}
}
