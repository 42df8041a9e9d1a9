//go:build compose

package compose

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

var rotationSteps = regexp.MustCompile("\\| Compose cluster \\| `docker compose exec (.*?)`")

// TestDeploymentReplacesItsAdminToken follows "Replace the admin token" in docs/reference/access.md.
func TestDeploymentReplacesItsAdminToken(t *testing.T) {
	page := require.Value(os.ReadFile(root + "/docs/reference/access.md"))(t)
	steps := rotationSteps.FindStringSubmatch(string(page))
	if steps == nil {
		t.Fatal("docs/reference/access.md has no steps for the Compose cluster")
	}

	d := newHosts(t, 1)[0]
	d.makeUp()
	d.connect()
	old := d.access.AdminToken
	d.compose(strings.Fields("exec -T " + steps[1])...)

	for _, admin := range []string{"admin-1", "admin-2"} {
		listKeys := func(args ...string) (string, error) {
			name, all := d.composeArgs(append([]string{"run", "--rm", "hangar", "key", "list", "--endpoint", "https://" + admin + ":3903"}, args...))
			return d.command(name, all...)
		}
		require.Eventually(t, admin+" accepts the stored token", func() error {
			_, err := listKeys()
			return err
		}, require.Every(time.Second))

		out, err := listKeys("--token", old)
		if err == nil || !strings.Contains(out, "the admin token is wrong") {
			t.Errorf("%s with the old token: got %q, want a refusal", admin, out)
		}
	}
}
