//go:build unix

package alerts

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/internal/test/tmpfs"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// hangar runs a command against an Admin API, checks its exit code and returns its output.
func hangar(t *testing.T, admin string, want int, args ...string) string {
	t.Helper()
	p := harness.Run(t, []string{"HANGAR_ADMIN_ENDPOINT=" + admin, "HANGAR_ADMIN_TOKEN=" + harness.AdminToken}, harness.Bin(t, "hangar"), args...)
	if exit, err := p.Wait(3 * time.Minute); err != nil || exit != want {
		t.Fatalf("hangar %q: exit %d, want %d, %v\n%s", args, exit, want, err, p.Output())
	}
	return p.Output()
}

func get(t *testing.T, url string) (status int, body string) {
	t.Helper()
	resp, err := http.Get(url)
	require.NoError(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return resp.StatusCode, string(text)
}

// drill describes the expected effect of a fault that the test has caused.
type drill struct {
	problem string
	// exit is the exit code of hangar health, and status the status code of /health.
	exit, status int
	repair       func()
}

// run waits for the alert before it asks the server anything, because no owner would ask.
func (d drill) run(in *inbox, admin string) {
	t := in.t
	t.Helper()
	began := "Problem: [^;]*" + d.problem
	checkViews := func(listed bool, exit int) {
		t.Helper()
		health := hangar(t, admin, exit, "health")
		_, metrics := get(t, admin+"/metrics")
		for _, view := range []string{health, hangar(t, admin, 0, "status"), strings.Join(regexp.MustCompile("(?m)^hangar_cluster_problem.*").FindAllString(metrics, -1), "\n")} {
			if strings.Contains(view, d.problem) != listed {
				t.Errorf("want %s listed: %t, got:\n%s", d.problem, listed, view)
			}
		}
		t.Log(health)
	}

	in.awaitOnce(began)
	checkViews(true, d.exit)
	hangar(t, admin, 1, "health", "--strict", "--json")
	if status, body := get(t, admin+"/health"); status != d.status || d.exit != 0 && strings.Contains(body, "fully operational") {
		t.Errorf("/health: %d %s", status, body)
	}

	d.repair()
	in.awaitOnce("Resolved: .*" + d.problem)
	require.Eventually(t, "a healthy cluster", func() error {
		var h adminv2.ClusterHealth
		if err := harness.AdminCall(admin, http.MethodGet, "/v2/GetClusterHealth", nil, &h); err != nil || h.Status != "healthy" {
			return errors.Join(err, fmt.Errorf("not healthy: %+v", h))
		}
		return nil
	}, require.Within(3*time.Minute))
	checkViews(false, 0)
	in.awaitOnce(began)
}

func TestAlertTestCommand(t *testing.T) {
	t.Parallel()
	in := newInbox(t)
	s := harness.Start(t, in.env...)
	in.await("heartbeat", "")
	hangar(t, s.Admin, 0, "alert", "test")
	in.awaitOnce("Test message")

	s.Stop()
	s.Env = append(s.Env, strings.ReplaceAll(in.env[0], password, "outdated"))
	s.Restart()
	if out := hangar(t, s.Admin, 1, "alert", "test"); !strings.Contains(out, "535") || strings.Contains(out+s.Output(), "outdated") {
		t.Errorf("with a wrong password: %s", out)
	}
}

func TestFailedBackup(t *testing.T) {
	t.Parallel()
	in, disk := newInbox(t), filepath.Join(t.TempDir(), "disk")
	s := harness.Start(t, in.env...)
	hangar(t, s.Admin, 0, "backup", disk, "--new")
	require.NoError(t, os.Rename(disk, disk+".unmounted"))
	hangar(t, s.Admin, 1, "backup", disk)
	drill{problem: "backup-failed", status: http.StatusOK, repair: func() {
		require.NoError(t, os.Rename(disk+".unmounted", disk))
		hangar(t, s.Admin, 0, "backup", disk)
	}}.run(in, s.Admin)

	hangar(t, s.Admin, 2, "backup", disk, "--key-file", disk+".key")
	if out := hangar(t, s.Admin, 1, "health", "--strict"); !strings.Contains(out, "backup-failed") {
		t.Errorf("after a backup without its key file: %s", out)
	}
}

func TestFullDisk(t *testing.T) {
	t.Parallel()
	in, dir := newInbox(t), t.TempDir()
	if err := tmpfs.Mount(dir, "256m"); err != nil {
		t.Skip("mounting a file system needs root:", err)
	}
	t.Cleanup(func() { tmpfs.Unmount(dir) })
	s := harness.StartOn(t, filepath.Join(dir, "data"), append(in.env, "HANGAR_BLOCKS_RESERVE_MIB=64", "HANGAR_META_RESERVE_MIB=64")...)
	filler := filepath.Join(dir, "filler")
	if err := os.WriteFile(filler, make([]byte, 256<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("filling the disk: %v", err)
	}
	drill{problem: "read-only", exit: 1, status: http.StatusOK, repair: func() { require.NoError(t, os.Remove(filler)) }}.run(in, s.Admin)
}

func TestExpiredCertificate(t *testing.T) {
	t.Parallel()
	in, file := newInbox(t), filepath.Join(t.TempDir(), "s3.pem")
	writeCertificate(t, file, -time.Hour)
	s := harness.Start(t, append(in.env, "HANGAR_TLS_CERT="+file, "HANGAR_TLS_KEY="+file)...)
	drill{problem: "certificate-expired", exit: 1, status: http.StatusOK, repair: func() {
		s.Stop() // the end of a problem is reported across a restart
		writeCertificate(t, file, 6*24*time.Hour)
		s.Restart()
	}}.run(in, s.Admin)
}

// TestLostQuorum kills the machine that sends the alerts and hosts NATS.
func TestLostQuorum(t *testing.T) {
	t.Parallel()
	in, dir, admin := newInbox(t), t.TempDir(), harness.FreeAddr(t)
	settings := func(zone string) []string {
		addr := harness.FreeAddr(t)
		return append([]string{"HANGAR_ZONE=" + zone, "HANGAR_CLUSTER_ADDR=" + addr, "HANGAR_CLUSTER_ANNOUNCE=" + addr, "HANGAR_ADMIN_TOKEN=" + harness.AdminToken}, in.env...)
	}
	first := harness.Start(t, settings("attic")...)
	env := append(settings("office"), "HANGAR_ADMIN_ADDR="+admin)
	for _, api := range []string{"S3", "K2V", "WEB"} {
		env = append(env, "HANGAR_"+api+"_ADDR="+harness.FreeAddr(t))
	}
	invitation := regexp.MustCompile(`(?m)^\s*hangar join (\S+)`).FindStringSubmatch(hangar(t, first.Admin, 0, "invite"))[1]
	admin = "http://" + admin
	harness.Run(t, env, harness.Bin(t, "hangar"), "--data", dir, "join", invitation).AwaitHealthy(admin + "/health")

	// While both machines run, only one sends.
	record := func(result string) {
		require.NoError(t, harness.AdminCall(admin, http.MethodPost, "/v2/RecordBackup", adminv2.BackupReport{Result: result, Destination: "disk"}, nil))
	}
	record(adminv2.BackupComplete)
	record(adminv2.BackupFailed)
	in.awaitOnce("Problem: [^;]*backup-failed")

	first.Kill()
	drill{problem: "machines-offline", exit: 1, status: http.StatusServiceUnavailable, repair: first.Restart}.run(in, admin)
	in.awaitOnce("Problem: [^;]*backup-failed")
}

func TestHangingNode(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	in := newInbox(t)
	c := harness.StartClusterOn(t, t.TempDir(), in.env)
	c.Signal("blocks-2", syscall.SIGSTOP)
	drill{problem: "node-down", status: http.StatusOK, repair: func() { c.Signal("blocks-2", syscall.SIGCONT) }}.run(in, c.Admin)
}

func TestCommandsWorkOnceS3Answers(t *testing.T) {
	t.Parallel()
	dir, addrs := t.TempDir(), map[string]string{}
	env := []string{"HANGAR_DEFAULT_ACCESS_KEY=" + harness.AccessKey, "HANGAR_DEFAULT_SECRET_KEY=" + harness.SecretKey}
	for _, api := range []string{"S3", "K2V", "WEB", "ADMIN"} {
		addrs[api] = harness.FreeAddr(t)
		env = append(env, "HANGAR_"+api+"_ADDR="+addrs[api])
	}

	harness.Run(t, env, harness.Bin(t, "hangar"), "server", "--data", dir)
	require.Eventually(t, "S3 answers", func() error {
		resp, err := http.Get("http://" + addrs["S3"])
		if err == nil {
			resp.Body.Close()
		}
		return err
	}, require.During(harness.Context(t)), require.Every(time.Millisecond))

	text, err := os.ReadFile(filepath.Join(dir, "credentials.json"))
	if err != nil || !strings.Contains(string(text), addrs["ADMIN"]) {
		t.Fatalf("credentials.json does not name the Admin API: %v", err)
	}
	get(t, "http://"+addrs["ADMIN"]+"/health")
	harness.Command(t, nil, harness.Bin(t, "hangar"), "--data", dir, "health")
}
