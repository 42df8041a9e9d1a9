package e2e

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

func TestConsoleAccess(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	b := consoletest.Open(t)
	b.SignIn(s.Admin, harness.AdminToken)
	b.Visit("Buckets")
	b.Press("New bucket")
	b.Fill("Name", "backups")
	b.Fill("Object Lock: days for which new objects cannot be deleted", "30")
	b.Eval(`top().querySelector('[type=checkbox]').click();`) // creates a key
	b.Press("Create")
	b.Press("Done")
	b.Eval(`await until(() => location.hash.includes('/files'));`)
	hangarOn(t, s, 0, "access", "check", "backups", "write", "backups/a")
	hangarOn(t, s, 1, "access", "check", "backups", "s3:BypassGovernanceRetention", "backups/a")

	var before, after struct {
		ID       string
		Settings json.RawMessage
	}
	s.AdminCall(http.MethodGet, "/v2/GetBucketInfo?globalAlias=backups", nil, &before)
	s.AdminCall(http.MethodPost, "/v2/UpdateBucket?id="+before.ID, json.RawMessage(`{"settings":{
		"cors":[{"id":"app","allowedOrigins":["https://app.example.org"],"allowedMethods":["PUT","GET"],"exposeHeaders":["X-One"],"maxAgeSeconds":60}],
		"objectLock":{"default":{"mode":"GOVERNANCE","years":2}},
		"lifecycle":[{"id":"old","enabled":true,"prefix":"tmp","expireAfterDays":9,"transitionSize":"varies_by_storage_class"}],
		"tags":[{"key":"a=b","value":"c "}],
		"policy":{"bucket":"backups","document":{"Statement":[{"Sid":"Inbox","Effect":"Allow","Principal":"*","Action":"s3:*Object","Resource":"arn:aws:s3:::backups/in/*"}]}}}}`), &before)
	b.Visit("Buckets")
	b.Shows("public: read, write")
	b.CheckLayout("access-buckets")
	b.Press("Settings of backups")
	b.Shows("Anyone, without a key", `statement "Inbox"`)
	b.Eval(`await until(() => /Public access\s+public: read, write/.test(document.body.innerText));`)
	b.CheckLayout("access-bucket")
	for title, confirms := range map[string]bool{"CORS": false, "Tags": false, "Block public access": false, "Object Lock": true, "rule old": true} {
		b.Press("Change " + title)
		if confirms {
			b.Press("Next")
		}
		b.Press("Save")
		b.DialogClosed()
		s.AdminCall(http.MethodGet, "/v2/GetBucketInfo?id="+before.ID, nil, &after)
		if string(after.Settings) != string(before.Settings) {
			t.Fatalf("saving the unchanged form %s turned\n%s into\n%s", title, before.Settings, after.Settings)
		}
	}
	b.Press("Check access")
	b.Fill("Object", "in/a")
	b.Press("Check")
	b.Shows("s3:GetObject is allowed")
	b.CheckLayout("access-check")
	b.Press("Cancel")
	b.Press("Revoke access of backups")
	b.Press("Revoke")
	b.Shows("Some access remains")
	b.CheckLayout("access-remains")
	b.Press("Close")

	const id = "a;echo RAN"
	s.AdminCall(http.MethodPost, "/v2/ImportUsers", adminv2.UserImport{Users: []adminv2.ImportedUser{{AccessKeyID: id, SecretAccessKey: scenarioSecret, Policies: []string{"readwrite"}}}}, nil)
	if out := hangarOn(t, s, 0, "key", "info", id); !strings.Contains(out, "hangar key policy 'a;echo RAN'") {
		t.Errorf("the printed command is not quoted:\n%s", out)
	}
	b.Visit("Keys")
	b.Press(id)
	b.Shows(`attached policy "readwrite"`)
	b.CheckLayout("access-key")
	b.Press("Rotate the secret")
	b.Fill("The old secret", "0")
	b.Press("Rotate")
	b.Shows("AWS_ACCESS_KEY_ID='a;echo RAN'", "access_key_id='a;echo RAN'")
	b.Press("Done")
	if err := put(t.Context(), harness.SDKWithKey(s.S3, id, scenarioSecret), "a", nil); code(err) != "SignatureDoesNotMatch" {
		t.Errorf("the leaked secret: %v", err)
	}
	b.Visit("Audit log")
	b.Press("Denied requests")
	b.Shows("matches no valid secret")
	b.CheckLayout("access-denials")

	names := b.Eval(`return (await import('/console/text.js')).archiveNames(args).join(' ');`, "in/a", "in/../../x", `..\x`, "/in/a", "C:/x", "in/.. /x", "in/12:30")
	if want := "in/a in/__/__/x .._x in/a (2) C_/x in/___/x in/12:30"; names != want {
		t.Errorf("the ZIP entries are %s, want %s", names, want)
	}
}
