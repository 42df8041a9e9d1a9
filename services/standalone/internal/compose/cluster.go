// Package compose operates the cluster of deploy/compose through the Docker command line. It is the
// implementation of make up, restore-control, down and clean.
//
// The YAML files and .env describe the deployment. This package checks and records the settings, and
// orders the steps that reach the described state without downtime. Its last step is a plain
// docker compose up -d, so both ways of operating end in the same state. Start reading at Cluster.Up.
package compose

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/patience"
)

// The pages of the manual that messages name.
const (
	referencePage = "docs/reference/compose.md"
	lostDiskHelp  = `"Replace a lost disk or host" in docs/guide/compose-changes.md`
)

// Config describes one run.
type Config struct {
	// Dir holds compose.yaml, and WorkDir is the directory against which the operator's paths resolve.
	Dir, WorkDir string
	// Environ holds the options, such as SCALE=4, and the settings that override .env.
	Environ []string
	// Program is the path of this binary.
	Program        string
	Stdout, Stderr io.Writer
	// Run starts a program and waits for it. Nil means os/exec.
	Run func(context.Context, Command) error
}

// Cluster is the deployment in one directory, for the duration of one command.
type Cluster struct {
	dir, caller, program string
	stdout, stderr       io.Writer
	exec                 func(context.Context, Command) error

	env       *environment
	passed    map[string][]string // the settings that each kind of service takes from .env
	allPassed []string
	generated map[string]int // the highest zone of each kind in the generated files

	wait    time.Duration // for a container or a zone
	prune   bool
	compose []string // the Compose command
	project string
	placed  []string // new nodes that start in their zone's directory

	hostIsDown bool // one of three, since the start of this run
}

// Open reads the deployment's files, and finds the Compose command.
func Open(ctx context.Context, cfg Config) (*Cluster, error) {
	c := &Cluster{
		dir: filepath.Clean(absolute(cfg.WorkDir, cfg.Dir)), caller: cfg.WorkDir, program: cfg.Program,
		stdout: cfg.Stdout, stderr: cfg.Stderr, exec: cfg.Run,
	}
	if c.exec == nil {
		c.exec = execute
	}

	var err error
	c.env, err = readEnvironment(c.file(".env"), cfg.Environ)
	if err != nil {
		return nil, err
	}
	if err := c.readDefinitions(); err != nil {
		return nil, err
	}

	seconds, err := strconv.Atoi(cmp.Or(c.option("WAIT"), "300"))
	if err != nil || seconds < 1 {
		return nil, fmt.Errorf("WAIT=%s must be a positive number of seconds", c.option("WAIT"))
	}
	c.wait = time.Duration(seconds) * time.Second

	// Pruning deletes keys and buckets, so it is never taken from .env.
	prune := cmp.Or(c.option("PRUNE"), c.option("HANGAR_APPLY_PRUNE"))
	c.prune = prune == "yes" || prune == "true"

	c.compose = []string{"docker", "compose"}
	if !c.succeeds(ctx, c.composeCommand("version")) {
		c.compose = []string{"docker-compose"}
	}
	return c, nil
}

// step is a part of a command.
type step func(context.Context) error

// inOrder runs steps until one fails.
func inOrder(ctx context.Context, steps ...step) error {
	for _, run := range steps {
		if err := run(ctx); err != nil {
			return err
		}
	}
	return nil
}

// await repeats a check until it passes, for at most WAIT seconds.
func (c *Cluster) await(ctx context.Context, check step) error {
	return patience.Retry{Delay: time.Second, Within: c.wait}.Do(ctx, func() error { return check(ctx) })
}

// say prints the heading of a step.
func (c *Cluster) say(format string, args ...any) {
	fmt.Fprintf(c.stdout, "\033[1m==> "+format+"\033[0m\n", args...)
}

func (c *Cluster) print(format string, args ...any) { fmt.Fprintf(c.stdout, format+"\n", args...) }

func (c *Cluster) warn(format string, args ...any) {
	fmt.Fprintf(c.stderr, "Warning: "+format+"\n", args...)
}

// replacePublic atomically replaces a file that holds no secret, and that containers may read.
func replacePublic(path, content string) error {
	file, err := atomicfile.Create(path)
	if err != nil {
		return err
	}
	defer file.Discard()
	if _, err := file.WriteString(content); err != nil {
		return err
	}
	if err := file.Chmod(0o644); err != nil {
		return err
	}
	return file.Commit()
}
