package consoletest

import (
	"context"
	"os"
	"testing"
	"time"
)

// browserLifetime bounds the use of one browser.
const browserLifetime = 10 * time.Minute

// driver controls one tab of a browser.
type driver interface {
	// navigate returns when the document has loaded.
	navigate(url string) error
	// evaluate returns the value of an expression, which must be a string or a promise of one.
	evaluate(expression string) (string, error)
	resize(width, height int64) error
	// screenshot returns a PNG of the window, or of the whole page.
	screenshot(wholePage bool) ([]byte, error)
}

// launch starts the browser that HANGAR_BROWSER names, behind the proxy that HANGAR_BROWSER_PROXY names.
func launch(t *testing.T) driver {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), browserLifetime)
	t.Cleanup(cancel)

	var proxy string
	switch name := os.Getenv("HANGAR_BROWSER_PROXY"); name {
	case "":
	case "nginx":
		proxy = startNginx(t)
	default:
		t.Fatalf("HANGAR_BROWSER_PROXY is %q, want nginx or nothing", name)
	}

	switch name := os.Getenv("HANGAR_BROWSER"); name {
	case "", "chromium":
		return launchChromium(ctx, t, proxy)
	case "firefox":
		return launchFirefox(ctx, t, proxy)
	default:
		t.Fatalf("HANGAR_BROWSER is %q, want chromium or firefox", name)
		return nil
	}
}
