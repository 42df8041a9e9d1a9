package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestFindingsDependOnTheTarget(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"go.mod":            {Data: []byte("module sample\n\ngo 1.26\n")},
		"a.go":              {Data: []byte("package sample\n\nimport \"syscall\"\n\nfunc F() error { return syscall.Kill(1, 0) }\n")},
		"a_darwin_test.go":  {Data: []byte("package sample\n\nimport \"fmt\"\n\nfunc g() string { return fmt.Sprintf(\"%d\", \"text\") }\n")},
		"a_freebsd_test.go": {Data: []byte("package sample\n\nvar _ = F\n")},
	})
	if err != nil {
		t.Fatal(err)
	}

	for target, want := range map[string]string{
		"windows/amd64": "undefined: syscall.Kill",
		"darwin/arm64":  "format %d has arg",
		"freebsd/amd64": "",
	} {
		findings, err := vetTarget(dir, target, []string{"./..."})
		got := strings.Join(findings, "\n")
		if err != nil || !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: found %q, want %q: %v", target, got, want, err)
		}
	}
}
