package bucketcmd

import (
	"io"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func TestBucketShowsWhoMayUseItFromAPage(t *testing.T) {
	page := terminal.NewPage(io.Discard, false, time.Now())
	printBucket(page, adminv2.BucketInfo{CORSRules: []adminv2.CORSRule{
		{AllowedOrigin: []string{"https://app.example.org", "http://localhost:5173"}, AllowedMethod: []string{"GET", "PUT"}},
		{AllowedOrigin: []string{"*"}, AllowedMethod: []string{"GET"}},
	}})
	for _, want := range []string{"GET, PUT from https://app.example.org, http://localhost:5173\n", "GET from *\n"} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("no %q in:\n%s", want, page)
		}
	}
}
