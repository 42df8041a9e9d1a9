package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"hangar.example/hangar.git/internal/child"
)

const refillSection = "hard disk refill"

// reportRefill measures how fast a block node refills a replaced disk from the two other replicas,
// against cp and sync of the old disk's files. Small objects are just too large to be inline.
func reportRefill(ctx context.Context, o options) error {
	cluster := servers()[slices.IndexFunc(servers(), func(v server) bool { return v.name == threeCopies })]
	cluster.disks = 3

	rows := [][]string{{"objects", "cp and sync", "refill", "ratio"}}
	for _, objects := range []stock{{"large", max(o.refill/10, 1), 10 * mib}, {"small", max(o.refill, 1) * 10, 64 * kib}} {
		if !o.runs(workload{name: objects.prefix}) {
			continue
		}

		err := cluster.with(ctx, o, func(s *side) error {
			copies, refills, err := measureRefill(ctx, o, s, cluster.node, objects)
			if err != nil {
				return err
			}
			title := fmt.Sprintf("%s of %s KiB", thousands(float64(objects.count)), commas(objects.size/kib))
			copied, refilled := middle(copies), middle(refills)
			rows = append(rows, []string{title, thousands(copied) + " MiB/s", thousands(refilled) + " MiB/s", ratio(refilled, copied)})
			return nil
		})
		if err != nil {
			return fmt.Errorf("%s objects: %w", objects.prefix, err)
		}
	}
	return o.publish(refillSection, o.caption("%s, with the files evicted from the page cache", o.roundsText())+table(rows))
}

// middle returns the median of rates.
func middle(rates []float64) float64 { return slices.Sorted(slices.Values(rates))[len(rates)/2] }

// measureRefill returns the MiB/s of cp and of the refill in each round. The time of a refill
// includes the node's start.
func measureRefill(ctx context.Context, o options, s *side, name string, objects stock) (copies, refills []float64, err error) {
	if err := errors.Join(os.MkdirAll(s.mountPoint(0), 0o700), os.MkdirAll(s.mountPoint(2), 0o700)); err != nil {
		return nil, nil, err
	}

	node, err := takeOver(ctx, s, name)
	if err != nil {
		return nil, nil, err
	}
	if err := node.startOnNewDisk(ctx, o); err != nil {
		return nil, nil, err
	}
	if err := objects.fill(s.client); err != nil {
		return nil, nil, err
	}

	if _, err := node.awaitMetric(ctx, "hangar_blocks_stored_blocks", float64(objects.count*((objects.size+mib-1)/mib))); err != nil {
		return nil, nil, err
	}
	size, err := node.awaitMetric(ctx, node.diskMetric(), float64(objects.count*objects.size))
	if err != nil {
		return nil, nil, err
	}

	timed := func(rates *[]float64, step func() error) error {
		if err := errors.Join(calm(ctx, s.dir, []*side{s}), s.sync(), evictTree(s.dir)); err != nil {
			return err
		}
		began := time.Now()
		err := errors.Join(step(), s.sync())
		*rates = append(*rates, size/mib/time.Since(began).Seconds())
		return err
	}

	refill := func() error {
		if err := node.startOnNewDisk(ctx, o); err != nil {
			return err
		}
		_, err := node.awaitMetric(ctx, node.diskMetric(), size)
		return err
	}

	copied := s.drive(0)
	for range o.rounds {
		cp := exec.CommandContext(ctx, "cp", "-r", "--reflink=never", node.disk, copied)
		if err := errors.Join(timed(&copies, cp.Run), os.RemoveAll(copied)); err != nil {
			return nil, nil, fmt.Errorf("cp: %w", err)
		}
		if err := errors.Join(s.terminate(ctx, name), os.RemoveAll(node.disk)); err != nil {
			return nil, nil, err
		}
		if err := timed(&refills, refill); err != nil {
			return nil, nil, err
		}
	}
	return copies, refills, nil
}

// blockNode is a block node of `hangar dev` that the benchmark runs itself, on a separate disk.
type blockNode struct {
	cluster *side
	name    string
	env     []string
	ops     string // the address of its metrics
	disk    string // the directory that stands for its current disk
}

// takeOver stops a block node, and returns it with the environment that `hangar dev` gave it.
func takeOver(ctx context.Context, s *side, name string) (*blockNode, error) {
	pid := s.members[slices.IndexFunc(s.members, func(m member) bool { return m.name == name })].pid
	environ, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
	if err != nil {
		return nil, err
	}
	n := &blockNode{cluster: s, name: name, env: strings.FieldsFunc(string(environ), func(r rune) bool { return r == 0 })}
	for _, setting := range n.env {
		if addr, ok := strings.CutPrefix(setting, "HANGAR_OPS_ADDR="); ok {
			n.ops = addr
		}
	}
	return n, s.terminate(ctx, name)
}

// startOnNewDisk starts the node with an empty disk, and declares its previous disk lost.
func (n *blockNode) startOnNewDisk(ctx context.Context, o options) error {
	disk, err := os.MkdirTemp(n.cluster.mountPoint(2), "disk-")
	if err != nil {
		return err
	}
	setting := "HANGAR_BLOCKS_DATA_DIRS=" + disk
	if n.disk != "" {
		setting += "," + n.disk + "=lost"
	}
	n.disk = disk
	if err := n.cluster.run(ctx, n.name, slices.Concat(n.env, []string{setting}), filepath.Join(o.bin, "blocks")); err != nil {
		return err
	}
	return n.cluster.await(ctx, func() error { return serves(ctx, "http://"+n.ops+"/health") })
}

// diskMetric names the series that counts the bytes of blocks on the node's current disk.
func (n *blockNode) diskMetric() string {
	return fmt.Sprintf("hangar_blocks_directory_live_bytes{directory=%q}", n.disk)
}

// awaitMetric waits until a series has at least the value least, and returns its value. It pauses
// between scrapes, because each costs the node about 10 ms of CPU time.
func (n *blockNode) awaitMetric(ctx context.Context, series string, least float64) (value float64, err error) {
	err = n.cluster.awaitFor(ctx, backgroundTimeout, func() error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.ops+"/metrics", nil)
		if err != nil {
			return err
		}

		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()

		page, err := io.ReadAll(resp.Body)
		if err != nil {
			return err
		}
		if value, err = strconv.ParseFloat(between(string(page), "\n"+series+" ", "\n"), 64); err != nil || value < least {
			time.Sleep(200 * time.Millisecond)
			return errors.Join(fmt.Errorf("%s is %.0f of %.0f", series, value, least), err)
		}
		return nil
	})
	return value, err
}

// terminate shuts one member down cleanly, and waits until it has exited.
func (s *side) terminate(ctx context.Context, name string) error {
	i := slices.IndexFunc(s.members, func(m member) bool { return m.name == name })
	pid := s.members[i].pid
	s.members = slices.Delete(s.members, i, i+1)
	s.programs = slices.DeleteFunc(s.programs, func(p *program) bool { return p.pid == pid })
	if err := child.Signal(pid, syscall.SIGTERM); err != nil {
		return err
	}
	return s.await(ctx, func() error {
		if _, err := os.Stat(fmt.Sprint("/proc/", pid)); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s has not exited", name)
		}
		return nil
	})
}
