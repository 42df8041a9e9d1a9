//go:build compose

package compose

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/e2e/manual"
	"hangar.example/hangar.git/tests/harness"
)

// textStyle matches the escape sequences that make progress lines bold.
var textStyle = regexp.MustCompile(`\x1b\[\d*m`)

// checkGuide compares the output of a command with a page of the guide. The page's recipe in
// tests/e2e/manual/testdata/pages.sh lists the same commands.
func (d *deployment) checkGuide(page, command, printed string) {
	d.t.Helper()
	if err := manual.Compare(manual.Page(d.t, "guide/"+page), command, textStyle.ReplaceAllString(printed, "")); err != nil {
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

	const keyEnv = "exec -T cli hangar key env default"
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

// TestDeploymentScalesByHand runs the commands of "Scaling by hand" in docs/reference/compose.md.
func TestDeploymentScalesByHand(t *testing.T) {
	steps := manual.Steps(manual.Page(t, "reference/compose"))
	find := func(prefix string) int {
		i := slices.IndexFunc(steps, func(s manual.Step) bool { return strings.HasPrefix(s.Command, prefix) })
		if i < 0 {
			t.Fatalf("the page has no command that begins with %q", prefix)
		}
		return i
	}
	function, add, remove := steps[find("hangar()")], find("./generate.sh 3 4"), find("hangar layout resize --yes --remove")

	d := start(t)
	check := d.seed()
	name, args := composeCommand(nil)
	compose := strings.Join(append([]string{name}, args...), " ")
	run := func(steps []manual.Step) {
		for _, s := range steps {
			script := strings.ReplaceAll(function.Command+"\n"+s.Command, "docker compose", compose)
			d.run("env", "-C", d.file("."), "bash", "-c", script)
		}
	}

	d.underLoad("adding blocks-4", func() { run(steps[add:remove]) })
	d.checkSize(map[string]int{"blocks": 4})
	d.underLoad("removing blocks-4", func() { run(steps[remove : remove+1]) })
	d.checkSize(map[string]int{"blocks": 3})
	check()
}
