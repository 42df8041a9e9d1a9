// Package copycheck puts a store into standby when it starts from a copy of its data directory, or on a
// cloned machine, so that it does not replicate, back up or send heartbeats in the original's name.
//
// A copy cannot know whether its original still runs. Another admin process of the cluster can: if that
// one has stayed in its place, the cluster is the original, and only one of its machines has moved.
// Otherwise the operator decides, with hangar promote.
package copycheck

import (
	"context"
	"encoding/json"
	"io/fs"
	"log/slog"
	"path/filepath"
	"reflect"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/control"
)

// Checker watches the data directory of one admin process. It is safe for concurrent use.
type Checker struct {
	Store  *control.Store
	Mirror *control.Mirror
	Log    *slog.Logger
	// Dir is the data directory, or empty if the process has none. Root is the machine's root directory.
	Dir  string
	Root fs.FS

	mu iolock.Mutex
	// checked means that the control state has the result of the check. Guarded by mu.
	checked bool
	// original means that the directory is where the store has accepted it. Guarded by mu.
	original bool
	// unrecorded is the place that the directory has yet to record, or nil. Guarded by mu.
	unrecorded *place
}

// Check starts the standby if the directory is a copy. It must return before this process acts outside
// the store. It is idempotent.
func (c *Checker) Check(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.checked || c.Dir == "" {
		return nil
	}

	now, err := observe(c.Dir, c.Root)
	if err != nil {
		c.Log.WarnContext(ctx, "cannot check whether the data directory is a copy", "error", err)
		c.checked = true
		return nil
	}
	was, err := readPlace(c.Dir)
	if err != nil {
		c.Log.WarnContext(ctx, "cannot check whether the data directory is a copy", "error", err)
	}

	var found string
	if was != nil {
		found = evidence(*was, now)
	}
	if found != "" {
		if err := c.setCopied(ctx, found); err != nil {
			return err
		}
		c.Log.WarnContext(ctx, "the store is in standby, unless another of its machines has stayed in place. If it replaces the original, stop that one, and run hangar promote", "reason", found)
	}

	c.checked, c.original = true, was != nil && found == ""
	if was == nil || !reflect.DeepEqual(*was, now) {
		c.unrecorded = &now
	}
	c.record(ctx)
	return nil
}

func (c *Checker) setCopied(ctx context.Context, found string) error {
	rev, err := c.Store.SetCopied(ctx, found)
	if err != nil {
		return err
	}
	return c.Mirror.WaitRevision(ctx, rev)
}

// record stores the directory's place once the store acts as the original. Until then, a restart finds the
// same evidence again. The caller must hold c.mu.
func (c *Checker) record(ctx context.Context) {
	if c.unrecorded == nil || c.Mirror.View().Cluster.Standby.Copied != "" {
		return
	}
	text, err := json.Marshal(c.unrecorded)
	if err == nil {
		err = atomicfile.Write(filepath.Join(c.Dir, placeFile), text)
	}
	if err != nil { // a full disk must not stop the store
		c.Log.WarnContext(ctx, "cannot record the place of the data directory", "error", err)
	}
	c.unrecorded, c.original = nil, true
}

// Run ends the standby that a moved machine has started, if this one has stayed in its place. It returns
// when ctx ends.
func (c *Checker) Run(ctx context.Context) error {
	retry := patience.Retry{Delay: time.Second, MaxDelay: 5 * time.Second}
	for ctx.Err() == nil {
		updated := c.Mirror.Updated()
		_ = retry.Do(ctx, func() error { return c.step(ctx) }) // fails only when ctx ends
		select {
		case <-updated:
		case <-ctx.Done():
		}
	}
	return nil
}

func (c *Checker) step(ctx context.Context) error {
	if c.Mirror.View().Cluster.ID == "" {
		return nil
	}
	if err := c.Check(ctx); err != nil { // a partitioned machine starts before it can check
		return err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if found := c.Mirror.View().Cluster.Standby.Copied; found != "" && c.original {
		if err := c.setCopied(ctx, ""); err != nil {
			return err
		}
		c.Log.InfoContext(ctx, "a machine of the cluster has moved; the standby ends because this one has not", "reason", found)
	}
	c.record(ctx)
	return nil
}
