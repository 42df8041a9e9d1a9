package target

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// responseCheck returns nil if an HTTP response acknowledges the message.
type responseCheck func(resp *http.Response, body []byte) error

func checkStatus(resp *http.Response, _ []byte) error {
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("the webhook answered %s", resp.Status)
	}
	return nil
}

// checkWithReason adds the service's own explanation to a refusal. It omits an HTML page, and a
// response that repeats a secret.
func (a *address) checkWithReason(resp *http.Response, body []byte) error {
	err := checkStatus(resp, body)
	reason := strings.Join(strings.Fields(strings.ReplaceAll(string(body), `"`, "")), " ")
	if err == nil || reason == "" || strings.HasPrefix(reason, "<") || a.revealedBy(reason, resp.Request) {
		return err
	}
	return fmt.Errorf("%w: %.200q", err, reason)
}

// revealedBy reports whether text contains a part of a request that may be a secret. Chat services
// put tokens in the path or query. Only the last path segment and long ones count, because the
// others are words such as "api".
func (a *address) revealedBy(text string, r *http.Request) bool {
	const shortestToken = 12
	user, password := a.credentials()
	_, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	secrets := []string{user, password, token, a.RawQuery}
	for _, values := range a.Query() {
		secrets = append(secrets, values...)
	}

	for _, path := range []string{a.Path, a.EscapedPath()} {
		segments := strings.Split(strings.Trim(path, "/"), "/")
		for i, segment := range segments {
			if i == len(segments)-1 || len(segment) >= shortestToken {
				secrets = append(secrets, segment)
			}
		}
	}

	for _, secret := range secrets {
		if secret != "" && strings.Contains(text, secret) {
			return true
		}
	}
	return false
}

// checkHeartbeat also detects the refusals that monitors send with status 200.
func (a *address) checkHeartbeat(resp *http.Response, body []byte) error {
	if err := a.checkWithReason(resp, body); err != nil {
		return err
	}

	// Healthchecks. Its "OK (rate limited)" is no failure: it has received enough heartbeats.
	if strings.TrimSpace(string(body)) == "OK (not found)" {
		return errors.New("the monitor has no check with this URL: copy its ping URL again")
	}

	var result struct{ OK *bool } // Uptime Kuma
	if json.Unmarshal(body, &result) == nil && result.OK != nil && !*result.OK {
		return errors.New("the monitor has refused the heartbeat: check its push URL, and that it is not paused")
	}
	return nil
}
