package consoletest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/net/websocket"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// firefox drives a tab by WebDriver BiDi, one command at a time.
type firefox struct {
	conn   *websocket.Conn
	lastID int
	tab    string
}

type params = map[string]any

// launchFirefox fails the test if Firefox is not installed. proxy is an address, or empty.
func launchFirefox(ctx context.Context, t *testing.T, proxy string) *firefox {
	t.Helper()
	path, found := harness.FindProgram(t, "firefox-esr")
	if !found {
		t.Fatal("firefox-esr is not installed: install it, or unset HANGAR_BROWSER")
	}

	profile := t.TempDir()
	capabilities := params{"acceptInsecureCerts": true}
	if proxy != "" {
		capabilities["proxy"] = params{"proxyType": "manual", "httpProxy": proxy}
		const proxyLoopback = `user_pref("network.proxy.allow_hijacking_localhost", true);`
		require.NoError(t, os.WriteFile(filepath.Join(profile, "user.js"), []byte(proxyLoopback), 0o600))
	}

	addr := harness.FreeAddr(t)
	_, port, err := net.SplitHostPort(addr)
	require.NoError(t, err)
	origin := "http://" + addr
	process := harness.Run(t, []string{"HOME=" + profile, "TMPDIR=" + profile}, path, "--headless", "--no-remote", "--profile", profile,
		"--remote-debugging-port", port, "--remote-allow-origins", origin)
	process.AwaitOutput("WebDriver BiDi listening")

	conn := require.Value(websocket.Dial("ws://"+addr+"/session", "", origin))(t)
	deadline, _ := ctx.Deadline()
	require.NoError(t, conn.SetDeadline(deadline))
	f := &firefox{conn: conn}
	t.Cleanup(func() {
		// Only an orderly exit ends the child processes before the profile is removed.
		require.NoError(t, f.call("browser.close", params{}, new(any)))
		require.Value(process.Wait(browserLifetime))(t)
	})

	require.NoError(t, f.call("session.new", params{"capabilities": params{"alwaysMatch": capabilities}}, new(any)))
	var created struct{ Context string }
	require.NoError(t, f.call("browsingContext.create", params{"type": "tab"}, &created))
	f.tab = created.Context
	require.NoError(t, f.resize(desktopWidth, desktopHeight))
	return f
}

// call sends a command, and decodes its result. The session subscribes to no events, so the next
// message is the response.
func (f *firefox) call(method string, in params, result any) error {
	f.lastID++
	if err := websocket.JSON.Send(f.conn, params{"id": f.lastID, "method": method, "params": in}); err != nil {
		return err
	}

	var response struct {
		Error, Message string
		Result         json.RawMessage
	}
	// A decoder joins the frames of a fragmented message, which websocket.JSON does not.
	if err := json.NewDecoder(f.conn).Decode(&response); err != nil {
		return err
	}
	if response.Error != "" {
		return fmt.Errorf("%s: %s: %s", method, response.Error, response.Message)
	}
	return json.Unmarshal(response.Result, result)
}

func (f *firefox) navigate(url string) error {
	return f.call("browsingContext.navigate", params{"context": f.tab, "url": url, "wait": "complete"}, new(any))
}

func (f *firefox) evaluate(expression string) (string, error) {
	var out struct {
		Result           struct{ Value string }
		ExceptionDetails *struct{ Text string }
	}
	err := f.call("script.evaluate", params{"expression": expression, "target": params{"context": f.tab}, "awaitPromise": true}, &out)
	if out.ExceptionDetails != nil {
		return "", errors.New(out.ExceptionDetails.Text)
	}
	return out.Result.Value, err
}

func (f *firefox) resize(width, height int64) error {
	return f.call("browsingContext.setViewport", params{"context": f.tab, "viewport": params{"width": width, "height": height}}, new(any))
}

func (f *firefox) screenshot(wholePage bool) ([]byte, error) {
	origin := "viewport"
	if wholePage {
		origin = "document"
	}
	var out struct{ Data []byte }
	err := f.call("browsingContext.captureScreenshot", params{"context": f.tab, "origin": origin}, &out)
	return out.Data, err
}
