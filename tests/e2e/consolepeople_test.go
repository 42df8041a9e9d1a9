package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/e2e/manual"
	"hangar.example/hangar.git/tests/harness"
)

// choose selects an option by its text.
func (s *ssoSite) choose(label, option string) {
	s.t.Helper()
	s.browser.Eval(`const { control } = await find('label', args[0]);
		control.value = [...control.options].find((o) => o.text === args[1]).value; control.dispatchEvent(new Event('change'));`, label, option)
}

func (s *ssoSite) expectDownload(want int, link string) {
	s.t.Helper()
	resp := require.Value(http.Get(link))(s.t)
	defer resp.Body.Close()
	if resp.StatusCode != want {
		s.t.Errorf("the share link: got %s, want %d", resp.Status, want)
	}
}

func (s *ssoSite) createOwnKey(name string) *s3.Client {
	s.t.Helper()
	b := s.browser
	b.Press("New key")
	b.Fill("Name", name)
	s.choose("Valid for", "30 days")
	b.Press("Create")
	b.Shows("shown only once")
	parts := strings.Fields(b.Eval(`return top().querySelector('pre').innerText.match(/Access key +(.+)\nSecret key +(.+)/).slice(1).join(' ');`))
	b.Press("Done")
	return s.client(parts[0], parts[1], "")
}

func TestConsolePeople(t *testing.T) {
	t.Parallel()
	const ann, group = "<i>ann", "<b>family"
	s := startSSOSite(t, openIDSecret, "HANGAR_OIDC_ADMINS=ops=operators")
	hangarOn(t, s.Server, 0, "bucket", "create", "homes")
	s.AdminCall("POST", "/v2/CreateAdminToken", map[string]any{"name": "operators", "scope": []string{"*"}}, nil)

	// The operator gives access before anybody has signed in.
	b := s.browser
	b.SignIn(strings.TrimSuffix(s.console, "/console/"), harness.AdminToken)
	b.Visit("People")
	for bucket, extent := range map[string]string{"homes": "A private folder per person", harness.Bucket: "Read and write"} {
		b.Press("Give access")
		b.Fill("Group", group)
		s.choose("Bucket", bucket)
		s.choose("Access", extent)
		b.CheckPage("people-grant")
		b.Press("Save")
		b.DialogClosed()
		b.Shows(extent)
	}
	b.Press("Change the limit")
	s.choose("Longest life", "30 days")
	b.Press("Save")
	b.Shows("last at most 30 days")
	b.Press("New policy")
	b.Fill("Name", "home")
	b.Fill("Policy", `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:GetObject","kms:Decrypt"],"Resource":"*"}]}`)
	b.Press("Save")
	b.Shows("dropped, because only AWS has them", "kms:Decrypt")
	b.CheckLayout("people-policy-dropped")
	b.Press("Done")
	b.Press("Edit home")
	b.Fill("Policy", homePolicy)
	b.CheckPage("people-policy")
	b.Press("Save")
	b.DialogClosed()
	s.expectOutput(0, "jwt:preferred_username", "policy", "list", "--json")

	// A person creates and revokes keys and links.
	s.signIn("#/credentials", map[string]any{"preferred_username": ann, "groups": []string{group}})
	laptop := s.createOwnKey("<u>laptop")
	phone := s.createOwnKey("phone")
	temporary := s.clientFromSTS()
	s.expectUpload("", ann+"/cat.txt", laptop, phone, temporary)
	s.expectUpload("AccessDenied", "bob/cat.txt", laptop, temporary)
	b.Press("Buckets")
	b.Press("homes/" + ann + "/")
	b.Press("Share cat.txt")
	s.choose("Valid for", "a week")
	b.Shows("The link expires in 7 days")
	b.CheckPage("people-share")
	link := b.Eval(`return top().querySelector('pre').innerText;`)
	b.Press("Done")
	s.expectDownload(http.StatusOK, link)

	b.Visit("My keys and links")
	b.Shows("<u>laptop")
	b.CheckPage("people-own")
	b.Press("Revoke phone")
	b.Press("Revoke")
	b.Shows("The key is revoked")
	s.expectUpload("InvalidAccessKeyId", ann+"/x", phone)
	b.Press("Revoke " + ann + "/cat.txt")
	b.Press("Revoke")
	b.Shows("No share links")
	s.expectDownload(http.StatusBadRequest, link)
	b.Leave(`(await find('button', 'Sign out')).click();`, "body")
	b.Shows("signed out successfully") // the provider's page
	s.expectUpload("", ann+"/x", laptop)

	// An administrator with the same name disables the first account, and reassigns the name.
	namesake := map[string]any{"preferred_username": ann, "groups": []string{group, "ops"}}
	s.signInAs("test-user2", "#/buckets", namesake)
	b.Shows("Another account signed in as " + ann)
	b.Visit("People")
	b.Shows("name conflict", group+", ops")
	b.CheckPage("people")
	b.Press(ann)
	b.Shows(`grant to the group "`+group+`"`, "<u>laptop")
	b.CheckPage("people-person")
	b.Press("Disable")
	b.Press("Disable")
	b.Shows("None while the person is disabled")
	hangarOn(t, s.Server, 0, "people", "enable", ann)
	s.expectUpload("InvalidAccessKeyId", ann+"/x", laptop)
	s.expectUpload("InvalidToken", ann+"/x", temporary)

	b.Visit("People")
	b.Eval(`(await until(() => document.querySelector('td:has(.tag.warn) a'))).click();`)
	b.Press("Reassign " + ann)
	b.Press("Reassign")
	b.Shows("The name is reassigned")
	s.signInAs("test-user2", "", namesake)
	s.expectOutput(0, "id2", "people", "info", ann)
}

