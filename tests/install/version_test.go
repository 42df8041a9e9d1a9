package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/tests/harness"
)

// TestVersionOfACheckout checks that only a clean checkout of the tagged commit gets the bare
// release number.
func TestVersionOfACheckout(t *testing.T) {
	t.Parallel()
	const script, source = "deploy/packages/describe.sh", "internal/lifecycle/version.go"
	o := &outside{t: t, dir: t.TempDir(), env: []string{
		"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1",
		"GIT_AUTHOR_NAME=test", "GIT_AUTHOR_EMAIL=test@localhost", "GIT_COMMITTER_NAME=test", "GIT_COMMITTER_EMAIL=test@localhost",
	}}
	for _, name := range []string{script, source} {
		o.run("install", "-D", filepath.Join(harness.Root(t), name), name)
	}
	check := func(state, checkout, suffix string) {
		t.Helper()
		if got, want := strings.TrimSpace(o.run("bash", filepath.Join(checkout, script))), lifecycle.Release+suffix; got != want {
			t.Errorf("%s: the version is %s, want %s", state, got, want)
		}
	}
	commit := func() (hash string) {
		o.run("git", "commit", "--quiet", "--all", "--message=change")
		return o.run("git", "rev-parse", "HEAD")[:8]
	}
	check("without git", ".", "-dev")

	o.write("file", "first")
	o.run("git", "init", "--quiet")
	o.run("git", "add", ".")
	first := commit()
	o.run("git", "tag", "v0.0.1")
	check("with the tag of another version", ".", "-dev.1-g"+first)
	o.run("git", "tag", "v"+lifecycle.Release)
	check("tagged", ".", "")
	o.write("file", "second")
	check("tagged and modified", ".", "-dev.1-g"+first+"-dirty")
	second := commit()
	check("after the tag", ".", "-dev.2-g"+second)
	o.run("git", "clone", "--quiet", "--depth=1", "file://"+o.dir, "shallow")
	check("in a shallow clone", "shallow", "-dev-g"+second)
}

// TestPackageVersions checks the conversion to each package format. Where dpkg is installed, it
// confirms that each version is an upgrade of the one before.
func TestPackageVersions(t *testing.T) {
	t.Parallel()
	o := &outside{t: t, dir: harness.Root(t), env: os.Environ()}
	_, noDpkg := exec.LookPath("dpkg")
	previous := "0"
	for _, c := range []struct{ version, deb, apk string }{
		{"v0.0.1519-gaa9e205f", "0.0.1519+gaa9e205f", "0.0.1519"},
		{"1.0.0-dev.999-gffffffff", "1.0.0~dev999+gffffffff", "1.0.0_pre999"},
		{"1.0.0-dev.1847-g9ffce6e3-dirty", "1.0.0~dev1847+g9ffce6e3.dirty", "1.0.0_pre1847"},
		{"v1.0.0-rc1", "1.0.0~rc1", "1.0.0_rc1"},
		{"1.0.0", "1.0.0", "1.0.0"},
		{"v1.0.0-5-gabc", "1.0.0+5.gabc", "1.0.0_p5"},
		{"1.0.1-dev.1900-g00000000", "1.0.1~dev1900+g00000000", "1.0.1_pre1900"},
	} {
		for format, want := range map[string]string{"deb": c.deb, "apk": c.apk} {
			if got := strings.TrimSpace(o.run("deploy/packages/version.sh", format, c.version)); got != want {
				t.Errorf("%s for %s is %s, want %s", c.version, format, got, want)
			}
		}
		if noDpkg == nil {
			o.run("dpkg", "--compare-versions", previous, "lt", c.deb)
		}
		previous = c.deb
	}
}
