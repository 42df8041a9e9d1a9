package consoletest

import (
	"github.com/chromedp/chromedp"

	"hangar.example/hangar.git/internal/test/require"
)

// Screenshot returns a PNG of the top of the page, in a window of the given size.
func (b *Browser) Screenshot(width, height int64) []byte {
	b.t.Helper()
	require.NoError(b.t, chromedp.Do(b.ctx, chromedp.EmulateViewport(width, height)))
	b.Eval(`await until(() => innerWidth === args[0]);`, width)
	png, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	require.NoError(b.t, err)
	return png
}
