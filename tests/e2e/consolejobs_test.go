package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// stepScript performs one step as a user would, by the text that the page shows. The step "New
// bucket" presses a button or link. The step "Name=photos" fills in a field or chooses from a menu.
// The step "file=cat.txt" selects a file in the browser's file dialog.
const stepScript = `
	const [words, value] = %s.split('=');
	const says = (e) => (e.ariaLabel || (e.matches('label') ? e.firstChild.textContent : e.innerText)).trim();
	const find = () => words === 'file' ? window.chooser
		: [...([...document.querySelectorAll('dialog')].at(-1) || document).querySelectorAll(value ? 'label' : 'a, button')].find((e) => e.offsetParent && says(e) === words);
	for (let i = 0; i < 600 && !find(); i++) await new Promise((w) => setTimeout(w, 50));
	const e = find();
	if (!e) return document.body.innerText;
	if (words === 'file') {
		const chosen = new DataTransfer();
		chosen.items.add(new File(['a cat'], value));
		e.files = chosen.files;
		e.dispatchEvent(new Event('change'));
	} else if (value) {
		e.control.value = e.control.options ? [...e.control.options].find((o) => o.text === value).value : value;
		e.control.dispatchEvent(new Event('input'));
	} else e.click();
	return 'done';`

// browserDialogs is a script that replaces the browser's native dialogs for opening and saving a
// file.
const browserDialogs = `
	HTMLInputElement.prototype.click = function () { window.chooser = this; };
	HTMLAnchorElement.prototype.click = function () {
		if (this.isConnected) HTMLElement.prototype.click.call(this); else document.body.append('Saved ' + (window.saved = this.href));
	};`

// TestConsoleJobs performs ten common tasks by clicking and typing, each from the overview page.
func TestConsoleJobs(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	p := openConsole(t, s)
	p.script(browserDialogs)
	job := func(name, result string, steps ...string) {
		t.Helper()
		p.script(`location.hash = '#/plan'`) // leaving the overview makes it render again
		p.shows("Assumptions")
		p.script(`location.hash = '#/overview'`)
		for _, step := range steps {
			quoted, err := json.Marshal(step)
			require.NoError(t, err)
			if got := p.script(fmt.Sprintf(stepScript, quoted)); got != `"done"` {
				t.Fatalf("%s: no %q in %s", name, step, got)
			}
		}
		p.shows(result)
	}
	answers := func(link string, status int) {
		t.Helper()
		resp, err := http.Get(link)
		require.NoError(t, err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		if resp.StatusCode != status || status == http.StatusOK && string(body) != "a cat" {
			t.Errorf("%s answers %s, want %d: %s", link, resp.Status, status, body)
		}
	}
	text := func(expression string) (value string) {
		t.Helper()
		require.NoError(t, json.Unmarshal([]byte(p.script("return "+expression)), &value))
		return value
	}

	job("create a bucket", "Bucket photos created.", "New bucket", "Name=photos", "Create")
	hangarOn(t, s, 0, "bucket", "set", "photos", "--versioning", "on")
	job("create a key that reads and writes this bucket", "Secret key", "New key", "Name=phone", "Bucket=photos", "Create")
	job("upload a file", "1 of 1 uploaded.", "photos", "Upload files", "file=cat.txt")
	job("download the file", "Saved http", "photos", "Download cat.txt")
	if saved := text("(await fetch(window.saved)).text()"); saved != "a cat" {
		t.Errorf("the download is %q", saved)
	}
	job("copy a link to the file", "Anyone with this link", "photos", "Share cat.txt", "Copy the link")
	answers(text("document.querySelector('dialog pre').innerText"), http.StatusOK)
	job("set a quota", "Quota of photos changed.", "Quota of photos: none", "Maximum size=5GiB", "Save")
	p.shows("5.0 GiB")
	public := s.S3 + "/photos/cat.txt"
	answers(public, http.StatusForbidden)
	job("let everybody read the bucket", "public: read", "Settings of photos", "Change Public access", "Make public")
	answers(public, http.StatusOK)
	job("delete the file", "cat.txt deleted.", "photos", "Delete cat.txt", "Delete")
	answers(public, http.StatusForbidden) // anonymous clients may not list the bucket, so they get 403 instead of 404
	job("restore the deleted file", "cat.txt restored.", "photos", "Deleted files", "Restore")
	answers(public, http.StatusOK)
	job("delete the key", "Key phone deleted.", "Keys", "Delete phone", "Delete")

	// A folder that is typed without a trailing slash must not make other keys with the same prefix
	// public.
	p.script(`location.hash = '#/overview'`)
	for _, step := range []string{`"Settings of photos"`, `"Change Public access"`, `"Only this folder=cat"`, `"Save"`} {
		p.script(fmt.Sprintf(stepScript, step))
	}
	p.shows("read in cat/")
	answers(public, http.StatusForbidden)
}
