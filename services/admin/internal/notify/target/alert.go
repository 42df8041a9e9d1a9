package target

import (
	"errors"
	"mime"
	"net/http"
	"strings"

	"hangar.example/hangar.git/shared/domain/setting"
)

// alertSchemes are the URL schemes of alert destinations.
var alertSchemes = map[string]scheme{
	"http": schemes["http"], "https": schemes["https"],
	"ntfy": {setting.WebhookTarget, true, newNtfy}, "ntfy+http": {setting.WebhookTarget, false, newNtfy},
	"smtp": {"mail", true, newMail}, "smtps": {"mail", true, newMail},
}

// ParseAlert parses an alert destination: a URL, optionally followed by a space and a secret.
// Errors never contain secrets.
func ParseAlert(text string) (Target, error) {
	if topic, ok := strings.CutPrefix(text, "https://ntfy.sh/"); ok {
		text = "ntfy://ntfy.sh/" + topic
	}
	_, t, err := open(text, alertSchemes, "smtp://, smtps://, ntfy://, ntfy+http://, https:// or http://")
	return t, err
}

// ParseHeartbeat parses an HTTP URL. The target sends a GET request for each message.
func ParseHeartbeat(text string) (Target, error) {
	get := func(a *address) (Target, error) {
		return newHTTP(a, http.MethodGet, func(Message, http.Header) []byte { return nil })
	}
	_, t, err := open(text, map[string]scheme{"http": {setting.WebhookTarget, false, get}, "https": {setting.WebhookTarget, true, get}}, "https:// or http://")
	return t, err
}

// maxNtfyBytes is below the size from which ntfy turns a message into an attachment.
const maxNtfyBytes = 4000

func newNtfy(a *address) (Target, error) {
	if a.name() == "" {
		return nil, errors.New("the topic is missing: write ntfy://HOST/TOPIC")
	}

	a.Scheme = "https"
	if a.tls == nil {
		a.Scheme = "http"
	}

	return newHTTP(a, http.MethodPost, func(m Message, h http.Header) []byte {
		h.Set("Content-Type", "text/plain; charset=utf-8")
		h.Set("Title", mime.BEncoding.Encode("utf-8", m.Title))
		if m.Urgent {
			h.Set("Priority", "high")
		}
		if len(m.Text) > maxNtfyBytes {
			m.Text = strings.ToValidUTF8(m.Text[:maxNtfyBytes], "") + "…"
		}
		return []byte(m.Text)
	})
}
