package dev

import (
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/services/standalone/internal/birth"
)

// TestTheBrokerStopsLast checks that NATS stops after all other processes, even if NATS was
// restarted. If NATS stopped first, the other processes would wait for it.
func TestTheBrokerStopsLast(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs a Unix shell and signals")
	}

	dir := t.TempDir()
	order := filepath.Join(dir, "order")
	var all []*Process
	for _, name := range []string{"nats-1", "admin-1", "gateway-1"} {
		script := "trap 'echo " + name + " >>" + order + "; exit' TERM; echo ready; while :; do sleep 0.01; done"
		all = append(all, &Process{Name: name, bin: "/bin/sh", args: []string{"-c", script}, env: os.Environ()})
	}

	s := &supervisor{dir: dir, restart: time.Millisecond, out: io.Discard, cluster: &Cluster{Processes: all}}
	ready := func(p *Process, times int) {
		t.Helper()
		if err := birth.Poll(t.Context(), func() error {
			b, err := os.ReadFile(filepath.Join(dir, p.Name+".log"))
			if err == nil && strings.Count(string(b), "ready") < times {
				err = io.ErrUnexpectedEOF
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}

	for _, p := range all {
		if err := s.start(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		ready(p, 1)
	}

	s.mu.Lock()
	pid := all[0].PID
	s.mu.Unlock()

	if err := child.Signal(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	ready(all[0], 2)
	s.stop()
	b, err := os.ReadFile(order)
	if got := strings.Fields(string(b)); err != nil || strings.Join(got, " ") != "gateway-1 admin-1 nats-1" {
		t.Errorf("stopped %v, %v", got, err)
	}
}
