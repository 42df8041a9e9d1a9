package differential

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

func TestTakeoverKeepsRestrictions(t *testing.T) {
	t.Parallel()
	boss, account := user{"boss", "boss-password"}, user{"account-of-root", "account-password"}
	read := call("GET", "/private/a", "", "")
	v := newVolume(t)
	rootGets := func(status int) {
		t.Helper()
		v.expect(status, root, read, call("GET", adminAPI+"groups", "", ""))
		v.expect(status, account, read)
		v.expect(200, boss, read)
	}

	v.serveMinIO()
	v.expect(200, root, call("PUT", "/private", "", ""), call("PUT", "/private/a", "", "private"),
		importIAM(t, "users.json", `{%q:{"secretKey":%q,"status":"enabled"}}`, boss.name, boss.secret),
		importIAM(t, "svcaccts.json", `{%q:{"accessKey":%[1]q,"secretKey":%q,"parent":%q,"status":"on","claims":{}}}`, account.name, account.secret, root.name),
		call("PUT", adminAPI+"set-user-or-group-policy", "isGroup=false&userOrGroup=boss&policyName=consoleAdmin", ""))
	v.runMC("admin config set root api root_access=off object_max_versions=5")
	rootGets(403)

	const accept = "HANGAR_MINIO_IGNORE=MINIO_API_OBJECT_MAX_VERSIONS"
	v.launch(nil, harness.Bin(t, "hangar"), "minio")
	if code := require.Value(v.process.Wait(time.Minute))(t); code == 0 || !strings.Contains(v.process.Output(), accept) {
		t.Fatalf("exit code %d, want a refusal that advises %s:\n%s", code, accept, v.process.Output())
	}
	v.process = nil
	v.serveHangar(accept)
	rootGets(403)

	// The state of an earlier release has no stored settings.
	stateFile := v.dataDir + "/.hangar/takeover.json"
	current := require.Value(os.ReadFile(stateFile))(t)
	var state map[string]any
	require.NoError(t, json.Unmarshal(current, &state))
	delete(state, "config")
	require.NoError(t, os.WriteFile(stateFile, require.Value(json.Marshal(state))(t), 0o600))
	v.serveHangar()
	rootGets(200)
	require.Eventually(t, "both restrictions to be problems", func() error {
		out := v.hangar("health", "--json")
		return require.That(strings.Contains(out, "root_access=off") && strings.Contains(out, "object_max_versions"), "health is %s", out)
	})

	require.NoError(t, os.WriteFile(stateFile, current, 0o600))
	v.serveHangar()
	if out := v.hangar("minio", "cleanup", "--yes"); !strings.Contains(out, "files are deleted") {
		t.Fatalf("want the cleanup to work without the root user:\n%s", out)
	}
	v.serveHangar()
	rootGets(403)
}
