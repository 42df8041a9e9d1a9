package adminclient

import (
	"context"
	"strings"

	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

// Console returns the URL of the web console, for printing to the given writer. Only a terminal
// gets a one-time sign-in link, because other people may read a log.
func (c *Client) Console(ctx context.Context, to any) string {
	path := "/console/"
	if terminal.Is(to) {
		if link, err := CreateConsoleLink.Fetch(ctx, c); err == nil { // otherwise fall back to the plain URL
			path = link.Path + "  (one-time sign-in link)"
		}
	}
	return strings.TrimSuffix(c.Endpoints()[c.Preferred()], "/") + path
}
