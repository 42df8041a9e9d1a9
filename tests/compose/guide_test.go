//go:build compose

package compose

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/tests/e2e/manual"
	"hangar.example/hangar.git/tests/harness"
)

// textStyle matches the escape sequences that make progress lines bold.
var textStyle = regexp.MustCompile(`\x1b\[\d*m`)

// checkGuide compares the output of a command with a page of the guide. The page's recipe in
// tests/e2e/manual/testdata/pages.sh lists the same commands.
func (d *deployment) checkGuide(page, command, printed string) {
	d.t.Helper()
	if err := manual.Compare(manual.Guide(d.t, page), command, textStyle.ReplaceAllString(printed, "")); err != nil {
		d.t.Errorf("%s.md: %v", page, err)
	}
}

// storeFirstFile runs the commands of "Store a file" in docs/guide/compose.md.
func (d *deployment) storeFirstFile(t *testing.T) {
	aws := harness.Program(t, "aws")
	shell := func(script string) string {
		out, err := d.command("env", "-C", d.file("."), "PATH="+filepath.Dir(aws)+":"+os.Getenv("PATH"), "no_proxy=*", "bash", "-ec", script)
		require.NoError(t, err)
		return out
	}

	const keyEnv = "run --rm -T hangar key env default"
	name, args := composeCommand([]string{keyEnv})
	exports := shell(name + " " + strings.Join(args, " ") + " 2>/dev/null") // without the progress of Compose
	d.checkGuide("compose", "docker compose "+keyEnv, exports)

	shell("echo 'Hello, Hangar' >hello.txt")
	for _, command := range []string{
		"aws --endpoint-url https://127.0.0.1:3900 s3 mb s3://photos",
		"aws --endpoint-url https://127.0.0.1:3900 s3 cp hello.txt s3://photos/",
		"aws --endpoint-url https://127.0.0.1:3900 s3 cp s3://photos/hello.txt -",
	} {
		d.checkGuide("compose", command, shell(exports+command))
	}
}
