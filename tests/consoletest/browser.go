// Package consoletest drives the web console in a browser, for tests of any kind of deployment.
//
// The browser is Chromium, or Firefox with HANGAR_BROWSER=firefox. With HANGAR_BROWSER_PROXY=nginx,
// its plain HTTP requests pass through nginx. If HANGAR_SCREENSHOTS names a directory, the tests save
// a screenshot of each page there, at desktop and phone size.
package consoletest

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

const desktopWidth, desktopHeight, phoneWidth, phoneHeight = 1280, 900, 375, 812

// Browser is one tab of a browser.
type Browser struct {
	t   *testing.T
	tab driver
}

// Open starts a browser with a desktop window. The browser accepts the private certificates of test
// clusters.
func Open(t *testing.T) *Browser {
	t.Helper()
	return &Browser{t, launch(t)}
}

// prelude is JavaScript that is in scope for every script. until() polls a function until its value
// is truthy. top() returns the innermost dialog, or else the page. find() returns a visible control
// by its label or text.
const prelude = `
	const until = async (f) => {
		for (let i = 0; i < 2400; i++) { const v = f(); if (v) return v; await new Promise((w) => setTimeout(w, 50)); }
		throw new Error('timeout; the page shows: ' + document.body.innerText);
	};
	const top = () => [...document.querySelectorAll('dialog')].at(-1) || document.body;
	const text = (e) => (e.ariaLabel || (e.matches('label:not(.check)') ? e.firstChild.textContent : e.innerText)).trim();
	const find = (selector, name) => until(() => [...top().querySelectorAll(selector)].find((e) => e.offsetParent && text(e) === name));`

// Eval runs the body of an async JavaScript function, and returns the result as a string. The
// script finds its arguments in the array `args`.
func (b *Browser) Eval(script string, args ...any) string {
	b.t.Helper()
	encoded, err := json.Marshal(args)
	require.NoError(b.t, err)
	all := fmt.Sprintf("(async (args) => { %s\n%s })(%s).then((v) => String(v))", prelude, script, encoded)
	got, err := b.tab.evaluate(all)
	if err != nil {
		b.t.Fatalf("%s with %.200s: %v", script, encoded, err)
	}
	return got
}

// SignIn opens the console of an admin endpoint, and signs in with a token.
func (b *Browser) SignIn(admin, token string) {
	b.t.Helper()
	b.Navigate(admin + "/console/")
	b.Eval(`const input = await until(() => document.querySelector('[name=token]')); input.value = args[0]; input.form.requestSubmit();`, token)
	b.Shows("Signed in as")
}

// Visit opens a page through the navigation bar, and waits until the page has replaced the previous
// page.
func (b *Browser) Visit(title string) {
	b.t.Helper()
	b.Eval(`(await find('nav a', args[0])).click(); await until(() => document.querySelector('h1')?.innerText === args[0]);`, title)
}

// Press clicks a button or link.
func (b *Browser) Press(name string) {
	b.t.Helper()
	b.Eval(`(await find('a, button', args[0])).click();`, name)
}

// Fill sets the value of a labelled field.
func (b *Browser) Fill(label, value string) {
	b.t.Helper()
	b.Eval(`const { control } = await find('label', args[0]); control.value = args[1]; control.dispatchEvent(new Event('input'));`, label, value)
}

// Value returns the value of a labelled field.
func (b *Browser) Value(label string) string {
	b.t.Helper()
	return b.Eval(`return (await find('label', args[0])).control.value;`, label)
}

// Shows waits until the page shows all the texts.
func (b *Browser) Shows(texts ...string) {
	b.t.Helper()
	b.Eval(`await until(() => args[0].every((t) => document.body.innerText.includes(t)));`, texts)
}

// DialogClosed waits until no dialog is open.
func (b *Browser) DialogClosed() {
	b.t.Helper()
	b.Eval(`await until(() => top() === document.body);`)
}

// CheckLayout fails the test if the page, a table or a dialog needs horizontal scrolling on a phone.
func (b *Browser) CheckLayout(name string) {
	b.t.Helper()
	b.resize(phoneWidth, phoneHeight, name+"-phone")
	wide := b.Eval(`return [document.documentElement, ...document.querySelectorAll('.wide, dialog')]
		.filter((e) => e.scrollWidth > e.clientWidth + 1).map((e) => e.innerText.slice(0, 80)).join(' | ');`)
	if wide != "" {
		b.t.Errorf("%s is too wide for a phone: %q", name, wide)
	}
	b.resize(desktopWidth, desktopHeight, name+"-desktop")
}

// CheckOnPhoneScreen fails the test if a phone must scroll to show one of the buttons.
func (b *Browser) CheckOnPhoneScreen(names ...string) {
	b.t.Helper()
	b.resize(phoneWidth, phoneHeight, "buttons-phone")
	for _, name := range names {
		shown := b.Eval(`const e = await find('a, button', args[0]);
			const { x, y, width, height } = e.getBoundingClientRect();
			return document.elementFromPoint(x + width / 2, y + height / 2) === e;`, name)
		if shown != "true" {
			b.t.Errorf("%s is off a phone's screen", name)
		}
	}
	b.resize(desktopWidth, desktopHeight, "buttons-desktop")
}

func (b *Browser) resize(width, height int64, screenshot string) {
	b.t.Helper()
	require.NoError(b.t, b.tab.resize(width, height))
	b.Eval(`await until(() => innerWidth === args[0]);`, width)
	if dir := os.Getenv("HANGAR_SCREENSHOTS"); dir != "" {
		png, err := b.tab.screenshot(b.Eval(`return top() === document.body;`) == "true")
		require.NoError(b.t, err)
		require.NoError(b.t, os.WriteFile(filepath.Join(dir, screenshot+".png"), png, 0o600))
	}
}
