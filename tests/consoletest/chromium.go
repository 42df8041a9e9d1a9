package consoletest

import (
	"context"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"hangar.example/hangar.git/internal/test/require"
)

// chromium drives a tab by the DevTools protocol.
type chromium struct{ tab context.Context }

// launchChromium skips the test if Chromium is not installed. proxy is an address, or empty.
func launchChromium(ctx context.Context, t *testing.T, proxy string) chromium {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("chromium is not installed: run `make clients`, or install it yourself")
	}

	// A killed Chromium leaves its socket behind. The path of t.TempDir can be too long for one.
	temp, err := os.MkdirTemp("", "chromium") //nolint:usetesting // see above
	require.NoError(t, err)
	t.Cleanup(func() {
		if err := os.RemoveAll(temp); err != nil {
			t.Error(err)
		}
	})

	// The sandbox works neither for root nor in most containers.
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.WSURLReadTimeout(3*time.Minute),
		chromedp.Env("TMPDIR="+temp), chromedp.IgnoreCertErrors, chromedp.WindowSize(desktopWidth, desktopHeight))
	if proxy != "" {
		options = append(options, chromedp.ProxyServer("http="+proxy), chromedp.Flag("proxy-bypass-list", "<-loopback>"))
	}
	ctx, quit := chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(quit)

	ctx, closeTab := chromedp.NewContext(ctx)
	t.Cleanup(closeTab)
	return chromium{ctx}
}

func (c chromium) navigate(url string) error {
	return chromedp.Do(c.tab, chromedp.Navigate(url))
}

func (c chromium) evaluate(expression string) (string, error) {
	return chromedp.Run(c.tab, chromedp.Evaluate[string](expression, chromedp.EvalAwaitPromise))
}

func (c chromium) resize(width, height int64) error {
	return chromedp.Do(c.tab, chromedp.EmulateViewport(width, height))
}

func (c chromium) screenshot(wholePage bool) ([]byte, error) {
	if wholePage {
		return chromedp.Run(c.tab, chromedp.FullScreenshot(100))
	}
	return chromedp.Run(c.tab, chromedp.CaptureScreenshot())
}
