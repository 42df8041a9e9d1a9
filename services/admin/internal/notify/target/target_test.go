package target

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/setting"
)

func TestParse(t *testing.T) {
	all, err := Parse("orders=https://example.org/hook s3cr3t; logs = http://127.0.0.1:1/\n\nbus=nats://u:p@example.org:4222/photos.changed?jetstream=on")
	if err != nil {
		t.Fatal(err)
	}

	var names []string
	for t := range maps.Keys(all) {
		names = append(names, t.String())
	}

	slices.Sort(names)
	if want := []string{"nats:bus", "webhook:logs", "webhook:orders"}; !slices.Equal(names, want) {
		t.Errorf("targets %v, want %v", names, want)
	}
	if b := all[setting.Target{Kind: setting.NATSTarget, Name: "bus"}].(*natsTarget); b.server != "nats://u:p@example.org:4222" || b.subject != "photos.changed" || !b.requireAck {
		t.Errorf("got %+v, want the configured server and subject, with acknowledgements", b)
	}

	for _, wrong := range []string{
		"https://example.org/secret", "a", "a=", "a=example.org/secret", "a=ftp://example.org/secret", "a=nats://example.org", "a b=http://secret",
		"a=http://secret;a=http://secret", strings.Repeat("a", 65) + "=http://secret", "a=nats://secret/photos.*",
		"a=kafka://u:secret@h", "a=kafka://h/a/b", "a=kafka://u:secret@h/t?sasl=secret", "a=kafka://h/t?ca=secret", "a=kafkas://h/t?cert=/none&key=/none",
		"a=amqp://u:secret@h/", "a=mqtt://u:secret@h/a/+", "a=mqtt://h/a?qos=0", "a=redis://:secret@h", "a=redis://h/k?format=secret", "a=rediss://h/k?ca=/none",
		"a=http://h/#batch=0", "a=http://h/#sing=secret", "a=http://h/#sign=whsec_secret!", "a=http://h/#sign=secret%",
	} {
		if all, err := Parse(wrong); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v, %v", wrong, all, err)
		}
	}
}

// TestWebhooks checks that only a 2xx status counts as success, and that redirects are not
// followed.
func TestWebhooks(t *testing.T) {
	var redirected atomic.Bool
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/good":
			w.WriteHeader(http.StatusNoContent)
		case "/away":
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
		case "/elsewhere":
			redirected.Store(true)
		default:
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	defer s.Close()

	for path, good := range map[string]bool{"/good": true, "/away": false, "/bad": false} {
		target := parseTarget(t, s.URL+path)
		if err := target.Send(t.Context(), Message{Body: []byte("{}")}); (err == nil) != good {
			t.Errorf("%s: %v", path, err)
		}
		target.Close()
	}

	if redirected.Load() {
		t.Error("a redirect was followed")
	}
	if err := parseTarget(t, "http://127.0.0.1:1/?token=hidden").Send(t.Context(), Message{}); err == nil || strings.Contains(err.Error(), "hidden") {
		t.Errorf("a target that is down: %v", err)
	}
}

// parseTarget returns the target for an address, as an operator would configure it.
func parseTarget(t *testing.T, address string) Target {
	t.Helper()
	_, made, err := open(address, schemes, "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(made.Close)
	return made
}

// TestSignedWebhooks checks that options are not sent in the request, and that the signature
// matches the result of the Python library standardwebhooks 1.0.0.
func TestSignedWebhooks(t *testing.T) {
	got := make(chan *http.Request, 1)
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		got <- r
	}))
	defer s.Close()

	w := parseTarget(t, s.URL+"/hook?a=b#batch=7&sign=whsec_+++/c2VjcmV0 token").(*webhook)
	if err := w.Send(t.Context(), Message{Body: []byte("{}")}); err != nil {
		t.Fatal(err)
	}
	if r := <-got; r.RequestURI != "/hook?a=b" || r.Header.Get("Authorization") != "Bearer token" || r.Header.Get("Webhook-Signature") == "" || Batch(w) != 7 {
		t.Errorf("got %s %v; want a signed request to /hook?a=b with the token, and batches of 7", r.RequestURI, r.Header)
	}

	h := http.Header{}
	w.sign(h, []byte("{}"), time.Unix(1700000000, 0))
	if h.Get("Webhook-Id") != "msg_44136fa355b3678a1146ad16f7e8649e" || h.Get("Webhook-Signature") != "v1,hGHxQpG/wz2MtKESHrcxm3xAJJpBld9hMOVwgVwAi7U=" {
		t.Errorf("got %v, want the known Webhook-Id and Webhook-Signature", h)
	}
}
