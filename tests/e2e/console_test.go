package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// script runs JavaScript in the console's page, where it can import the console's modules, and
// returns the result as JSON.
func (p page) script(text string) string {
	p.t.Helper()
	return p.tab.Eval("return (async () => { " + text + " })().then(v => JSON.stringify(v ?? null), e => 'failed: ' + e.message);")
}

// shows waits until the page shows the given text.
func (p page) shows(text string) {
	p.t.Helper()
	quoted, err := json.Marshal(text)
	require.NoError(p.t, err)
	got := p.script(`for (let i = 0; i < 600; i++) { if (document.body.innerText.includes(` + string(quoted) + `)) return 'yes'; await new Promise(w => setTimeout(w, 50)); } return document.body.innerText;`)
	if got != `"yes"` {
		p.t.Errorf("the page does not show %q but %s", text, got)
	}
}

// openConsole signs in to the console with a single-use link from hangar console.
func openConsole(t *testing.T, s *harness.Server) page {
	t.Helper()
	out, err := exec.Command(harness.Bin(t, "hangar"), "console", "--endpoint", s.Admin, "--token", harness.AdminToken).Output()
	require.NoError(t, err)
	link := strings.TrimSpace(string(out))
	p := openPage(t)
	p.tab.Load(link, "nav a") // the link leads through an intermediate page
	p.shows("Healthy")
	resp, err := http.Get(link) // the link has been used already
	require.NoError(t, err)

	resp.Body.Close()
	if len(resp.Cookies()) > 0 {
		t.Error("the link signs in a second time")
	}
	return p
}

func bucketID(t *testing.T, s *harness.Server, name string) string {
	t.Helper()
	var b struct{ ID string }
	require.NoError(t, harness.AdminCall(s.Admin, "GET", "/v2/GetBucketInfo?globalAlias="+name, nil, &b))
	return b.ID
}

func TestConsole(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	bucket := newBucket(t, s)
	const odd = `<img src=x onerror=document.title='broken'>.txt`
	_, err := harness.SDK(s.S3).PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: aws.String(odd), Body: strings.NewReader("text")})
	require.NoError(t, err)

	p := openConsole(t, s)
	for hash, text := range map[string]string{
		"buckets": bucket, "keys": "New key", "layout": "can be used", "work": "Running", "tokens": "from the configuration", "plan": "4.0 TB", "overview": "Nodes",
	} {
		p.script(`location.hash = '#/` + hash + `'`)
		p.shows(text)
	}

	p.script(`location.hash = '#/buckets/` + bucketID(t, s, bucket) + `/files'`)
	p.shows(odd) // the name is rendered as text, not as HTML
	// A multipart upload from the browser to a gateway.
	if got := p.script(`const { upload } = await import('/console/upload.js');
		await upload('` + bucket + `', 'in/', [{ file: new File([new Uint8Array(17 << 20)], 'large'), path: 'a folder/large' }, { file: new File(['small'], 'small'), path: 'small' }]);
		return document.querySelector('.transfers .complete .dim').innerText.trim()`); got != `"2 of 2 uploaded."` {
		t.Errorf("uploads gave %s", got)
	}

	for key, size := range map[string]int64{"in/a folder/large": 17 << 20, "in/small": 5} {
		head, err := harness.SDK(s.S3).HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: &bucket, Key: &key})
		require.NoError(t, err)
		if *head.ContentLength != size {
			t.Errorf("%s has %d bytes", key, *head.ContentLength)
		}
	}

	// The statistics of the last day appear once the gateways have been polled.
	p.script(`location.hash = '#/overview'`)
	p.shows("in the last day")
	if title := p.script(`return document.title`); strings.Contains(title, "broken") {
		t.Error("a name became a part of the page")
	}
}

// press waits for a button with the given text, and clicks the button. If several buttons match,
// the last button is used.
func (p page) press(text string) {
	p.t.Helper()
	quoted, err := json.Marshal(text)
	require.NoError(p.t, err)
	if got := p.script(`for (let i = 0; i < 600; i++) { const b = [...document.querySelectorAll('button')].filter(b => b.innerText === ` + string(quoted) + `).at(-1);
		if (b) { b.click(); return 'yes'; } await new Promise(w => setTimeout(w, 50)); } return document.body.innerText;`); got != `"yes"` {
		p.t.Errorf("there is no button %s in %s", text, got)
	}
}

