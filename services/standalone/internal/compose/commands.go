package compose

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// Command is a run of docker, Compose or hangar.
type Command struct {
	Args           []string
	Dir            string
	Env            []string // in Cluster, the additions to its environment
	Stdout, Stderr io.Writer
}

func (cmd Command) String() string { return strings.Join(cmd.Args, " ") }

func execute(ctx context.Context, cmd Command) error {
	process := exec.CommandContext(ctx, cmd.Args[0], cmd.Args[1:]...) //nolint:gosec // the operator's own tools
	process.Dir = cmd.Dir
	process.Env = cmd.Env
	process.Stdout = cmd.Stdout
	process.Stderr = cmd.Stderr
	process.WaitDelay = time.Second // a plugin of a killed docker may keep the pipes open
	return process.Run()
}

func (c *Cluster) docker(args ...string) Command {
	return Command{Args: append([]string{"docker"}, args...), Dir: c.dir}
}

func (c *Cluster) composeCommand(args ...string) Command {
	return Command{Args: slices.Concat(c.compose, args), Dir: c.dir}
}

// prebuilt reports whether make has compiled the binaries on this host.
func (c *Cluster) prebuilt() bool { return c.option("PREBUILT") == "yes" }

// hangar runs the command line on the host if make has compiled it, and else in a container.
func (c *Cluster) hangar(args ...string) Command {
	if c.prebuilt() {
		return c.hangarOnHost(args...)
	}
	return c.hangarInContainer(args...)
}

func (c *Cluster) hangarOnHost(args ...string) Command {
	return Command{Args: append([]string{c.program, "--data", c.shown(c.secret(""))}, args...), Dir: c.caller}
}

func (c *Cluster) hangarInContainer(args ...string) Command {
	return c.composeCommand(append([]string{"run", "--rm", "-T", "hangar"}, args...)...)
}

// run saves .env first, because Compose reads it.
func (c *Cluster) run(ctx context.Context, cmd Command, stdout, stderr io.Writer) error {
	if err := c.env.save(); err != nil {
		return err
	}

	// The command line must reach this cluster, whichever one the operator's shell is set up for.
	environ := slices.DeleteFunc(c.env.environ(), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return name == "HANGAR_ADMIN_ENDPOINT" || name == "HANGAR_ADMIN_TOKEN" || name == "HANGAR_ADMIN_TOKEN_FILE"
	})
	cmd.Env = slices.Concat(environ, cmd.Env, []string{
		"PWD=" + cmd.Dir,
		// To Compose, another application's containers in the same project are orphans.
		"COMPOSE_REMOVE_ORPHANS=false", "COMPOSE_IGNORE_ORPHANS=true",
		// An attestation would give each build a new image id, and Compose would replace every container.
		"BUILDX_NO_DEFAULT_ATTESTATIONS=1",
	})
	cmd.Stdout, cmd.Stderr = stdout, stderr

	err := c.exec(ctx, cmd)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return fmt.Errorf("%s failed: %w", cmd, err)
}

// show runs a command with its output.
func (c *Cluster) show(ctx context.Context, cmd Command) error {
	return c.run(ctx, cmd, c.stdout, c.stderr)
}

// quietly prints the output of a command only if it fails, or with VERBOSE=yes.
func (c *Cluster) quietly(ctx context.Context, cmd Command) error {
	if c.option("VERBOSE") == "yes" {
		c.print("+ %s", cmd)
		return c.show(ctx, cmd)
	}

	output, err := c.try(ctx, cmd)
	if err != nil {
		fmt.Fprint(c.stderr, output)
	}
	return err
}

// quiet returns quietly as a step.
func (c *Cluster) quiet(cmd Command) step {
	return func(ctx context.Context) error { return c.quietly(ctx, cmd) }
}

// try returns both outputs of a command that may fail, and prints nothing.
func (c *Cluster) try(ctx context.Context, cmd Command) (string, error) {
	var output bytes.Buffer
	err := c.run(ctx, cmd, &output, &output)
	return output.String(), err
}

func (c *Cluster) succeeds(ctx context.Context, cmd Command) bool {
	_, err := c.try(ctx, cmd)
	return err == nil
}

// output returns the standard output of a command. An error includes the command's own message.
func (c *Cluster) output(ctx context.Context, cmd Command) (string, error) {
	var stdout, stderr bytes.Buffer
	err := c.run(ctx, cmd, &stdout, &stderr)
	if err != nil {
		err = fmt.Errorf("%w: %s", err, strings.Join(strings.Fields(stderr.String()), " "))
	}
	return stdout.String(), err
}

// words returns the standard output of a command that prints names or ids.
func (c *Cluster) words(ctx context.Context, cmd Command) ([]string, error) {
	output, err := c.output(ctx, cmd)
	return strings.Fields(output), err
}

// up returns the step docker compose up -d.
func (c *Cluster) up(args ...string) step {
	return c.quiet(c.composeCommand(append([]string{"up", "-d"}, args...)...))
}

// printLog prints a log that explains an error. If that fails, Docker's message takes its place.
func (c *Cluster) printLog(ctx context.Context, cmd Command) string {
	log, _ := c.try(ctx, cmd)
	fmt.Fprint(c.stderr, log)
	return log
}
