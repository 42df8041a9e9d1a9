package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// agreeingTerminal returns a pseudo-terminal on which the user has typed "y".
func agreeingTerminal(t *testing.T) *os.File {
	keyboard := require.Value(os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0))(t)
	t.Cleanup(func() { keyboard.Close() })
	require.NoError(t, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	number := require.Value(unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN))(t)
	terminal := require.Value(os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0))(t)
	t.Cleanup(func() { terminal.Close() })
	require.Value(keyboard.WriteString("y\n"))(t)
	return terminal
}

// rival is a second administrator, whose change arrives between a command's read and its write.
type rival struct {
	t       *testing.T
	server  *harness.Server
	changes int
}

// outruns runs a command on a terminal, and makes a change just before the command's operation arrives.
// The command must be refused.
func (r *rival) outruns(command, operation string, change func() error) {
	r.t.Helper()
	server := httputil.NewSingleHostReverseProxy(require.Value(url.Parse(r.server.Admin))(r.t))
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if path.Base(request.URL.Path) == operation {
			if err := change(); err != nil {
				r.t.Error(err)
			}
		}
		server.ServeHTTP(w, request)
	}))
	defer proxy.Close()

	cmd := exec.CommandContext(harness.Context(r.t), harness.Bin(r.t, "hangar"), strings.Fields(command)...)
	cmd.Env = append(harness.Environ(), "HANGAR_ADMIN_ENDPOINT="+proxy.URL, "HANGAR_ADMIN_TOKEN="+harness.AdminToken)
	cmd.Stdin = agreeingTerminal(r.t)
	out, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "changed in the meantime") {
		r.t.Errorf("hangar %s: got %v, want a refusal:\n%s", command, err, out)
	}
}

// change returns a function that sends an operation, each time with another number in its body.
func (r *rival) change(operation string, body func(n int) anyJSON) func() error {
	return func() error {
		r.changes++
		return harness.AdminCall(r.server.Admin, http.MethodPost, "/v2/"+operation, body(r.changes), nil)
	}
}

func (r *rival) layout() (l adminv2.ClusterLayout) {
	r.server.AdminCall(http.MethodGet, "/v2/GetClusterLayout", nil, &l)
	return l
}

// TestCommandsRefuseOutdatedChanges covers each command that computes a change from the state that it has read.
func TestCommandsRefuseOutdatedChanges(t *testing.T) {
	t.Parallel()
	addr := harness.FreeAddr(t)
	s := harness.Start(t, "HANGAR_CLUSTER_ADDR="+addr, "HANGAR_ZONE=home")
	r := &rival{t: t, server: s}

	quota := r.change("UpdateBucket?id="+bucketID(t, s, harness.Bucket), func(n int) anyJSON { return anyJSON{"settings": anyJSON{"maxObjects": n}} })
	r.outruns("bucket set-quotas "+harness.Bucket+" --max-size 1GB", "UpdateBucket", quota)
	for _, flag := range []string{"--history 30d", "--protected-history 30d --yes", "--public", "--private"} {
		r.outruns("bucket set "+harness.Bucket+" "+flag, "UpdateBucket", quota)
	}
	limit := r.change("SetZoneLimit", func(n int) anyJSON { return anyJSON{"zone": "home", "receive": anyJSON{"bitsPerSecond": n * 1e9}} })
	r.outruns("zone limit home 5Mbit --send", "SetZoneLimit", limit)

	roles := r.layout().Roles
	node := roles[slices.IndexFunc(roles, func(role adminv2.LayoutRole) bool { return role.Capacity != nil })]
	stage := r.change("UpdateClusterLayout", func(n int) anyJSON {
		return anyJSON{"roles": []anyJSON{{"id": node.ID, "zone": node.Zone, "capacity": node.Capacity, "tags": []string{fmt.Sprint(n)}}}}
	})
	previewedCommand := func() string {
		_, command, _ := strings.Cut(s.Hangar("layout", "preview"), "Apply with: hangar ")
		return command
	}

	var invitation struct{ Line string }
	s.AdminCall(http.MethodPost, "/v2/InviteMachine", anyJSON{"addresses": []string{addr}}, &invitation)
	startJoined(t, invitation.Line, "attic")
	require.Until(t, "the new machine has staged its roles", func() bool { return len(r.layout().StagedRoleChanges) >= 2 })
	r.outruns("layout apply", "ApplyClusterLayout", stage)
	r.outruns(previewedCommand(), "ApplyClusterLayout", stage)

	for _, operation := range []string{"UpdateClusterLayout", "ApplyClusterLayout"} {
		s.Hangar("layout", "revert")
		r.outruns("layout resize --yes --add "+require.Value(os.Hostname())(t), operation, stage)
	}
	s.Hangar(strings.Fields(previewedCommand() + " --wait")...)

	r.outruns("machine remove attic", "ApplyClusterLayout", stage)
	if staged := r.layout().StagedRoleChanges; len(staged) != 1 || staged[0].ID != node.ID {
		t.Errorf("got the staged changes %+v after a refused removal, want only the rival's", staged)
	}
}