// TestConsoleRestoresFiles uses the console to restore a deleted file, and then an older version
// of that file.
func TestConsoleRestoresFiles(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	bucket, c, key := newBucket(t, s), harness.SDK(s.S3), "letters/a b.txt"
	hangarOn(t, s, 0, "bucket", "set", bucket, "--versioning", "on")
	for _, body := range []string{"first", "second"} {
		_, err := c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(body)})
		require.NoError(t, err)
	}

	for range 2 { // the second deletion adds another delete marker
		_, err := c.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &bucket, Key: &key})
		require.NoError(t, err)
	}

	is := func(want string) {
		t.Helper()
		ctx := harness.Context(t)
		require.Eventually(t, fmt.Sprintf("%s has the content %q", key, want), func() error {
			out, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: &key})
			if err != nil {
				return err
			}
			b, err := io.ReadAll(out.Body)
			require.NoError(t, errors.Join(err, out.Body.Close()))
			return require.That(string(b) == want, "got %q", b)
		}, require.During(ctx))
	}

	p := openConsole(t, s)
	p.script(`location.hash = '#/buckets/` + bucketID(t, s, bucket) + `/files/letters%2F'`)
	p.press("Deleted files")
	p.shows("a b.txt")
	p.press("Restore")
	is("second")
	p.press("Done")
	p.press("a b.txt")
	p.press("Versions")
	p.shows("current")
	p.press("Restore")
	is("first")
}

// TestConsoleRefusesUnauthorizedRequests checks that the console's session cookie is useless to other pages, and
// to any request without the console's own header.
func TestConsoleRefusesUnauthorizedRequests(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	login := func(body string) *http.Response {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.Admin+"/console/login", strings.NewReader(body))
		require.NoError(t, err)
		r.Header.Set("X-Hangar-Console", "1")
		resp, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		resp.Body.Close()
		return resp
	}

	if resp := login(`{"token":"wrong"}`); resp.StatusCode != http.StatusForbidden || len(resp.Cookies()) > 0 {
		t.Errorf("a wrong token: %s", resp.Status)
	}
	cookies := login(`{"accessKeyId":"` + harness.AccessKey + `","secretAccessKey":"` + harness.SecretKey + `"}`).Cookies()
	if len(cookies) != 1 || !cookies[0].HttpOnly || cookies[0].SameSite != http.SameSiteStrictMode || strings.Contains(cookies[0].Value, harness.SecretKey) {
		t.Fatalf("cookies %v", cookies)
	}

	admin := login(`{"token":"` + harness.AdminToken + `"}`).Cookies()
	for _, c := range []struct {
		name, path string
		cookie     *http.Cookie
		header     bool
		status     int
	}{
		{"an operator", "/v2/ListKeys", admin[0], true, http.StatusOK},
		{"another page", "/v2/ListKeys", admin[0], false, http.StatusForbidden},
		{"a key of S3", "/v2/ListKeys", cookies[0], true, http.StatusForbidden},
		{"a key of S3 at home", "/console/me", cookies[0], true, http.StatusOK},
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.Admin+c.path, nil)
		require.NoError(t, err)
		r.AddCookie(c.cookie)
		if c.header {
			r.Header.Set("X-Hangar-Console", "1")
		}
		resp, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		resp.Body.Close()
		if resp.StatusCode != c.status {
			t.Errorf("%s: %s, want %d", c.name, resp.Status, c.status)
		}
	}

	if left := time.Until(cookies[0].Expires); left > 13*time.Hour {
		t.Errorf("a session lasts for %s", left)
	}
}

// TestConsoleShowsSoundAndTags checks that an audio file from the gateway plays in the console, and
// that the file's tags can be changed.
func TestConsoleShowsSoundAndTags(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	bucket, c, key := newBucket(t, s), harness.SDK(s.S3), "tone.wav"
	wav := append([]byte("RIFF\x64\x1f\x00\x00WAVEfmt \x10\x00\x00\x00\x01\x00\x01\x00\x40\x1f\x00\x00\x40\x1f\x00\x00\x01\x00\x08\x00data\x40\x1f\x00\x00"), make([]byte, 8000)...) // one second of audio
	_, err := c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: bytes.NewReader(wav)})
	require.NoError(t, err)

	p := openConsole(t, s)
	p.script(`location.hash = '#/buckets/` + bucketID(t, s, bucket) + `/files'`)
	p.press(key)
	if got := p.script(`for (let i = 0; i < 600; i++) { const a = document.querySelector('audio'); if (a?.duration) return a.duration; await new Promise(w => setTimeout(w, 50)); }`); got != "1" {
		t.Errorf("the sound lasts %s seconds", got)
	}

	p.shows("Tags")
	p.script(`document.querySelector('[aria-label="Change tags"]').click()`)
	p.script(`document.querySelector('dialog textarea').value = 'team=maps\nyear=2026'`)
	p.press("Save")
	p.shows("team=maps, year=2026")
	tags, err := c.GetObjectTagging(t.Context(), &s3.GetObjectTaggingInput{Bucket: &bucket, Key: &key})
	require.NoError(t, err)
	if len(tags.TagSet) != 2 {
		t.Errorf("tags %v", tags.TagSet)
	}
}

