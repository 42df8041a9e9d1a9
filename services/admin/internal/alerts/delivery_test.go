package alerts

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"hangar.example/hangar.git/internal/test/require"
)

func TestLongAlertFitsChatServices(t *testing.T) {
	bodies := make(chan map[string]json.RawMessage, 1)
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var body map[string]json.RawMessage
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
			t.Errorf("got %v, want a JSON object", err)
		}
		bodies <- body
	}))
	defer chat.Close()

	s := require.Value(New(Config{URL: chat.URL, Delay: time.Minute}))(t)
	require.NoError(t, s.destinations[0].send(t.Context(), payload{Title: "Problem", Text: strings.Repeat("disk é is full\n", 1000)}))

	body := <-bodies
	for field, limit := range map[string]int{"text": 4096, "message": 4096, "body": 4096, "content": 2000} {
		var text string
		require.NoError(t, json.Unmarshal(body[field], &text))
		if utf8.RuneCountInString(text) > limit || !strings.Contains(text, "disk é") || !strings.HasSuffix(text, "hangar status") {
			t.Errorf("%s is %q, want the problem and a next step within %d characters", field, text, limit)
		}
	}
	if got := string(body["allowed_mentions"]); got != `{"parse":[]}` {
		t.Errorf("allowed_mentions is %s, want it to allow none", got)
	}
}

func TestResponsesOfMonitors(t *testing.T) {
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{200, "OK", ""},
		{200, `{"ok":true}`, ""},
		{200, "OK (not found)", "no check with this URL"},
		{200, "OK (rate limited)", ""},
		{200, `{"ok":false}`, "refused the heartbeat"},
		{404, `{"ok":false,"msg":"Monitor not found or not active."}`, "not active"},
		{404, "Cannot GET /api/push/secret", "404"},
	} {
		monitor := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			io.WriteString(w, c.body)
		}))
		s := require.Value(New(Config{Heartbeat: monitor.URL + "/api/push/secret"}))(t)
		got := require.Value(s.Test(t.Context()))(t)[0].Error
		monitor.Close()

		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) || strings.Contains(got, "secret") {
			t.Errorf("%d %s: got the error %q, want %q without the token", c.status, c.body, got, c.want)
		}
	}
}

func TestEachRecipientHasItsOwnState(t *testing.T) {
	s := require.Value(New(Config{URL: "smtp://u@127.0.0.1?to=a@b.test, c@b.test , d@b.test p, q@r", Delay: time.Minute}))(t)
	states := map[string]bool{}
	for _, d := range s.destinations {
		states[d.stateID] = true
	}
	if len(states) != 3 || len(s.IDs()) != 1 || !states[s.IDs()[0]] {
		t.Errorf("got the states %v and the leases %v, want three states and the lease of the first", states, s.IDs())
	}
}

func TestOnlyTheDocumentedAnswerConfirmsADelivery(t *testing.T) {
	const mattermost = "/hooks/abcdefghijklmnopqrstuvwxyz"
	for _, c := range []struct {
		scheme, path string
		status       int
		body, want   string
	}{
		{"ntfy+", "/topic", 200, `{"id":"a1","event":"message"}`, "delivered"},
		{"ntfy+", "/topic", 200, "", "failed"},
		{"", "/message?token=t", 200, `{"id":25,"appid":5}`, "delivered"},
		{"", "/message?token=t", 200, "{}", "failed"},
		{"", "/notify/key", 200, "", "delivered"},
		{"", "/notify/key", 204, "", "failed"},
		{"", "/notify/key", 200, "<!DOCTYPE html>", "failed"},
		{"", "/api/webhooks/1/token", 200, `{"id":"1"}`, "delivered"},
		{"", "/services/T1/B1/token", 200, "ok", "delivered"},
		{"", mattermost, 200, "ok", "delivered"},
		{"", mattermost, 202, "", "failed"},
		{"", "/hook", 204, "", "accepted"},
		{"", "/hook", 200, "<html>Sign in", "failed"},
	} {
		receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var body struct{ Priority int }
			if err := json.NewDecoder(r.Body).Decode(&body); err != nil && c.scheme == "" {
				t.Errorf("%s: %v", c.path, err)
			}
			if (body.Priority >= 4) != (r.URL.Path == "/message") || r.URL.Query().Has("wait") != strings.Contains(c.path, "webhooks") {
				t.Errorf("%s has priority %d: want a priority only for Gotify, and wait only for Discord", r.URL, body.Priority)
			}
			w.WriteHeader(c.status)
			io.WriteString(w, c.body)
		}))
		s := require.Value(New(Config{URL: c.scheme + receiver.URL + c.path, Delay: time.Minute}))(t)
		result := require.Value(s.Test(t.Context()))(t)[0]
		receiver.Close()

		if result.Confirmed != (c.want == "delivered") || (result.Error != "") != (c.want == "failed") {
			t.Errorf("%s answers %d %s: got %+v, want %s", c.path, c.status, c.body, result, c.want)
		}
	}
}
