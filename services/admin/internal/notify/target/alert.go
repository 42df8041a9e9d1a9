package target

import (
	"bytes"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"strings"

	"hangar.example/hangar.git/shared/domain/setting"
)

// alertSchemes are the URL schemes of alert destinations.
var alertSchemes = map[string]scheme{
	"http": {setting.WebhookTarget, false, newAlertWebhook}, "https": {setting.WebhookTarget, true, newAlertWebhook},
	"ntfy": {setting.WebhookTarget, true, newNtfy}, "ntfy+http": {setting.WebhookTarget, false, newNtfy},
	"smtp": {"mail", true, newMail}, "smtps": {"mail", true, newMail},
}

var heartbeatSchemes = map[string]scheme{
	"http": {setting.WebhookTarget, false, newHeartbeat}, "https": {setting.WebhookTarget, true, newHeartbeat},
}

// ParseAlert parses an alert destination: a URL, optionally followed by a space and a secret. It
// returns one target for each mail recipient, so that each fails and is retried on its own, and one
// target for any other destination. Errors never contain secrets.
func ParseAlert(text string) ([]Target, error) {
	if topic, ok := strings.CutPrefix(text, "https://ntfy.sh/"); ok {
		text = "ntfy://ntfy.sh/" + topic
	}

	_, t, err := open(text, alertSchemes, "smtp://, smtps://, ntfy://, ntfy+http://, https:// or http://")
	if err != nil {
		return nil, err
	}
	if m, ok := t.(*mailer); ok {
		return m.perRecipient(), nil
	}
	return []Target{t}, nil
}

// ParseHeartbeat parses an HTTP URL. The target sends a GET request for each message.
func ParseHeartbeat(text string) (Target, error) {
	_, t, err := open(text, heartbeatSchemes, "https:// or http://")
	return t, err
}

func newAlertWebhook(a *address) (Target, error) {
	s := serviceAt(a.Path)
	encode := encodeJSON
	switch {
	case s == gotify:
		encode = encodeGotify
	case s == discord && !a.Query().Has("wait"): // otherwise Discord answers before it has saved the message
		a.RawQuery = strings.TrimPrefix(a.RawQuery+"&wait=true", "&")
	}
	return newService(a, s, encode)
}

func newService(a *address, s *service, encode encoder) (Target, error) {
	t, err := newHTTP(a, http.MethodPost, encode, a.checkWithReason)
	if w, ok := t.(*webhook); ok {
		w.service = s
	}
	return t, err
}

// encodeGotify adds a priority to the JSON object: Gotify's app makes a sound from 4 on, and also
// vibrates from 8 on. Other services do not get the field, because Mattermost expects an object in it.
func encodeGotify(m Message, h http.Header) []byte {
	priority := 5
	if m.Urgent {
		priority = 8
	}
	return fmt.Appendf(nil, `{"priority":%d,%s`, priority, bytes.TrimPrefix(encodeJSON(m, h), []byte("{")))
}

func newHeartbeat(a *address) (Target, error) {
	return newHTTP(a, http.MethodGet, func(Message, http.Header) []byte { return nil }, a.checkHeartbeat)
}

func newNtfy(a *address) (Target, error) {
	if a.name() == "" {
		return nil, errors.New("the topic is missing: write ntfy://HOST/TOPIC")
	}

	a.Scheme = "https"
	if a.tls == nil {
		a.Scheme = "http"
	}
	return newService(a, ntfy, encodeNtfy)
}

// MaxChatBytes is below the size at which ntfy turns a message into an attachment, and Telegram
// refuses it.
const MaxChatBytes = 4000

func encodeNtfy(m Message, h http.Header) []byte {
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("Title", mime.BEncoding.Encode("utf-8", m.Title))
	if m.Urgent {
		h.Set("Priority", "high")
	}
	return []byte(Shorten(m.Text, MaxChatBytes))
}

// Shorten cuts the text of an alert to at most limit bytes, and says where to find the rest.
func Shorten(text string, limit int) string {
	const ending = "…\nFor the full list, run: hangar status"
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit-len(ending)], "") + ending
}
