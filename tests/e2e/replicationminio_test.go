package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestReplicationToMinIO replicates buckets to the real MinIO. Replication is configured both with
// hangar commands and with mc.
func TestReplicationToMinIO(t *testing.T) {
	t.Parallel()
	onlyWithAllClients(t)
	program, err := exec.LookPath("minio")
	if err != nil {
		t.Skip("MinIO's server is not installed: run `make clients`")
	}

	_, minio := startMinIO(harness.Context(t), t, program, t.TempDir())
	home, s3Addr, admin := t.TempDir(), harness.FreeAddr(t), harness.FreeAddr(t)
	p := harness.Run(t, []string{
		"HOME=" + home, "MINIO_ROOT_USER=root", "MINIO_ROOT_PASSWORD=password", "HANGAR_ADMIN_TOKEN=" + harness.AdminToken,
	}, harness.Bin(t, "hangar"), "minio", "server", t.TempDir(), "--address", s3Addr, "--console-address", admin)
	p.AwaitHealthy("http://" + s3Addr + "/minio/health/cluster")
	hangar := harness.SDKWithKey("http://"+s3Addr, "root", "password")
	run := func(name string, ours, theirs int, test func(t *testing.T, from, to *side)) {
		t.Run(name, func(t *testing.T) {
			test(t, newSide(t, hangar, "http://"+admin, name, ours), newSide(t, minio, "", name+"-copy", theirs))
		})
	}

	run("everything", withLocks, withLocks, func(t *testing.T, from, to *side) { copiesEverything(t, from, to, newWire(t, to.endpoint())) })
	run("history", withLocks, withLocks, func(t *testing.T, from, to *side) {
		w := newWire(t, to.endpoint())
		w.plain.Store(true)
		copiesEverything(t, from, to, w)
	})

	run("latest", withVersions, withoutVersions, copiesLatest)
	run("many", withVersions, withVersions, copiesManyPages)
	run("parts", withVersions, withVersions, goesOnWithParts)
	run("by-mc", withoutVersions, withVersions, func(t *testing.T, from, to *side) { replicatesByMC(t, from, to, home) })
}

func replicatesByMC(t *testing.T, from, to *side, home string) {
	env := append(harness.ClientEnv(home, from.endpoint()), "MC_CONFIG_DIR="+filepath.Join(home, "mc"))
	mc := func(want, command string) {
		t.Helper()
		want, fails := strings.CutPrefix(want, "!")
		out, err := harness.TryCommand(t, env, "mc", append([]string{"--no-color"}, strings.Fields(command)...)...)
		if err != nil {
			out += err.Error()
		}
		if (err != nil) != fails || !strings.Contains(out, want) {
			t.Fatalf("mc %s: %s, want %q", command, out, want)
		}
	}
	remote := func(s *side) string {
		return strings.Replace(s.endpoint(), "://", "://"+s.key().AccessKeyID+":"+s.key().SecretAccessKey+"@", 1) + "/" + s.bucket
	}
	ours := "hangar/" + from.bucket
	mc("Added", "alias set hangar "+from.endpoint()+" root password")
	mc("Added", "alias set minio "+to.endpoint()+" minioadmin minioadmin")
	mc("Added", "admin user add hangar app app-secret")
	mc("Attached", "admin policy attach hangar readwrite --user app")
	mc("Added", "alias set app "+from.endpoint()+" app app-secret")
	mc("!Access Denied", "replicate add app/"+from.bucket+" --remote-bucket "+remote(to))

	from.put("before-versions", "0")
	from.keepVersions()
	from.put("there", "1")
	mc("applied", "replicate add "+ours+" --id all --priority 1 --bandwidth 100M --remote-bucket "+remote(to))
	from.put("there", "2", func(in *s3.PutObjectInput) { in.Tagging = aws.String("a=b") })
	from.remove("there", nil)
	from.agree(to, true, "after mc replicate add")
	mc("applied", "replicate add "+ours+"/docs --id tagged --priority 2 --tags a=b --replicate existing-objects --remote-bucket "+remote(to))
	mc("Tags: a=b", "replicate ls "+ours)
	from.await("counted", func(s targetStatus) bool { return s.CopiedVersions == 3 })
	mc("3 objects", "replicate status "+ours)
	mc("online", "replicate status "+ours)
	mc("applied", "replicate update "+ours+" --id tagged --state disable")
	mc("removed", "replicate rm "+ours+" --id tagged")

	mc("applied", "replicate add minio/"+to.bucket+" --remote-bucket "+remote(from))
	back := to.put("from-minio", "3")
	require.Eventually(t, "MinIO's version arrives", func() error {
		_, err := from.HeadObject(from.ctx, &s3.HeadObjectInput{Bucket: &from.bucket, Key: aws.String("from-minio"), VersionId: back})
		return err
	})
	from.put("from-minio", "4")
	from.agree(to, true, "in both directions")
	from.await("known to replicate back", func(s targetStatus) bool { return s.Mutual })

	mc("removed", "replicate rm "+ours+" --all --force")
	from.says("No rule of the bucket names the target", "status")
}
