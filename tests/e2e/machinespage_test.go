package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// machinesPage is the console's Machines page on the first server of a cluster.
type machinesPage struct {
	page
	server *harness.Server
	// addr is the server's join address.
	addr string
}

func openMachines(t *testing.T) machinesPage {
	t.Helper()
	addr := harness.FreeAddr(t)
	s := harness.Start(t, "HANGAR_CLUSTER_ADDR="+addr, "HANGAR_ZONE=home")
	p := machinesPage{openConsole(t, s), s, addr}
	p.script(`location.hash = '#/machines'`)
	p.shows("No machine may fail: this is the only one.")
	return p
}

// join starts a machine with the command that the invitation dialog shows.
func (p machinesPage) join(zone string, env ...string) *harness.Process {
	p.t.Helper()
	p.press("Invite a machine")
	p.shows("Address of this machine")
	p.script(`document.querySelector('dialog input').value = '` + p.addr + `'`)
	p.press("Create invitation")
	p.shows("Run this on the new machine")
	var command string
	require.NoError(p.t, json.Unmarshal([]byte(p.script(`return document.querySelector('dialog pre').innerText`)), &command))
	p.tab.CheckLayout("invitation")
	p.press("Close")
	return startJoined(p.t, strings.TrimPrefix(command, "hangar join "), zone, env...)
}

// startJoined starts a machine with an invitation.
func startJoined(t *testing.T, invitation, zone string, env ...string) *harness.Process {
	t.Helper()
	for _, service := range []string{"S3", "ADMIN", "K2V", "WEB", "CLUSTER"} {
		env = append(env, "HANGAR_"+service+"_ADDR="+harness.FreeAddr(t))
	}
	machine := harness.Run(t, env, harness.Bin(t, "hangar"), "join", invitation, "--zone", zone, "--data", t.TempDir())
	machine.AwaitReady(require.During(harness.Context(t)))
	return machine
}

// remove opens the removal dialog of the machine in a zone, and goes on to its next step.
func (p machinesPage) remove(zone string, lost bool) {
	p.t.Helper()
	button := `document.querySelector('button[aria-label^="Remove"][aria-label$="(` + zone + `)"]')`
	require.Until(p.t, zone+" can be removed", func() bool { return p.script(`const b = `+button+`; b?.click(); return Boolean(b)`) == "true" }, require.During(p.ctx))
	p.shows("The machine is dead or was stolen")
	p.script(fmt.Sprintf(`document.querySelector('dialog input').checked = %t`, lost))
	p.press("Next")
}

func (p machinesPage) layout() (l adminv2.ClusterLayout) {
	p.t.Helper()
	p.server.AdminCall(http.MethodGet, "/v2/GetClusterLayout", nil, &l)
	return l
}

// TestConsoleInvitesAndRemovesAMachine adds a second machine and decommissions it, across a
// reload. With HANGAR_LONG, the test also removes a dead machine from a cluster of three.
func TestConsoleInvitesAndRemovesAMachine(t *testing.T) {
	t.Parallel()
	p := openMachines(t)
	body := content(5, 3<<20)
	require.NoError(t, put(p.ctx, harness.SDK(p.server.S3), "kept", body))
	attic := p.join("attic")
	p.shows("Nothing is stored on attic yet")
	operate(t, p.server.Admin, "layout", "apply", "--yes", "--wait")
	p.shows("No machine may fail: the cluster is unavailable without")
	p.tab.CheckLayout("machines")

	p.remove("attic", false)
	p.shows("Permanently remove")
	p.tab.CheckLayout("removal")
	p.press("Cancel")
	require.Until(t, "a canceled removal leaves nothing staged", func() bool { return len(p.layout().StagedRoleChanges) == 0 }, require.During(p.ctx))
	p.press("Cancel") // closes the first dialog, which is still open

	p.remove("attic", false)
	p.shows("Permanently remove")
	attic.Signal(child.Pause) // holds up the move of its data
	p.press("Remove machine")
	p.tab.DialogClosed()
	p.tab.Leave(`location.reload();`, "nav a")
	p.shows("Leaving: keep it running")
	p.tab.CheckLayout("leaving")
	attic.Signal(child.Resume)
	require.Until(t, "one machine is left", func() bool {
		var list adminv2.Machines
		return harness.AdminCall(p.server.Admin, http.MethodGet, "/v2/ListMachines", nil, &list) == nil && len(list.Machines) == 1
	}, require.During(p.ctx))
	require.Eventually(t, "the object is intact", func() error {
		got, err := get(p.ctx, harness.SDK(p.server.S3), "kept")
		if err == nil && string(got) != string(body) {
			t.Fatal("the object has changed")
		}
		return err
	})
	if harness.IsLong() {
		lockOutDeadMachine(openMachines(t))
	}
}

