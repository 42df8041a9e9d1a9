package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestMCAdmin runs the `mc admin` commands that init containers and administrators commonly use.
func TestMCAdmin(t *testing.T) {
	t.Parallel()
	onlyWithAllClients(t)
	dir, home, addr := t.TempDir(), t.TempDir(), harness.FreeAddr(t)
	p := harness.Run(t, []string{"HOME=" + home, "MINIO_ROOT_USER=root", "MINIO_ROOT_PASSWORD=password"},
		harness.Bin(t, "hangar"), "minio", "server", dir, "--address", addr)
	p.AwaitHealthy("http://" + addr + "/minio/health/cluster")
	env := append(harness.ClientEnv(home, "http://"+addr), "MC_CONFIG_DIR="+filepath.Join(home, "mc"))
	reading := filepath.Join(home, "reading.json")
	require.NoError(t, os.WriteFile(reading, []byte(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:GetObject","s3:ListBucket"],"Resource":["arn:aws:s3:::photos","arn:aws:s3:::photos/*"]}]}`), 0o600))

	for _, c := range []struct{ want, command string }{
		{"Added", "alias set root http://" + addr + " root password"},
		{"1 drive online", "admin info root"},
		{"", "mb root/photos"},
		{"Added", "admin user add root app app-secret"},
		{"Attached", "admin policy attach root readwrite --user app"},
		{"readwrite", "admin user info root app"},
		{"Added", "alias set app http://" + addr + " app app-secret"},
		{"photos", "ls app"},
		{"", "cp " + reading + " app/photos/f"},
		{"download", "anonymous set download app/photos"},
		{"!Access Denied", "admin user list app"},
		{"Created", "admin policy create root reading " + reading},
		{"Added", "admin user add root eve eve-secret"},
		{"Added", "admin group add root guests eve"},
		{"Attached", "admin policy attach root reading --group guests"},
		{"guests", "admin policy entities root --policy reading"},
		{"Added", "alias set eve http://" + addr + " eve eve-secret"},
		{"s3:GetObject", "cat eve/photos/f"},
		{"!Insufficient permissions", "cp " + reading + " eve/photos/g"},
		{"Disabled", "admin user disable root eve"},
		{"!", "cat eve/photos/f"},
		{"ci-key", "admin accesskey create root app --access-key ci-key --secret-key ci-secret"},
		{"ci-key", "admin user svcacct list root app"},
		{"Added", "alias set ci http://" + addr + " ci-key ci-secret"},
		{"f", "ls ci/photos"},
		{"Successfully", "quota set root/photos --size 1MiB"},
		{"1.0 MiB", "quota info root/photos"},
		{"Removed", "admin user remove root app"},
		{"!", "ls ci/photos"},
		{"!hangar seal --help", "admin kms key status root"},
		{"!MINIO_REGION_NAME", "admin config set root region name=x"},
	} {
		want, fails := strings.CutPrefix(c.want, "!")
		out, err := harness.TryCommand(t, env, "mc", append([]string{"--no-color"}, strings.Fields(c.command)...)...)
		if err != nil {
			out += err.Error()
		}
		if (err != nil) != fails || !strings.Contains(out, want) {
			t.Errorf("mc %s: %s, want %q", c.command, out, c.want)
		}
	}
}
