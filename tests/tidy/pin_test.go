package tidy

import (
	"os"
	"os/exec"
	"regexp"
	"testing"
)

// TestThePinnedClientIsThisOne checks that go.mod names a commit whose client/ equals the current
// one. Outside a checkout, `go install` takes the client from that commit.
func TestThePinnedClientIsThisOne(t *testing.T) {
	mod, err := os.ReadFile(root + "/go.mod")
	if err != nil {
		t.Fatal(err)
	}

	pin := regexp.MustCompile(regexp.QuoteMeta(module+"client") + ` v\S+-([0-9a-f]{12})\n`).FindSubmatch(mod)
	if pin == nil {
		t.Fatal("go.mod pins no commit of the client: run make pin")
	}

	commit := string(pin[1])
	if err := exec.CommandContext(t.Context(), "git", "-C", root, "cat-file", "-e", commit+"^{commit}").Run(); err != nil {
		t.Skipf("no history here that has %s", commit)
	}

	changed, err := exec.CommandContext(t.Context(), "git", "-C", root, "diff", "--stat", commit, "--", "client").CombinedOutput()
	if err != nil {
		t.Fatalf("git diff: %v\n%s", err, changed)
	}
	if len(changed) > 0 {
		t.Errorf("client/ has changed since %s: commit it, then run make pin\n%s", commit, changed)
	}
}
