package tidy

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"hangar.example/hangar.git/internal/test/require"
)

var (
	fencedCode = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	inlineCode = regexp.MustCompile("`[^`\n]*`")
	heading    = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	link       = regexp.MustCompile(`\[([^\]]*)\]\(([^)\s]+)\)`)
	// pageInSource matches a reference to a page of the manual in a message or a comment.
	pageInSource = regexp.MustCompile(`\bdocs/[\w/-]+\.md(#[\w-]+)?`)
	notInAnchor  = regexp.MustCompile(`[^\pL\pN _-]`)
)

// anchors returns the fragments that GitHub gives to the headings of a page.
func anchors(page string) (all []string) {
	seen := map[string]int{}
	for _, h := range heading.FindAllStringSubmatch(fencedCode.ReplaceAllString(page, ""), -1) {
		text := strings.ToLower(link.ReplaceAllString(h[1], "$1"))
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(text, ""), " ", "-")
		seen[anchor]++
		if seen[anchor] > 1 {
			anchor = fmt.Sprint(anchor, "-", seen[anchor]-1)
		}
		all = append(all, anchor)
	}
	return all
}

// targets returns the link targets in a file, as paths from the root of the repository.
func targets(name, text string) (all []string) {
	if path.Ext(name) != ".md" {
		return pageInSource.FindAllString(text, -1)
	}

	prose := inlineCode.ReplaceAllString(fencedCode.ReplaceAllString(text, ""), "")
	for _, l := range link.FindAllStringSubmatch(prose, -1) {
		switch target := l[2]; {
		case strings.Contains(target, ":"): // another site
		case strings.HasPrefix(target, "#"):
			all = append(all, name+target)
		default:
			all = append(all, path.Join(path.Dir(name), target))
		}
	}
	return all
}

func resolves(tree fs.FS, target string) bool {
	name, anchor, hasAnchor := strings.Cut(target, "#")
	if !hasAnchor || path.Ext(name) != ".md" {
		_, err := fs.Stat(tree, name)
		return err == nil
	}
	page, err := fs.ReadFile(tree, name)
	return err == nil && slices.Contains(anchors(string(page)), anchor)
}

func brokenLinks(t *testing.T, tree fs.FS) (broken []string) {
	t.Helper()
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && name != "." && (d.Name()[0] == '.' || slices.Contains([]string{"bin", "data", "node_modules", "testdata"}, d.Name())) {
			return fs.SkipDir
		}
		if !slices.Contains([]string{".md", ".go", ".js", ".yaml", ".sh"}, path.Ext(name)) || d.IsDir() || strings.HasSuffix(name, "_test.go") {
			return nil
		}

		text, err := fs.ReadFile(tree, name)
		for _, target := range targets(name, string(text)) {
			if !resolves(tree, target) {
				broken = append(broken, name+": "+target)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return broken
}

func TestLinksResolve(t *testing.T) {
	for _, l := range brokenLinks(t, os.DirFS(root)) {
		t.Errorf("%s does not exist", l)
	}
}

func TestGuideListsItsPages(t *testing.T) {
	const contents = "docs/guide/README.md"
	tree := os.DirFS(root)
	listed := targets(contents, string(require.Value(fs.ReadFile(tree, contents))(t)))
	for _, page := range require.Value(fs.Glob(tree, "docs/guide/*.md"))(t) {
		if page != contents && !slices.Contains(listed, page) {
			t.Errorf("want a link to %s in %s", page, contents)
		}
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	got := brokenLinks(t, fstest.MapFS{
		"README.md": {Data: []byte("[a](docs/a.md#the-x-flag-again) [b](docs/b.md) [c](https://example.org/c) `[d](d)`")},
		"docs/a.md": {Data: []byte("# The `x` flag, again\n```\n# comment\n```\n[up](../README.md) [here](#comment)")},
		"main.go":   {Data: []byte(`"see docs/a.md#gone, and docs/a.md."`)},
	})
	if want := []string{"README.md: docs/b.md", "docs/a.md: docs/a.md#comment", "main.go: docs/a.md#gone"}; !slices.Equal(got, want) {
		t.Errorf("broken links are %q, want %q", got, want)
	}
}
