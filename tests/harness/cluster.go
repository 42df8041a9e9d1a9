package harness

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
)

// Cluster is a running `hangar dev`.
type Cluster struct {
	Dir       string
	S3, K2V   []string
	Admin     string
	NATS      string // URL
	Processes []ClusterProcess
	Process   *Process // the supervisor
	t         testing.TB
}

// ClusterProcess is one process of a cluster.
type ClusterProcess struct {
	Name    string `json:"name"`
	Service string `json:"service"`
	Zone    string `json:"zone"`
	Ops     string `json:"ops"`
	PID     int    `json:"pid"`
}

// StartCluster runs a cluster of real processes with three copies of
// everything and waits until it serves. It is stopped when the test ends.
func StartCluster(t testing.TB, args ...string) *Cluster {
	t.Helper()
	return StartClusterOf(t, filepath.Dir(Bin(t, "hangar")), nil, args...)
}

// StartClusterOf is StartCluster with the binaries of a folder and env added to
// the environment of all processes.
func StartClusterOf(t testing.TB, bin string, env []string, args ...string) *Cluster {
	t.Helper()
	return startCluster(t, t.TempDir(), bin, env, args)
}

// StartClusterOn is StartCluster on a folder that may have a cluster from before, with env added.
func StartClusterOn(t testing.TB, dir string, env []string, args ...string) *Cluster {
	t.Helper()
	return startCluster(t, dir, filepath.Dir(Bin(t, "hangar")), env, args)
}

func startCluster(t testing.TB, dir, bin string, env, args []string) *Cluster {
	t.Helper()
	c := LaunchCluster(t, dir, bin, env, args...)
	c.Process.AwaitReady(require.Within(2 * startTimeout))
	c.Reload()
	return c
}

// LaunchCluster starts `hangar dev` from the binaries in bin, and does not wait until it serves.
func LaunchCluster(t testing.TB, dir, bin string, env []string, args ...string) *Cluster {
	t.Helper()
	c := &Cluster{Dir: dir, t: t}
	env = slices.Concat(DefaultKeyEnv(), []string{"HANGAR_ADMIN_TOKEN=" + AdminToken}, env)
	c.Process = Run(t, env, filepath.Join(bin, "hangar"), append([]string{"dev", "--data", dir}, args...)...)

	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs())
		}
		c.Stop()
	})
	return c
}

// Reload reads the addresses and the process ids, which change when a process restarts.
func (c *Cluster) Reload() {
	c.t.Helper()
	b, err := os.ReadFile(filepath.Join(c.Dir, "cluster.json"))
	require.NoError(c.t, err)
	var f struct {
		S3        []string         `json:"s3"`
		K2V       []string         `json:"k2v"`
		Admin     string           `json:"admin"`
		NATS      string           `json:"nats"`
		Processes []ClusterProcess `json:"processes"`
	}
	if err := json.Unmarshal(b, &f); err != nil {
		c.t.Fatalf("cluster.json: %v", err)
	}
	c.S3, c.K2V, c.Admin, c.NATS, c.Processes = f.S3, f.K2V, f.Admin, f.NATS, f.Processes
}

// Logs is the end of every process's log.
func (c *Cluster) Logs() string {
	files, err := glob.In(c.Dir, "*.log")
	if err != nil {
		c.t.Fatal(err)
	}
	out := ""
	for _, f := range files {
		b, err := os.ReadFile(f)
		if err != nil {
			continue // gone with the cluster
		}
		out += "== " + filepath.Base(f) + "\n" + string(b[max(0, len(b)-2048):])
	}
	return out
}

// Stop ends all processes.
func (c *Cluster) Stop() { c.Process.Stop() }

// Signal sends sig to the named process.
func (c *Cluster) Signal(name string, sig syscall.Signal) {
	c.t.Helper()
	for _, p := range c.Processes {
		if p.Name == name {
			if err := child.Signal(p.PID, sig); err != nil {
				c.t.Fatalf("signal %s (pid %d): %v", name, p.PID, err)
			}
			return
		}
	}
	c.t.Fatalf("there is no process %q", name)
}
