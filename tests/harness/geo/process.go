package geo

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// Process is one process of a cluster.
type Process struct {
	fleet.Member
	c *Cluster
}

// Start restarts a killed process on its data, and does not wait until it serves.
func (p *Process) Start() { require.NoError(p.c.t, p.c.fleet.Start(p.Name)) }

// Kill ends the process as kill -9 does, and waits for its exit.
func (p *Process) Kill() { require.NoError(p.c.t, p.c.fleet.Kill(p.Name)) }

// Pause freezes the process like a suspended virtual machine. Its connections stay open.
func (p *Process) Pause() { require.NoError(p.c.t, p.c.fleet.Signal(p.Name, child.Pause)) }

// Resume continues a paused process.
func (p *Process) Resume() { require.NoError(p.c.t, p.c.fleet.Signal(p.Name, child.Resume)) }

// PID returns the id of a running process.
func (p *Process) PID() int { return p.c.fleet.Process(p.Name).PID() }

// Output returns the output of a running process since its start.
func (p *Process) Output() string { return p.c.fleet.Process(p.Name).Output() }

// SetClock shifts the wall clock of the process, also for later starts.
func (p *Process) SetClock(offset time.Duration) {
	p.c.t.Helper()
	if !p.c.options.Clocks {
		p.c.t.Fatal("SetClock needs Options.Clocks")
	}
	require.NoError(p.c.t, p.c.fleet.SetClock(p.Name, offset))
}

// AwaitHealthy waits until the process is healthy. It must be reachable from zone 1.
func (p *Process) AwaitHealthy() {
	p.c.t.Helper()
	ctx, cancel := context.WithTimeout(p.c.t.Context(), startTimeout)
	defer cancel()

	require.Eventually(p.c.t, p.Name+" is healthy", func() error {
		if p.c.fleet.Process(p.Name).Exited() {
			return require.Permanent(fmt.Errorf("it has exited:\n%s", p.Output()))
		}
		return harness.CheckStatus(ctx, p.c.fleet.Client(p.c.Zone(1)), "http://"+p.Host.AddrPort(opsPort)+"/health", http.StatusOK)
	}, require.During(ctx))
}
