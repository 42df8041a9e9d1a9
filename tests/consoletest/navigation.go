package consoletest

import (
	"hangar.example/hangar.git/internal/test/require"
)

// Navigate opens a URL. If only its fragment is new, the document stays.
func (b *Browser) Navigate(url string) {
	b.t.Helper()
	require.NoError(b.t, b.tab.navigate(url))
}

// Load opens a URL in a new document, and waits for an element.
func (b *Browser) Load(url, selector string) {
	b.t.Helper()
	b.Navigate("about:blank")
	b.Navigate(url)
	b.await(selector)
}

// Leave runs a script that leads to another document, and waits for an element of that document.
func (b *Browser) Leave(script, selector string) {
	b.t.Helper()
	b.Eval(`window.leaving = true; setTimeout(async () => {` + script + `});`)
	b.await(selector)
}

// await polls from outside the page, because a navigation ends the page's scripts.
func (b *Browser) await(selector string) {
	b.t.Helper()
	script := "!window.leaving && document.querySelector(`" + selector + "`) ? '' : location.href + ': ' + document.body?.innerText"
	require.Eventually(b.t, "a page with "+selector, func() error {
		other, err := b.tab.evaluate(script)
		if err != nil {
			return err
		}
		return require.That(other == "", "the browser is at %s", other)
	})
}
