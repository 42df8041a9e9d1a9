package e2e

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"hangar.example/hangar.git/tests/harness"
)

// TestImportFromRunningMinIO covers invented ETags, and the settings that only MinIO has.
func TestImportFromRunningMinIO(t *testing.T) {
	t.Parallel()
	v := newMinIOVolume(t, "d1", "AWS_ACCESS_KEY_ID=root-user", "AWS_SECRET_ACCESS_KEY=root-password")
	to := harness.Start(t)
	v.startMinIO("--no-compat")
	v.admin(`mb m/plain m/rules
		quota set m/plain --size 1GiB
		anonymous set download m/plain
		version enable m/rules --excluded-prefixes tmp/
		ilm rule add m/rules --noncurrent-expire-newer 3 --size-gt 1MiB
		ilm rule add m/rules --expire-days 30 --expire-all-object-versions --prefix logs/ --tags a=b`)

	v.put("plain", "=1+1", "small")
	inParts(v.ctx, t, v.root, "plain", "parts", "")
	run := func(exit int, want string, args ...string) {
		t.Helper()
		v.hangar(exit, want, append([]string{"import", "http://" + v.addr, "--data", to.Dir}, args...)...)
	}
	run(6, "not taken over", "--strict", "--report", v.mc+"/report")
	report, err := os.ReadFile(v.mc + "/report")
	for _, want := range []string{"plain,'=1+1,", "also covers tmp/", "ExpiredObjectAllVersions is not supported"} {
		if !strings.Contains(string(report), want) {
			t.Errorf("the report lacks %q: %v\n%s", want, err, report)
		}
	}

	v.hangar(0, `"keepNoncurrent": 3`, "bucket", "info", "rules", "--json", "--data", to.Dir)
	v.hangar(0, `"maxSize": 1073741824`, "bucket", "info", "plain", "--json", "--data", to.Dir)
	hangar := minioVolume{ctx: v.ctx, addr: strings.TrimPrefix(to.S3, "http://")}
	before := hangar.status("/plain/parts")
	v.admin("anonymous set none m/plain")
	run(0, `"alreadyThere": 2`, "--json")
	if after := hangar.status("/plain/parts"); before != http.StatusOK || after != http.StatusForbidden {
		t.Errorf("anonymous clients get %d with MinIO's policy, and %d after its removal", before, after)
	}
}
