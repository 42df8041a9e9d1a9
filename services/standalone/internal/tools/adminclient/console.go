package adminclient

import (
	"context"
	"strings"

	"hangar.example/hangar.git/services/standalone/internal/tools/terminal"
)

// Console returns the URL of the web console, for printing to the given writer. Only a terminal
// gets a one-time sign-in link, because other people may read a log.
func (c *Client) Console(ctx context.Context, to any) string {
	if terminal.Is(to) {
		if link, err := c.ConsoleLink(ctx); err == nil { // otherwise fall back to the plain URL
			return link + "  (one-time sign-in link)"
		}
	}
	return strings.TrimSuffix(c.Endpoint, "/") + "/console/"
}

// ConsoleLink creates a one-time sign-in link for the console, with all permissions.
func (c *Client) ConsoleLink(ctx context.Context) (string, error) {
	link, err := CreateConsoleLink.Fetch(ctx, c)
	if err != nil {
		return "", err
	}
	return strings.TrimSuffix(c.Endpoint, "/") + link.Path, nil
}
