package e2e

import (
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestSite deploys a static website with the AWS CLI and opens it in a browser.
func TestSite(t *testing.T) {
	t.Parallel()
	addr, home := harness.FreeAddr(t), t.TempDir()
	s := harness.Start(t, "HANGAR_WEB_ADDR="+addr, "HANGAR_WEB_ROOT_DOMAIN=.localhost")
	site := newBucket(t, s)
	for name, page := range map[string]string{
		"index.html":      `<title>Home</title><link rel="stylesheet" href="/look.css"><a href="/blog">Blog</a>`,
		"blog/index.html": `<title>Blog</title>A page of a folder`,
		"404.html":        `<title>Nothing here</title>`,
		"look.css":        `a { color: rgb(1, 2, 3) }`,
	} {
		writeFile(t, filepath.Join(home, "public", name), []byte(page))
	}
	env := harness.ClientEnv(home, s.S3)
	harness.Command(t, env, "aws", "--endpoint-url", s.S3, "s3", "sync", filepath.Join(home, "public"), "s3://"+site, "--delete")
	harness.Command(t, env, "aws", "--endpoint-url", s.S3, "s3", "website", "s3://"+site, "--index-document", "index.html", "--error-document", "404.html")

	url := "http://" + site + ".localhost:" + addr[strings.LastIndexByte(addr, ':')+1:]
	p := openPage(t)
	p.tab.Navigate(url)
	if got := p.script(`return document.title + ' ' + getComputedStyle(document.querySelector('a')).color`); got != `"Home rgb(1, 2, 3)"` {
		t.Errorf("the page is %s", got)
	}
	p.tab.Navigate(url + "/blog")
	p.shows("A page of a folder")

	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+"/none", nil)
	require.NoError(t, err)
	r.Host = site + ".localhost"
	resp, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer resp.Body.Close()
	if b, err := io.ReadAll(resp.Body); resp.StatusCode != http.StatusNotFound || !strings.Contains(string(b), "Nothing here") {
		t.Errorf("got %d %s, %v; want status 404 with the error page", resp.StatusCode, b, err)
	}
}
