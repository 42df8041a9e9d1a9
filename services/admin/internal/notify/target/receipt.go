package target

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
)

// service is a receiver of alerts with a documented confirmation of delivery.
type service struct {
	name string
	// path matches the documented form of its URLs.
	path     *regexp.Regexp
	confirms func(status int, body []byte) bool
}

var (
	gotify  = &service{"Gotify", regexp.MustCompile(`/message$`), returnsMessage}
	discord = &service{"Discord", regexp.MustCompile(`^/api(/v\d+)?/webhooks/\d+/[^/]+$`), returnsMessage}
	ntfy    = &service{name: "ntfy", confirms: returnsMessage}

	webhookServices = []*service{
		gotify, discord,
		{"Slack", regexp.MustCompile(`^/services/T\w+/B\w+/\w+$`), saysOK},
		{"Mattermost", regexp.MustCompile(`/hooks/[a-z0-9]{26}$`), saysOK},
		// Apprise answers 204 if the key has no configuration.
		{"Apprise", regexp.MustCompile(`/notify/[\w-]+/?$`), func(status int, _ []byte) bool { return status == http.StatusOK }},
	}

	webPage = regexp.MustCompile(`(?i)^\s*<(!doctype html|html)`)
)

// serviceAt returns the service whose URLs have such a path, or nil.
func serviceAt(path string) *service {
	for _, s := range webhookServices {
		if s.path.MatchString(path) {
			return s
		}
	}
	return nil
}

// returnsMessage recognizes the stored message, which has an id.
func returnsMessage(status int, body []byte) bool {
	var message struct{ ID any }
	return status == http.StatusOK && json.Unmarshal(body, &message) == nil && message.ID != nil
}

// saysOK also recognizes the answers of Healthchecks and Uptime Kuma.
func saysOK(status int, body []byte) bool {
	var result struct{ OK bool }
	plain := strings.EqualFold(strings.TrimSpace(string(body)), "ok")
	return status == http.StatusOK && (plain || json.Unmarshal(body, &result) == nil && result.OK)
}

// SendTest sends an alert or a heartbeat, and reports whether the answer proves its delivery. It is
// stricter than Send, which must not repeat a message forever because a webhook's URL resembles that
// of a service.
func SendTest(ctx context.Context, t Target, m Message) (confirmed bool, err error) {
	w, ok := t.(*webhook)
	if !ok { // a mail server has taken responsibility for the message
		err := t.Send(ctx, m)
		return err == nil, err
	}

	status, body, err := w.exchange(ctx, m)
	switch {
	case err != nil:
		return false, err
	case webPage.Match(body):
		return false, fmt.Errorf("the answer is a web page with status %d, such as a sign-in form: check the URL", status)
	case w.service == nil:
		return w.method == http.MethodGet && saysOK(status, body), nil
	case !w.service.confirms(status, body):
		return false, fmt.Errorf("the answer, with status %d, is not the one by which %s confirms a message: check the URL and its key", status, w.service.name)
	}
	return true, nil
}