// TestConsoleMovesNodes moves one node to a new zone with the form, and drags a second node into
// that zone.
func TestConsoleMovesNodes(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	p := openConsole(t, s)
	p.script(`location.hash = '#/layout'`)
	p.shows("can be used")
	if got := p.script(`return [...document.querySelectorAll('.node strong')].map(e => e.innerText).sort().join()`); got != `"Files,Metadata"` {
		t.Errorf("nodes that hold data: %s", got)
	}

	p.press("Change")
	p.script(`document.querySelector('dialog input').value = 'attic'`)
	p.press("Stage")
	p.shows("moves to attic")
	p.script(`const data = new DataTransfer(), send = (e, type) => e.dispatchEvent(new DragEvent(type, { bubbles: true, cancelable: true, dataTransfer: data }));
		const node = document.querySelector('.node[draggable=true]:not(.staged)'), attic = document.querySelector('[aria-label="Zone attic"]');
		send(node, 'dragstart');
		if (send(attic, 'dragover')) throw new Error('it cannot be dropped there');
		send(attic, 'drop');
		send(node, 'dragend');`)

	var l struct{ StagedRoleChanges []struct{ Zone string } }
	require.Eventually(t, "two staged changes", func() error {
		require.NoError(t, harness.AdminCall(s.Admin, "GET", "/v2/GetClusterLayout", nil, &l))
		return require.That(len(l.StagedRoleChanges) >= 2, "got %+v", l.StagedRoleChanges)
	}, require.During(harness.Context(t)))
	if len(l.StagedRoleChanges) != 2 || l.StagedRoleChanges[0].Zone != "attic" || l.StagedRoleChanges[1].Zone != "attic" {
		t.Errorf("staged: %+v", l.StagedRoleChanges)
	}
	require.Until(t, "the page shows both changes", func() bool {
		return p.script(`return document.querySelectorAll('.node.staged').length`) == "2"
	})
	p.press("Revert")
	p.shows("Staged changes reverted.")
}

// TestConsoleGrantsAFolder creates an access key for one folder on the bucket's page, and checks
// that a user who signs in with the key sees the folder. A right-to-left override in a file name
// must not reverse the surrounding text.
func TestConsoleGrantsAFolder(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	bucket, c := newBucket(t, s), harness.SDK(s.S3)
	for _, key := range []string{"in/\u202egpj.exe", "out/other"} {
		_, err := c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader("text")})
		require.NoError(t, err)
	}

	p := openConsole(t, s)
	p.script(`location.hash = '#/buckets'`)
	p.press("Size") // sorting by size needs the sizes of all buckets
	p.shows(bucket)
	p.script(`location.hash = '#/buckets/` + bucketID(t, s, bucket) + `'`)
	p.shows("Grant access")
	p.press("New key")
	p.shows("Only this folder")
	p.script(`const [name, , , folder] = document.querySelectorAll('dialog input'); name.value = 'scanner'; folder.value = 'in'`)
	p.press("Create")
	p.shows("Secret key")
	secret := p.script(`return document.querySelector('dialog pre').innerText.match(/(?:Access|Secret) key +(\S+)/g).map(t => t.split(/ +/).at(-1)).join()`)
	p.press("Done")
	p.shows("read, write in in/")
	id, key, _ := strings.Cut(strings.Trim(secret, `"`), ",")
	p.press("Sign out")
	p.shows("Your files")
	p.script(`const [id, secret] = document.querySelectorAll('form input'); id.value = '` + id + `'; secret.value = '` + key + `'; id.form.requestSubmit()`)
	p.shows(bucket + "/in/")
	p.script(`document.querySelector('td a').click()`)
	p.shows("U+202E")
	p.script(`document.querySelector('td button').click()`)
	p.shows("Close") // waits for the preview, so that the next click hits the preview's Share button instead of the row's
	p.press("Share")
	p.shows("scanner, is deleted or loses access")
	link := p.script(`return document.querySelector('dialog:last-of-type pre').innerText`)
	resp, err := http.Get(strings.Trim(strings.ReplaceAll(link, `\u0026`, "&"), `"`))
	require.NoError(t, err)

	body, err := io.ReadAll(resp.Body)
	require.NoError(t, errors.Join(err, resp.Body.Close()))
	if string(body) != "text" {
		t.Errorf("the link %s gives %s", link, body)
	}
}
