// Package console is the web interface of a cluster: its static files, its sessions, and the
// signatures and response headers of its S3 requests. The pages use the Admin API and S3 like
// any other client.
package console

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"errors"
	"mime"
	"path"
	"strings"
)

//go:embed assets
var assets embed.FS

// File is a static file of the console.
type File struct {
	Type string
	// Plain is the file's content, and Gzipped is the same content compressed.
	Plain, Gzipped []byte
	// ETag is derived from the content.
	ETag string
}

// Files returns all static files by their path below /console/. The path of the main page is "".
func Files() (map[string]*File, error) {
	all := map[string]*File{}
	entries, err := assets.ReadDir("assets")
	for _, entry := range entries {
		name := entry.Name()
		text, err := assets.ReadFile("assets/" + name)
		if err != nil {
			return nil, err
		}

		kind := mime.TypeByExtension(path.Ext(name))
		if strings.HasSuffix(name, ".js") {
			kind = "text/javascript; charset=utf-8" // overrides the system's MIME table, which may be wrong
		}

		var packed bytes.Buffer
		z, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // fails only for an invalid level
		_, err = z.Write(text)
		if err := errors.Join(err, z.Close()); err != nil {
			return nil, err
		}

		sum := sha256.Sum256(text)
		all[strings.TrimSuffix(name, "index.html")] = &File{kind, text, packed.Bytes(), `"` + hex.EncodeToString(sum[:8]) + `"`}
	}
	return all, err
}

// Policy is the Content-Security-Policy of the console: the page loads nothing from another origin.
// Objects are also served from the console's origin, and ResponseHeader keeps objects from loading
// as scripts or style sheets.
const Policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; media-src 'self'; frame-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
