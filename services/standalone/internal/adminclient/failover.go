package adminclient

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"hangar.example/hangar.git/shared/runtime/config"
)

// Endpoints returns Endpoint, followed by the Fallbacks.
func (a Access) Endpoints() []string {
	return append([]string{a.Endpoint}, strings.FieldsFunc(a.Fallbacks, isComma)...)
}

// Preferred returns an index of Endpoints: after a successful call, that of the process that answered.
func (c *Client) Preferred() int { return int(c.preferred.Load()) }

// Raw is Call for operations that answer no JSON: it returns the answer as it was sent. It fails over
// to the other endpoints, but never repeats a change that may have taken effect.
func (c *Client) Raw(ctx context.Context, r Request) ([]byte, http.Header, error) {
	endpoints, first := c.Endpoints(), c.Preferred()
	var failures []*Error

	for i := range endpoints {
		index := (first + i) % len(endpoints)
		body, header, err := c.send(ctx, endpoints[index], r)
		failure, ok := errors.AsType[*Error](err)
		if !ok || !failure.Unreachable() {
			c.preferred.Store(int64(index))
			return body, header, err
		}

		c.preferred.Store(int64((index + 1) % len(endpoints)))
		if failure.mayHaveApplied || failure.Status != 0 && r.Method == http.MethodPost {
			return nil, nil, failure
		}
		failures = append(failures, failure)
	}
	return nil, nil, summarize(failures)
}

// summarize prefers the response of an admin process, which says more than the silence of another.
func summarize(failures []*Error) *Error {
	var messages []string
	for _, e := range failures {
		if e.Status != 0 {
			return e
		}
		messages = append(messages, e.Message)
	}
	return &Error{Operation: failures[0].Operation, Message: strings.Join(messages, "; ")}
}

func isComma(r rune) bool { return r == ',' }

// splitEndpoints returns the first of a list of addresses and the others, each with a scheme.
func splitEndpoints(list string) (first, others string) {
	all := strings.FieldsFunc(strings.ReplaceAll(list, ", ", ","), isComma)
	if len(all) == 0 {
		return DefaultEndpoint, ""
	}
	for i, address := range all {
		if !strings.Contains(address, "://") {
			all[i] = "http://" + address
		}
	}
	return all[0], strings.Join(all[1:], ",")
}

// token follows HANGAR_ADMIN_TOKEN_FILE, so that a long-running client survives a rotation.
func (c *Client) token() string {
	if !c.tokenFromFile {
		return c.Token
	}
	return config.Fresh("HANGAR_ADMIN_TOKEN", c.Token)
}
