package consoletest

import (
	"hangar.example/hangar.git/internal/test/require"
)

// Screenshot returns a PNG of the top of the page, in a window of the given size.
func (b *Browser) Screenshot(width, height int64) []byte {
	b.t.Helper()
	require.NoError(b.t, b.tab.resize(width, height))
	b.Eval(`await until(() => innerWidth === args[0]);`, width)
	png, err := b.tab.screenshot(false)
	require.NoError(b.t, err)
	return png
}
