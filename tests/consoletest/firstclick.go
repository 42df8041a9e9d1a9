package consoletest

import (
	_ "embed" // for the embedded video clip
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

const (
	notes = "Pack the tent."
	// marker is a script that leaves a trace if an object's content runs in the console's origin.
	marker = `localStorage.setItem('ran', 'yes')`
)

// clip is a blank video of 64 by 48 pixels, recorded by a browser.
//
//go:embed testdata/clip.webm
var clip []byte

// folder returns the files to upload, by name.
func folder() map[string][]byte {
	const oneSecondWAV = "RIFF\x64\x1f\x00\x00WAVEfmt \x10\x00\x00\x00\x01\x00\x01\x00\x40\x1f\x00\x00\x40\x1f\x00\x00\x01\x00\x08\x00data\x40\x1f\x00\x00"
	return map[string][]byte{
		"notes.txt":   []byte(notes),
		"page.html":   []byte("<script>" + marker + "</script>"),
		"code.js":     []byte(marker),
		"drawing.svg": []byte(`<svg xmlns="http://www.w3.org/2000/svg" width="240" height="120" onload="` + marker + `"><circle cx="120" cy="60" r="50" fill="teal"/></svg>`),
		"tone.wav":    append([]byte(oneSecondWAV), make([]byte, 8000)...),
		"clip.webm":   clip,
		"ticket.pdf":  onePagePDF("Ticket to the mountains"),
	}
}

func onePagePDF(text string) []byte {
	page := "BT /F1 18 Tf 30 100 Td (" + text + ") Tj ET"
	objects := []string{
		"<< /Type /Catalog /Pages 2 0 R >>", "<< /Type /Pages /Kids [3 0 R] /Count 1 >>",
		"<< /Type /Page /Parent 2 0 R /MediaBox [0 0 300 200] /Contents 4 0 R /Resources << /Font << /F1 << /Type /Font /Subtype /Type1 /BaseFont /Helvetica >> >> >> >>",
		fmt.Sprintf("<< /Length %d >>\nstream\n%s\nendstream", len(page), page),
	}
	pdf, xref := []byte("%PDF-1.4\n"), []byte(nil)
	for i, object := range objects {
		xref = fmt.Appendf(xref, "%010d 00000 n \n", len(pdf))
		pdf = fmt.Appendf(pdf, "%d 0 obj\n%s\nendobj\n", i+1, object)
	}
	size := len(objects) + 1
	return fmt.Appendf(pdf, "xref\n0 %d\n0000000000 65535 f \n%strailer\n<< /Size %d /Root 1 0 R >>\nstartxref\n%d\n%%%%EOF\n", size, xref, size, len(pdf))
}

// FirstClick performs a new administrator's first steps: sign in, create a bucket, upload a folder,
// preview its files, and share one file. The shared presigned URL is then downloaded with the given
// HTTP client, which has no credentials.
func FirstClick(t *testing.T, admin, token string, client *http.Client) {
	t.Helper()
	b := Open(t)
	b.SignIn(admin, token)
	b.Visit("Buckets")
	b.Press("New bucket")
	b.Fill("Name", "first-click")
	b.Press("Create")
	b.Shows("No files yet")

	b.Eval(`HTMLInputElement.prototype.click = function () { window.chooser = this; }; // stands in for the browser's file dialog
		(await find('button', 'Upload a folder')).click();
		const chosen = new DataTransfer();
		for (const [name, base64] of Object.entries(args[0])) {
			const type = { txt: 'text/plain', html: 'text/html', js: 'text/javascript' }[name.split('.')[1]];
			const file = new File([Uint8Array.from(atob(base64), (c) => c.charCodeAt(0))], name, { type });
			chosen.items.add(Object.defineProperty(file, 'webkitRelativePath', { value: 'trip/' + name }));
		}
		chooser.files = chosen.files;
		window.uploaded = [...chosen.files]; // keeps their paths from the garbage collector
		chooser.dispatchEvent(new Event('change'));`, folder())
	b.Press("trip/")
	b.Shows("clip.webm", "tone.wav")
	b.CheckLayout("files")
	b.previews()

	b.Press("notes.txt")
	b.Shows(notes, "text/plain", "ETag", "CRC32", "Metadata", "Encryption", "Replication")
	b.CheckLayout("file")
	b.Press("Share")
	b.Shows("Anyone with this link", "To revoke the link")
	b.CheckLayout("share")
	link := b.Eval(`return top().querySelector('pre').innerText;`)
	if others := b.Eval(`return performance.getEntriesByType('resource').map((r) => r.name).filter((url) => url.startsWith('http') && !url.startsWith(location.origin + '/')).join();`); others != "" {
		t.Errorf("the console used other origins: %s", others)
	}
	if got := b.download(client, link); got != notes {
		t.Errorf("the shared link %s returns %q", link, got)
	}
}

// previews opens each kind of file, and checks that no uploaded script has run.
func (b *Browser) previews() {
	b.t.Helper()
	for _, file := range []struct{ name, shown string }{
		{"page.html", `top().querySelector('.preview pre')?.innerText.startsWith('<script>')`},
		{"drawing.svg", `top().querySelector('.preview img')?.naturalWidth === 240`},
		{"tone.wav", `top().querySelector('.preview audio')?.duration === 1`},
		{"clip.webm", `top().querySelector('.preview video')?.videoWidth === 64`},
		// The frame's document either wraps the PDF viewer or is cross-origin. A browser without a
		// viewer shows a notice.
		{"ticket.pdf", `navigator.pdfViewerEnabled ? [...top().querySelectorAll('iframe')].some(({ contentDocument: d }) => !d || d.contentType === 'application/pdf') : top().innerText.includes('Choose Download')`},
	} {
		b.Press(file.name)
		b.Eval(`await until(() => ` + file.shown + `);`)
		b.CheckLayout("preview-" + file.name)
		b.Press("Close")
		b.DialogClosed()
	}

	// The Content-Security-Policy allows scripts from the console's origin, so an object must not be
	// loadable as a script.
	loaded := b.Eval(`const [{ s3URL }, { me }] = [await import('/console/lib.js'), await import('/console/user.js')];
		const src = s3URL({ bucket: 'first-click', key: 'trip/code.js' }, { token: me.urlToken, preview: 'text/javascript' });
		const script = await new Promise((done) => document.head.append(Object.assign(document.createElement('script'), { src, onload: () => done('ran'), onerror: () => done('refused') })));
		return [await (await fetch(src)).text(), script, localStorage.getItem('ran')].join(' ');`)
	if strings.TrimSpace(loaded) != marker+" refused" {
		b.t.Errorf("the content, the result of loading it as a script, and its trace: %q", loaded)
	}
}

func (b *Browser) download(client *http.Client, url string) string {
	b.t.Helper()
	r, err := http.NewRequestWithContext(b.t.Context(), http.MethodGet, url, nil)
	require.NoError(b.t, err)
	resp, err := client.Do(r)
	require.NoError(b.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(b.t, err)
	return string(body)
}
