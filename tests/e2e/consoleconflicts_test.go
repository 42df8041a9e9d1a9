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

// TestConsoleBesideAnotherAdministrator changes the store while the console shows it.
func TestConsoleBesideAnotherAdministrator(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	b := consoletest.Open(t)
	b.SignIn(s.Admin, harness.AdminToken)
	keepsAConcurrentLifecycleRule(t, s, b)
	appliesOnlyThePreviewedLayout(t, s, b)
	showsANewKey(t, s, b)
}

func keepsAConcurrentLifecycleRule(t *testing.T, s *harness.Server, b *consoletest.Browser) {
	id := bucketID(t, s, harness.Bucket)
	saveHistory := func(meanwhile func()) {
		b.Press("Change History")
		b.Fill("Days for which overwritten and deleted files are kept", "30")
		meanwhile()
		b.Press("Next")
		b.Press("Save")
	}

	b.Visit("Buckets")
	b.Press("Settings of " + harness.Bucket)
	saveHistory(func() {
		s.AdminCall(http.MethodPost, "/v2/UpdateBucket?id="+id, json.RawMessage(`{"settings":{"lifecycle":[
			{"id":"logs","enabled":true,"prefix":"logs/","tags":[{"key":"a","value":"b"}],"expireAfterDays":7}]}}`), nil)
	})
	b.Shows("This was not saved, because the bucket changed", "Now: Rule: logs. Applies to: prefix logs/, tag a=b. Deletes: objects after 7 days.")
	b.CheckLayout("conflict-history")
	b.Press("Cancel")
	saveHistory(func() {})
	b.DialogClosed()
	b.Shows("at least 30 days")

	b.Press("Add a rule")
	b.Fill("Delete incomplete uploads after days", "2")
	b.Press("Next")
	b.Press("Save")
	b.DialogClosed()
	b.Shows("incomplete uploads after 2 days")
	var info adminv2.BucketInfo
	s.AdminCall(http.MethodGet, "/v2/GetBucketInfo?id="+id, nil, &info)
	if rules := info.Settings.Lifecycle; len(rules) != 3 || rules[0].ID != "logs" || rules[2].AbortUploadsAfterDays != 2 {
		t.Errorf("got the rules %+v, want logs, the history and the new one", rules)
	}
}

func appliesOnlyThePreviewedLayout(t *testing.T, s *harness.Server, b *consoletest.Browser) {
	var before, after adminv2.ClusterLayout
	s.AdminCall(http.MethodGet, "/v2/GetClusterLayout", nil, &before)
	stageZone(s, "attic")
	b.Visit("Layout")
	b.Press("Apply")
	b.Shows("Apply the changes?")
	stageZone(s, "cellar")
	b.Press("Apply")
	b.Shows("This was not saved, because the staged layout changed")
	if got := b.Eval(`return top().querySelector('.difference').innerText;`); !strings.Contains(got, "moves to attic") || !strings.Contains(got, "moves to cellar") {
		t.Errorf("got the difference %q, want both zones", got)
	}
	b.CheckLayout("conflict-layout")
	b.Press("Close")

	s.AdminCall(http.MethodGet, "/v2/GetClusterLayout", nil, &after)
	if after.Version != before.Version {
		t.Errorf("the layout version went from %d to %d, want no change", before.Version, after.Version)
	}
}

// showsANewKey creates a key for a folder while the list is open, and rotates it in the console.
func showsANewKey(t *testing.T, s *harness.Server, b *consoletest.Browser) {
	b.Visit("Keys")
	folder := anyJSON{"globalAlias": harness.Bucket, "prefix": "in/", "read": true, "write": true}
	s.AdminCall(http.MethodPost, "/v2/CreateKey", anyJSON{"name": "scanner", "folder": folder}, nil)
	b.Press("scanner")
	b.Press("Rotate the secret")
	b.Press("Rotate")
	b.Shows("s3 ls s3://"+harness.Bucket+"/in/", "no_check_bucket=true", "hangar:"+harness.Bucket+"/in/photos")
	b.Press("Done")

	b.Visit("Audit log")
	b.Shows("RenewKey")
	if got := b.Eval(`return document.querySelector('tbody tr').innerText;`); !strings.Contains(got, "RenewKey") || !strings.Contains(got, "key scanner") {
		t.Errorf("got the first entry %q, want the rotation of the key scanner", got)
	}
}
