package differential

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// setupJob uses each form of mc command that the job of MinIO's Helm chart has, and lifecycle rules.
const setupJob = `
fails() { if "$@"; then exit 1; fi; }
mc --insecure alias set s "$URL" "$NAME" "$SECRET"
fails mc stat s/photos
mc mb s/photos
mc version suspend s/photos
mc anonymous set none s/photos
for key in logs/a logs-old; do echo x | mc pipe s/photos/$key; done
mc rm -r --force s/photos/logs
mc ilm rule add --expire-days 7 s/photos/tmp/
mc ilm add --noncurrent-expire-newer 3 s/photos
mc ilm rule export s/photos >rules.json
mc ilm rule rm --all --force s/photos
mc ilm rule import s/photos <rules.json
fails mc admin policy info s reader
mc admin policy create s reader policy.json
fails mc admin user info s dora
printf 'dora\ndora-password\n' | mc admin user add s
mc admin policy attach s readwrite --user=dora
fails mc admin user svcacct info s dora-app
mc admin user svcacct add --access-key dora-app --secret-key app-password --policy policy.json s dora
mc admin user svcacct info s dora-app
`

func TestImageMCRunsSetupJobs(t *testing.T) {
	t.Parallel()
	v := newVolume(t)
	build := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-o", v.home+"/mc", "./tools")
	build.Dir = harness.Root(t) + "/deploy/images"
	build.Env = append(os.Environ(), "GOWORK=off")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the image's mc: %v\n%s", err, out)
	}
	require.NoError(t, os.WriteFile(v.home+"/policy.json", []byte(policy(rule("Allow", "s3:GetObject", "photos/*"))), 0o600))

	v.serveHangar()
	job := exec.CommandContext(t.Context(), "/bin/sh", "-exc", setupJob)
	job.Dir = v.home
	job.Env = []string{"HOME=" + v.home, "PATH=" + v.home, "URL=" + v.url, "NAME=" + root.name, "SECRET=" + root.secret}
	if out, err := job.CombinedOutput(); err != nil {
		t.Fatalf("the job ends with %v, want success:\n%s", err, out)
	}

	app := user{"dora-app", "app-password"}
	v.expect(200, app, call("GET", "/photos/logs-old", "", ""))
	v.expect(403, app, call("PUT", "/photos/new", "", "x"))
	v.expect(404, user{"dora", "dora-password"}, call("GET", "/photos/logs/a", "", ""))
	rules := v.send(root, call("GET", "/photos", "lifecycle=", "")).body
	for _, want := range []string{"<Prefix>tmp/<", "<Days>7<", "<NewerNoncurrentVersions>3<"} {
		if !strings.Contains(rules, want) {
			t.Errorf("want %s in the lifecycle rules:\n%s", want, rules)
		}
	}
}
