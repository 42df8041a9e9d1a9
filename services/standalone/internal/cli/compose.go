package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/compose"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

// initComposeCommand is hidden, because it must match the deployment's files. Users run make or cluster.sh,
// which choose the binary.
func initComposeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "compose DIR up|restore-control|stop|delete|generate META BLOCKS", Args: cobra.MinimumNArgs(2), Hidden: true,
		Short:   "Operate the Compose cluster whose files are in a directory",
		Example: "  hangar init compose deploy/compose up",
		RunE: func(cmd *cobra.Command, args []string) error {
			action, err := composeAction(cmd, args[1:])
			if err != nil {
				return command.UsageError(err)
			}
			program, err := os.Executable()
			if err != nil {
				return err
			}
			workDir, err := os.Getwd()
			if err != nil {
				return err
			}

			cluster, err := compose.Open(cmd.Context(), compose.Config{
				Dir: args[0], WorkDir: workDir, Environ: os.Environ(), Program: program,
				Stdout: cmd.OutOrStdout(), Stderr: cmd.ErrOrStderr(),
			})
			if err != nil {
				return err
			}
			return action(cluster, cmd.Context())
		},
	}
}

func composeAction(cmd *cobra.Command, args []string) (func(*compose.Cluster, context.Context) error, error) {
	switch strings.Join(args, " ") {
	case "up":
		return (*compose.Cluster).Up, nil
	case "restore-control":
		return (*compose.Cluster).RestoreControl, nil
	case "stop":
		return (*compose.Cluster).Stop, nil
	case "delete":
		return func(c *compose.Cluster, ctx context.Context) error {
			return c.Delete(ctx, func(project string) error { return confirmDeletion(cmd, project) })
		}, nil
	}

	if len(args) == 3 && args[0] == "generate" {
		meta, errMeta := strconv.Atoi(args[1])
		blocks, errBlocks := strconv.Atoi(args[2])
		if errMeta == nil && errBlocks == nil {
			return func(c *compose.Cluster, ctx context.Context) error { return c.Generate(ctx, meta, blocks) }, nil
		}
	}
	return nil, errors.New("the actions are up, restore-control, stop, delete, and generate META BLOCKS")
}

// confirmDeletion asks on a terminal only, so that scripts need no answer.
func confirmDeletion(cmd *cobra.Command, project string) error {
	if !terminal.Is(cmd.InOrStdin()) {
		return nil
	}
	cmd.PrintErrf("This permanently deletes all buckets and objects of the cluster %q, and its secrets.\nTo continue, type its name: ", project)

	answer := make(chan string, 1)
	go func() { // a read from a terminal cannot be cancelled
		line := bufio.NewScanner(cmd.InOrStdin())
		line.Scan()
		answer <- line.Text()
	}()
	select {
	case name := <-answer:
		if strings.TrimSpace(name) == project {
			return nil
		}
	case <-cmd.Context().Done():
	}
	return command.UsageError(fmt.Errorf("the cluster %q was not deleted", project))
}