func lockOutDeadMachine(p machinesPage) {
	p.join("office")
	dead := p.join("garage")
	operate(p.t, p.server.Admin, "layout", "config", "--copies", "3")
	operate(p.t, p.server.Admin, "layout", "apply", "--yes", "--wait")
	p.shows("Any one machine may fail.")
	p.remove("office", false)
	p.shows("If too few machines would be left")
	if staged := p.layout().StagedRoleChanges; len(staged) > 0 {
		p.t.Errorf("a refused removal has left staged changes: %+v", staged)
	}
	p.press("Cancel")

	dead.Kill()
	require.Eventually(p.t, "the control state accepts changes again", func() error {
		return harness.AdminCall(p.server.Admin, http.MethodPost, "/v2/CreateKey", map[string]string{"name": "probe"}, nil)
	})
	p.shows("garage is offline")
	p.tab.CheckLayout("offline")
	p.remove("garage", true)
	p.press("Lock out")
	p.shows("is locked out, but not replaced")
	if list := operate(p.t, p.server.Admin, "machine", "list"); strings.Contains(list, "garage") {
		p.t.Errorf("the machine is still listed:\n%s", list)
	}
}

func TestConsoleOffersAndPlansASecondCopy(t *testing.T) {
	t.Parallel()
	p := openMachines(t)
	p.join("attic")
	p.shows("Nothing is stored on attic yet")
	p.tab.Visit("Layout")
	p.shows("This keeps one copy of everything.")
	p.tab.CheckLayout("second-copy")
	p.press("Keep two copies")
	p.shows("A second copy is staged.")
	p.shows("2 copies of everything: data survives the loss of any 1 disk")
	p.tab.Press("Apply")
	p.shows("Apply the changes?")
	p.tab.Press("Apply")
	p.shows("There are 2 copies of everything")

	p.tab.Visit("Planner")
	p.shows("with 3 copies.")
	p.press("Start from this cluster")
	p.shows("with 2 copies.")
	p.tab.Fill("Replication factor", "1")
	p.shows("with one copy.")
}

func TestConsoleShowsTheBackupOfAnOfflineMachine(t *testing.T) {
	t.Parallel()
	destination := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // the server notices a disconnection only after the body
		<-r.Context().Done()
	}))
	t.Cleanup(destination.Close)
	p := openMachines(t)
	attic := p.join("attic", "HANGAR_BACKUP_TO=s3://backups/hangar", "AWS_ENDPOINT_URL="+destination.URL, "AWS_ACCESS_KEY_ID=key", "AWS_SECRET_ACCESS_KEY=secret")
	p.tab.Visit("Overview")
	p.press("Back up now")
	p.shows("A backup is in progress.")

	attic.Kill()
	p.tab.Shows("Warning: the backup to", "which was writing it, is offline") // on the destination's line, which is a view of its own
	if page := p.tab.Eval(`return document.body.innerText;`); strings.Contains(page, "in progress") {
		t.Errorf("the backup is still shown as running:\n%s", page)
	}
	p.tab.CheckLayout("backup-offline")
}

// TestConsoleShowsBackupsAndFreeSpace checks the overview page after a first backup and after a
// failed backup, and checks that the layout page shows the cluster's free space.
func TestConsoleShowsBackupsAndFreeSpace(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	p := openConsole(t, s)
	revisit := func() {
		p.script(`location.hash = '#/layout'`)
		p.shows("can be used")
		p.script(`location.hash = '#/overview'`)
	}
	p.shows("No backup has been recorded.")
	p.tab.CheckLayout("no-backup")

	require.NoError(t, put(p.ctx, harness.SDK(s.S3), "diary", []byte("dear diary")))
	disk := filepath.Join(t.TempDir(), "usb")
	operate(t, s.Admin, "backup", disk, "--new")
	revisit()
	p.shows("The last backup completed")
	p.shows("1 object, 10 B, in " + disk)
	p.tab.CheckLayout("backup")

	require.NoError(t, os.RemoveAll(disk)) // as if the disk were not mounted
	if _, err := harness.TryCommand(t, nil, harness.Bin(t, "hangar"), "--data", s.Dir, "backup", disk); err == nil {
		t.Fatal("a backup to a missing disk has succeeded")
	}
	revisit()
	p.shows("The last backup failed")
	p.shows("The last complete backup ended")
	p.tab.CheckLayout("failed-backup")

	// Other tests fill the same disk, so the figures of two pages cannot be compared for equality.
	p.script(`location.hash = '#/layout'`)
	p.shows("can be used for new objects")
	if text := p.script(`return document.querySelector('.node').innerText`); !regexp.MustCompile(`Disk: .+ free of `).MatchString(text) {
		t.Errorf("a node does not show its free space: %s", text)
	}
	p.tab.CheckLayout("layout")
}
