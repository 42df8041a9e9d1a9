package answers

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// TestReplayDetectsDifferences checks that Replay reports every extra, missing or wrong part of a response, and
// nothing else.
func TestReplayDetectsDifferences(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		h := w.Header()
		h.Set("Server", "a test")
		h.Set("X-Amz-Request-Id", "1")
		h.Set("X-Amz-Id-2", "2")
		h.Set("X-Amz-Meta-Colour", "blue")
		h.Set("Content-Type", "application/xml")
		fmt.Fprint(w, `<?xml version="1.0"?><Box xmlns="`+s3Namespace+`"><Time>2026-01-02T03:04:05.000Z</Time>`+
			`<Thing><Name>a</Name><Size>1</Size></Thing><Thing><Name>b</Name><Size>2</Size></Thing><Twin>b</Twin></Box>`)
	}))
	defer server.Close()

	service := &Service{Endpoint: server.URL, Region: "here", Client: server.Client(), Keys: map[string]aws.Credentials{"": {AccessKeyID: "k", SecretAccessKey: "s"}}}
	for name, c := range map[string]struct {
		answer string
		wrong  []string
	}{
		"whole":      {"Box\n  Time {time}\n  Thing\n    Name a\n    Size 1\n  Thing\n    Name {twin}\n    Size 2\n  Twin {twin}", nil},
		"open":       {"X-Amz-Meta-Colour: blue\nBox\n  Thing/Name a\n  Thing/Name b\n  ...", nil},
		"status":     {"", nil},
		"header":     {"X-Amz-Meta-Size: large\nBox\n  ...", []string{"X-Amz-Meta-Colour: one too many", `X-Amz-Meta-Size: "", want "large"`}},
		"text":       {"Box\n  Time {date}\n  Twin c\n  ...", []string{"Box/Time: ", `Box/Twin: "b", want "c"`}},
		"missing":    {"Box\n  Colour blue\n  ...", []string{`Box/Colour: missing, want "blue"`}},
		"too many":   {"Box\n  Thing/Name a\n  Twin b\n  ...", []string{"Box/Thing: one too many"}},
		"unknown":    {"Box\n  Twin b", []string{"Box/Time: one too many", "Box/Thing: one too many", "Box/Thing: one too many"}},
		"order":      {"Box\n  Thing/Name b\n  Thing/Name a\n  ...", []string{`Thing/Name: "a", want "b"`, `Thing/Name: "b", want "a"`}},
		"other twin": {"Box\n  Thing/Name {twin}\n  Thing/Name b\n  Twin {twin}\n  ...", []string{`Box/Twin: "b", want "a"`}},
		"root":       {"Bag", []string{"the element is Box"}},
		"no content": {"|", []string{"the body is "}},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "case.txt")
			if err := os.WriteFile(file, []byte("== One\nGET thing\n200\n"+c.answer+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}

			cases, err := ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}

			err = service.Replay(t.Context(), &cases[0], map[string]string{"bucket": "b"})
			if (err == nil) != (c.wrong == nil) {
				t.Fatalf("found %v, want %q", err, c.wrong)
			}
			if err == nil {
				return
			}

			found, _, _ := strings.Cut(err.Error(), "\n  the answer was")
			lines := strings.Split(found, "\n")[1:]
			if len(lines) != len(c.wrong) {
				t.Fatalf("found %q, want %q", lines, c.wrong)
			}

			for i, want := range c.wrong {
				if !strings.Contains(lines[i], want) {
					t.Errorf("found %q, want %q", lines[i], want)
				}
			}
		})
	}
}
