package console

import (
	"net/url"
	"strings"
	"testing"
	"time"
)

// TestConsoleLoadsOverASlowUplink bounds the compressed transfer. A server at home sends the console
// through its uplink, and a first visit of all pages should not wait for more than two seconds in all.
func TestConsoleLoadsOverASlowUplink(t *testing.T) {
	const uplinkBitsPerSecond, maxSeconds = 1_000_000, 2
	files, err := Files()
	if err != nil {
		t.Fatal(err)
	}
	if files[""] == nil || !strings.Contains(string(files[""].Plain), "app.js") {
		t.Error("there is no main page that loads app.js")
	}

	size := 0
	for _, f := range files {
		size += len(f.Gzipped)
	}
	t.Logf("%d files of %d compressed bytes", len(files), size)
	if limit := uplinkBitsPerSecond / 8 * maxSeconds; size > limit {
		t.Errorf("got a transfer of %d bytes, want at most %d", size, limit)
	}
}

func TestSessions(t *testing.T) {
	now := time.Now()
	secrets := map[string]string{"GK.1": "s"}
	secretOf := func(s Session) string { return secrets[s.ID] }
	text := Session{Kind: ByKey, ID: "GK.1", Expires: now.Add(time.Hour)}.Encode("s")
	if s, ok := Open(text, now, secretOf); !ok || s.Kind != ByKey || s.ID != "GK.1" {
		t.Errorf("got %+v %t; want a session of key GK.1", s, ok)
	}

	for name, change := range map[string]func() (string, time.Time){
		"ended":           func() (string, time.Time) { return text, now.Add(2 * time.Hour) },
		"clock was ahead": func() (string, time.Time) { return text, now.AddDate(-10, 0, 0) },
		"another kind":    func() (string, time.Time) { return "admin" + strings.TrimPrefix(text, "key"), now },
		"nothing":         func() (string, time.Time) { return "", now },
		"another secret":  func() (string, time.Time) { secrets["GK.1"] = "new"; return text, now },
		"deleted":         func() (string, time.Time) { delete(secrets, "GK.1"); return text, now },
	} {
		if name == "deleted" {
			secrets["GK.1"] = "s"
		}
		changed, at := change()
		if _, ok := Open(changed, at, secretOf); ok {
			t.Errorf("%s: it is still good", name)
		}
		secrets["GK.1"] = "s"
	}
}

func TestPresignedURLs(t *testing.T) {
	key := Credentials{AccessKeyID: "GK1", SecretAccessKey: "s"}
	link, err := Presign(t.Context(), "http://s3.test:3900", "hangar", "http://console.test", key, S3Request{Method: "PUT", Bucket: "photos", Key: "a b/ü+%.txt", Query: map[string]string{"partNumber": "1"}}, time.Now())
	if err != nil {
		t.Fatal(err)
	}

	u, err := url.Parse(link)
	if err != nil || u.EscapedPath() != "/photos/a%20b/%C3%BC%2B%25.txt" || u.Query().Get("X-Amz-Expires") != "3600" || u.Query().Get(OriginParam) != "http://console.test" {
		t.Errorf("%s: %v", link, err)
	}

	link, err = Presign(t.Context(), "http://s3.test:3900", "hangar", "", key, S3Request{Method: "PUT", Bucket: "b", Key: "k", CRC32: "AAAAAA=="}, time.Now())
	if err != nil || !strings.Contains(link, "x-amz-checksum-crc32&") || strings.Contains(link, "AAAAAA") { // the checksum must stay a signed header, which buckets with Object Lock require
		t.Errorf("%s: %v", link, err)
	}

	for _, a := range []S3Request{{Method: "PATCH"}, {Method: "GET", Seconds: 1 << 30}, {Method: "GET", Seconds: -1}} {
		if _, err := Presign(t.Context(), "http://s3.test", "hangar", "", key, a, time.Now()); err == nil {
			t.Errorf("%+v is signed", a)
		}
	}
}