// TestGuideSingleSignOn follows "Give groups access" in docs/guide/sso.md, which needs a sign-in.
func TestGuideSingleSignOn(t *testing.T) {
	t.Parallel()
	s := startSSOSite(t, openIDSecret)
	for _, command := range []string{"bucket create homes", "bucket create shared", "people grant family homes folder", "people grant family shared write"} {
		hangarOn(t, s.Server, 0, strings.Fields(command)...)
	}

	s.signIn("#/buckets", map[string]any{"preferred_username": "ann", "email": "ann@example.org", "email_verified": true, "groups": []string{"family"}})
	s.browser.Shows("homes/ann/", "shared")
	printed := hangarOn(t, s.Server, 0, "people", "info", "ann")
	require.NoError(t, manual.Compare(manual.Page(t, "guide/sso"), "hangar people info ann", printed))
}

func TestApplyGrantsToGroups(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	file := filepath.Join(t.TempDir(), "store.yaml")
	apply := func(groups, want string) {
		t.Helper()
		require.NoError(t, os.WriteFile(file, []byte("name: store\nbuckets: {homes: {groups: {"+groups+"}}}"), 0o600))
		hangarOn(t, s, 0, "apply", file, "--prune")
		if got := strings.Join(strings.Fields(hangarOn(t, s, 0, "export")), " "); !strings.Contains(got, want) {
			t.Errorf("export after applying {%s}: got %s, want %q", groups, got, want)
		}
	}

	apply("family: folder, guests: write", "groups: family: folder guests: write")
	hangarOn(t, s, 0, "people", "grant", "parents", "homes", "read")
	apply("guests: read", "groups: guests: read parents: read")
	hangarOn(t, s, 0, "people", "revoke", "parents", "homes")
	apply("", "homes: {}")
}

// After a loss, the operator applies the file to a new store, and then restores the backup.
func TestRestoreKeepsGrantsToGroups(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "store.yaml")
	require.NoError(t, os.WriteFile(file, []byte("name: store\nbuckets: {homes: {groups: {family: folder}}}"), 0o600))
	backup := t.TempDir()

	lost := harness.Start(t)
	hangarOn(t, lost, 0, "apply", file)
	hangarOn(t, lost, 0, "people", "lifetime", "30d")
	hangarOn(t, lost, 0, "backup", backup, "--new")

	s := harness.Start(t)
	hangarOn(t, s, 0, "apply", file)
	hangarOn(t, s, 0, "restore", backup)
	if got, want := hangarOn(t, s, 0, "people", "list"), hangarOn(t, lost, 0, "people", "list"); got != want {
		t.Errorf("after the restore: got %s, want %s", got, want)
	}
}
