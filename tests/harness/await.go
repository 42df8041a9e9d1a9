package harness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"

	"hangar.example/hangar.git/internal/test/require"
)

// readyMessage is printed by hangar server, join and dev of every release once they serve.
const readyMessage = "Ctrl-C stops it"

// Exited reports whether the process has ended.
func (p *Process) Exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Ready reports whether the process has announced that it serves.
func (p *Process) Ready() bool { return strings.Contains(p.Output(), readyMessage) }

// Await is require.Eventually, but fails at once if the process exits.
func (p *Process) Await(expected string, check func() error, options ...require.Option) {
	p.t.Helper()
	require.Eventually(p.t, expected, func() error {
		exited := p.Exited() // before the check, which then sees the last output
		err := check()
		if err != nil && exited {
			return require.Permanent(fmt.Errorf("%s has exited (%v): %w", filepath.Base(p.cmd.Path), p.cmd.ProcessState, err))
		}
		return err
	}, options...)
}

// AwaitOutput waits until the process has printed text.
func (p *Process) AwaitOutput(text string, options ...require.Option) {
	p.t.Helper()
	p.Await(fmt.Sprintf("the output contains %q", text), func() error {
		out := p.Output()
		return require.That(strings.Contains(out, text), "the output is:\n%s", out)
	}, options...)
}

// AwaitReady waits until the process is Ready.
func (p *Process) AwaitReady(options ...require.Option) {
	p.t.Helper()
	p.AwaitOutput(readyMessage, options...)
}

// CheckStatus sends one GET request, and returns an error unless the response has the wanted status.
func CheckStatus(ctx context.Context, client *http.Client, url string, want int) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	if resp.StatusCode == want {
		return nil
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
	return errors.Join(fmt.Errorf("got %s: %s", resp.Status, bytes.TrimSpace(body)), err)
}
