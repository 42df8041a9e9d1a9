package manual

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/tests/harness"
)

// programs lists the only binaries that a page's commands can run, so that no command installs or
// removes anything on the test machine.
var programs = strings.Fields("aws cat cp curl dd duplicity env gpg gpg-agent gpgconf grep head mkdir mv openssl python3 restic rm sed setpriv sha256sum sleep tail tar gzip chown cut install tee garage mc minio rclone")

// setupPrograms lists the other stores that the setup of a page starts.
var setupPrograms = map[string][]string{
	"guide/garage":            {"garage"},
	"guide/minio":             {"minio"},
	"guide/minio-drives":      {"minio", "mc"},
	"guide/minio-replication": {"minio"},
}

var pageRecipe = regexp.MustCompile(`(?m)^page:(\S+)\(\)`)

// pages returns the commands of each page that has commands, keyed by the page's path without .md.
func pages(t *testing.T) map[string][]Step {
	t.Helper()
	root, all := os.DirFS(harness.Root(t)), map[string][]Step{}
	read := func(path string, _ fs.DirEntry, err error) error {
		// The examples of cli.md are generated from the command definitions, and TestExamplesParse
		// checks them there.
		if err != nil || !strings.HasSuffix(path, ".md") || path == "docs/reference/cli.md" {
			return err
		}
		text, err := fs.ReadFile(root, path)
		if found := Steps(string(text)); len(found) > 0 {
			all[strings.TrimSuffix(strings.TrimPrefix(path, "docs/"), ".md")] = found
		}
		return err
	}

	for _, top := range []string{"README.md", "docs"} {
		if err := fs.WalkDir(root, top, read); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// TestManual runs the commands of every manual page in order, and compares their output with the
// page. With -v, each skipped command is listed with the reason.
func TestManual(t *testing.T) {
	t.Parallel()
	recipes, err := os.ReadFile("testdata/pages.sh")
	if err != nil {
		t.Fatal(err)
	}

	all, listed := pages(t), map[string]bool{}
	for _, recipe := range pageRecipe.FindAllStringSubmatch(string(recipes), -1) {
		listed[recipe[1]] = true
		if all[recipe[1]] == nil {
			t.Errorf("testdata/pages.sh lists %s, which has no commands", recipe[1])
		}
	}

	for page, typed := range all {
		t.Run(page, func(t *testing.T) {
			if !listed[page] {
				t.Fatalf("the page has commands: add page:%s() to testdata/pages.sh", page)
			}

			t.Parallel()
			words := slices.Clone(setupPrograms[page])
			for _, s := range typed {
				words = append(words, strings.Fields(s.Command)...)
			}
			for _, name := range programs {
				if name == "aws" || name == "curl" || slices.Contains(words, name) { // the setup of pages uses these two
					harness.Program(t, name)
				}
			}

			if err := read(t, "page:"+page, typed); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestManualTestDetectsErrors makes sure that TestManual can fail.
func TestManualTestDetectsErrors(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		recipe, command string
		ok              bool
	}{
		"a right command":            {":", "hangar plan 4 4 8", true},
		"an unknown flag":            {":", "hangar plan --no-such-flag", false},
		"a failure within a pipe":    {":", "hangar plan --no-such-flag | cat", false},
		"a program that installs":    {":", "apt --version", false},
		"an expected failure":        {"fails plan", "hangar plan --no-such-flag", true},
		"an unexpected success":      {"fails plan", "hangar plan 4 4 8", false},
		"a placeholder":              {":", "echo GK…", false},
		"an exception without a use": {"leave gone 'a reason'", "hangar plan 4 4 8", false},
	} {
		if err := read(t, c.recipe, []Step{{Command: c.command}}); (err == nil) != c.ok {
			t.Errorf("%s: got %v, want success: %t", name, err, c.ok)
		}
	}

	got := Steps("```sh\n# no command\na \\\n  b\ncat <<E\nx\nE\n```\n```console\n$ c '\n'\noutput\n```\n```\nA=b hangar server\n```\n```\noutput\n```\n")
	if want := []Step{{"a \\\n  b", ""}, {"cat <<E\nx\nE", ""}, {"c '\n'", "output\n"}, {"A=b hangar server", ""}}; !slices.Equal(got, want) {
		t.Errorf("commands are %q, want %q", got, want)
	}
}

// read runs commands through reader.sh with the named setup from pages.sh, and compares the output.
func read(t *testing.T, recipe string, steps []Step) error {
	t.Helper()
	// This server catches requests for other hosts, and commands that name no S3 endpoint.
	elsewhere := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("a command would have left this machine: %s %s%s", r.Method, r.Host, r.URL.Path)
		w.WriteHeader(http.StatusForbidden)
	}))
	defer elsewhere.Close()

	webhook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer webhook.Close()

	// Each machine takes five ports, which stay reserved until all pages have run.
	addresses := make([]string, harness.Size(50, 130))
	for i := range addresses {
		addresses[i] = harness.FreeAddr(t)
	}

	var typed, compared []string
	for i, s := range steps {
		typed = append(typed, s.Command)
		if s.Output != "" {
			compared = append(compared, strconv.Itoa(i))
		}
	}

	outputs := t.TempDir()
	home := t.TempDir()
	cmd := exec.Command("bash", append([]string{"testdata/reader.sh", recipe}, typed...)...)
	cmd.Env = append(harness.ClientEnv(home, elsewhere.URL), "PATH="+path(t), "LANG=C.UTF-8", "TMPDIR="+t.TempDir(),
		"http_proxy="+elsewhere.URL, "https_proxy="+elsewhere.URL, "no_proxy=127.0.0.1,localhost",
		"CHECKOUT="+harness.Root(t), "ADDRESSES="+strings.Join(addresses, " "), "WEBHOOK="+webhook.URL,
		"OUTPUTS="+outputs, "COMPARED="+strings.Join(compared, " "),
		"HANGAR_ADMIN_TOKEN="+harness.AdminToken, "LONG="+os.Getenv("HANGAR_LONG"))
	p, err := harness.Launch(t, cmd, (*exec.Cmd).Start)
	if err != nil {
		t.Fatal(err)
	}

	status, err := p.Wait(10 * time.Minute)
	if err != nil {
		p.Kill() // the servers end with their shell
		return fmt.Errorf("%w:\n%s", err, p.Output())
	}

	for line := range strings.Lines(p.Output()) {
		if note, found := strings.CutPrefix(line, "reader: "); found {
			t.Log(strings.TrimSpace(note))
		}
	}

	if status != 0 {
		out := p.Output()
		err = fmt.Errorf("a command failed:\n%s", out[max(0, len(out)-6000):])
	}
	return errors.Join(compareOutput(t, outputs, steps), err)
}

// path returns a directory for PATH, with links to Hangar's binaries and to the allowed programs.
func path(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	found := []string{harness.Bin(t, "hangar"), harness.Bin(t, "meta"), harness.Bin(t, "blocks")}
	for _, name := range programs {
		if program, ok := harness.FindProgram(t, name); ok {
			found = append(found, program)
		}
	}

	for _, program := range found {
		if err := os.Symlink(program, filepath.Join(dir, filepath.Base(program))); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
