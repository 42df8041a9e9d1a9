package e2e

import (
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

func (v *minioVolume) fill(objects, size int) (facts drills.Facts) {
	require.NoError(v.t, facts.CreateBucket(v.ctx, v.root, harness.Bucket))
	for i := range objects {
		body := make([]byte, size)
		rand.Read(body)
		require.NoError(v.t, facts.Put(v.ctx, v.root, fmt.Sprint(i), string(body)))
	}
	return facts
}

// startWithout replaces the container of a killed server, and loses one drive.
func (v *minioVolume) startWithout(drive string) *harness.Process {
	require.NoError(v.t, os.RemoveAll(v.home))
	require.NoError(v.t, os.Rename(drive, drive+"-lost"))
	require.NoError(v.t, os.Mkdir(drive, 0o700))
	return v.awaitLog(v.startHangar(), "Hangar is ready")
}

func TestTakeoverKeepsRedundancy(t *testing.T) {
	t.Parallel()
	v := newMinIOVolume(t, "d{1...4}")
	p := v.startMinIO()
	facts := v.fill(12, 200_000)
	p.Stop()
	v.awaitLog(v.startHangar(), "Hangar is ready").Kill()

	p = v.startWithout(v.dir + "/d1")
	require.NoError(t, facts.Check(v.ctx, v.root))
	v.hangar(6, "--accept-no-redundancy", "minio", "cleanup", "--yes", "--force")
	v.hangar(0, "complete", "disk", "replace", v.dir+"/d1")
	v.hangar(0, "are deleted", "minio", "cleanup", "--yes", "--force")
	p.Kill()

	v.startWithout(v.dir + "/d3")
	require.NoError(t, facts.Check(v.ctx, v.root))
}

func TestTakeoverWithSpaceForOneCopy(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}

	v := newMinIOVolume(t, "d{1...4}", "HANGAR_BLOCKS_RESERVE_MIB=1000")
	for i := 1; i <= 4; i++ { // MinIO takes 20 MiB of each drive, and each copy takes 10
		drive := fmt.Sprint(v.dir, "/d", i)
		harness.Command(t, nil, "mount", "--mkdir", "-t", "tmpfs", "-o", "size=1039m", "drive", drive)
		t.Cleanup(func() { harness.Command(t, nil, "umount", "--lazy", drive) })
	}

	p := v.startMinIO()
	facts := v.fill(160, 256<<10)
	p.Stop()
	refused := v.startHangar()
	if status, err := refused.Wait(time.Minute); err != nil || status == 0 || !strings.Contains(refused.Output(), "start with HANGAR_DISK_COPIES=1") {
		t.Fatalf("exit status %d, %v:\n%s", status, err, refused.Output())
	}
	p = v.awaitLog(v.startHangar("HANGAR_DISK_COPIES=1"), "Hangar is ready")

	v.hangar(6, "--accept-no-redundancy", "minio", "cleanup", "--yes")
	v.hangar(0, "are deleted", "minio", "cleanup", "--yes", "--accept-no-redundancy")
	v.hangar(0, "complete", "disk", "copies", "2")
	harness.Command(t, nil, "mv", v.dir+"/d2/.hangar", v.dir+"/d2/.lost")
	p.Kill()
	v.awaitLog(v.startHangar(), "Hangar is ready")
	require.NoError(t, facts.Check(v.ctx, v.root))
}

// TestSpreadStoreBecomesRedundant converts the layout on the drives that release 1.0 has made.
func TestSpreadStoreBecomesRedundant(t *testing.T) {
	t.Parallel()
	v := newMinIOVolume(t, "d{1...3}")
	folders := []string{v.dir + "/d2/.hangar-blocks", v.dir + "/d3/.hangar-blocks"}
	for _, dir := range folders {
		require.NoError(t, os.MkdirAll(dir, 0o700))
	}
	require.NoError(t, os.MkdirAll(v.dir+"/d1/.hangar", 0o700))
	p := v.awaitLog(v.startHangar("HANGAR_BLOCKS_DATA_DIRS=main,"+strings.Join(folders, ",")), "Hangar is ready")
	facts := v.fill(12, 200_000)
	p.Stop()
	v.awaitLog(v.startHangar(), "start with HANGAR_DISK_COPIES=2").Stop()

	v.awaitLog(v.startHangar("HANGAR_DISK_COPIES=2"), "Hangar is ready").Kill()
	p = v.awaitLog(v.startHangar(), "Hangar is ready")
	v.hangar(0, "complete", "disk", "copies", "2")
	p.Stop()
	v.startWithout(v.dir + "/d1")
	require.NoError(t, facts.Check(v.ctx, v.root))
}
