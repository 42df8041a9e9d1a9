package apply_test

import (
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/standalone/internal/apply"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/sealkey"
)

// everythingEnv configures a server for testdata/everything.yaml. No test causes an event.
var everythingEnv = []string{"HANGAR_EVENT_TARGETS=hook=http://127.0.0.1:1/", "HANGAR_SEAL_KEY=" + sealkey.New().Text()}

func everything(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("applyfile/testdata/everything.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestExportApplyExport(t *testing.T) {
	t.Parallel()
	from, to := start(t, everythingEnv...), start(t, everythingEnv...)
	from.apply(everything(t), plain)
	from.expectS3(200, from.access.AccessKey, from.access.SecretKey, http.MethodPut, "made-over-s3")
	exported := from.export()
	if strings.Contains(exported, firstSecret) || strings.Contains(exported, from.access.SecretKey) || !strings.Contains(exported, from.access.AccessKey) {
		t.Fatalf("the export has a secret, or lacks the first key:\n%s", exported)
	}
	from.expect(exported, prune)

	to.apply(exported, plain)
	if again := to.export(); again != exported {
		t.Errorf("first export:\n%s\nsecond export:\n%s", exported, again)
	}
	// Settings that hold ids, or that have a different form in S3, must work in the new store.
	to.expectS3(200, "app", firstSecret, http.MethodPut, "mine/cat")
	if _, body := to.s3("app", firstSecret, http.MethodGet, "photos?lifecycle"); !strings.Contains(body, "<And><Prefix>007</Prefix><Tag>") {
		t.Errorf("S3 clients read the lifecycle rules as %s", body)
	}
	to.env["SECRET_UPLOADER"] = secondSecret
	to.expect(exported, plain, "~ key uploader: secret")
	to.expectS3(200, "uploader", secondSecret, http.MethodPut, "photos/incoming/cat")
	to.expectS3(403, "uploader", secondSecret, http.MethodPut, "photos/cat")
}

func TestExportNamesOmittedKeys(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.post("ImportUsers", nil, adminv2.UserImport{
		Users: []adminv2.ImportedUser{
			{AccessKeyID: "ann", SecretAccessKey: firstSecret, Policies: []string{"readonly"}}, {AccessKeyID: "bob", SecretAccessKey: firstSecret, Disabled: true},
		},
		ServiceAccounts: []adminv2.ImportedServiceAccount{{AccessKeyID: "robot", SecretAccessKey: firstSecret, Parent: "ann"}},
	})

	f, omitted, err := apply.Export(t.Context(), s.api)
	if err != nil {
		t.Fatal(err)
	}

	want := []string{
		"Not exported: key ann: its policies were attached with mc admin", "Not exported: key bob: it is disabled",
		"Not exported: key robot: it is a service account of mc admin",
	}
	if len(f.Keys) > 0 || !slices.Equal(omitted, want) {
		t.Errorf("%d keys, omitted: %q", len(f.Keys), omitted)
	}
}
