package clustercmd

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func diskCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "disk", GroupID: "cluster", Short: "Add, replace and remove the disks of a server",
		Long: `Change the disks of a running hangar server --disks.
Each command shows the progress until all data is in place. If you interrupt it,
the server completes the change on its own.`,
		Example: "  hangar disk add /mnt/d\n  hangar disk replace /mnt/b",
	}

	replace := &cobra.Command{
		Use: "replace PATH [NEW-PATH]", Short: "Fill a new disk in place of an old one", Args: cobra.RangeArgs(1, 2),
		Example: "  hangar disk replace /mnt/b\n  hangar disk replace /mnt/b /mnt/larger",
		RunE: func(cmd *cobra.Command, args []string) error {
			return updateDisks(c, cmd, adminv2.DiskUpdate{Remove: args[0], Add: args[len(args)-1]})
		},
	}

	list := statusCommand(c)
	list.Use = "list"
	list.GroupID = ""
	list.Short = "List the disks, as hangar status does"
	list.Long = ""
	list.Example = "  hangar disk list"

	add := &cobra.Command{
		Use: "add PATH", Short: "Add a disk, and move its share of the data to it", Args: cobra.ExactArgs(1), Example: "  hangar disk add /mnt/d",
		RunE: func(cmd *cobra.Command, args []string) error {
			return updateDisks(c, cmd, adminv2.DiskUpdate{Add: args[0]})
		},
	}

	cmd.AddCommand(list, c.Dangerous(replace), add, c.Dangerous(&cobra.Command{
		Use: "remove PATH", Short: "Drain a disk, or continue without a lost one", Args: cobra.ExactArgs(1), Example: "  hangar disk remove /mnt/b",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Confirm(cmd, "Remove "+args[0]+"? With fewer disks than copies, the number of copies goes down."); err != nil {
				return err
			}
			return updateDisks(c, cmd, adminv2.DiskUpdate{Remove: args[0]})
		},
	}), c.Dangerous(&cobra.Command{
		Use: "copies NUMBER", Short: "Set the number of disks that hold each object", Args: cobra.ExactArgs(1), Example: "  hangar disk copies 3",
		RunE: func(cmd *cobra.Command, args []string) error {
			copies, err := strconv.Atoi(args[0])
			if err != nil || copies < 1 {
				return command.UsageError(fmt.Errorf("%q is not 1, 2 or 3", args[0]))
			}
			if copies == 1 {
				if err := c.Confirm(cmd, "Keep only one copy? A failed disk then loses objects."); err != nil {
					return err
				}
			}
			return updateDisks(c, cmd, adminv2.DiskUpdate{Copies: copies})
		},
	}))
	return cmd
}

// updateDisks requests a change, and shows the progress of its layout changes.
func updateDisks(c *command.CLI, cmd *cobra.Command, change adminv2.DiskUpdate) error {
	err := makeAbsolute(&change)

	announced := c.JSON()
	const maxBlocked = 10 * time.Second // a new server first has to raise its feature level
	for unblocked := time.Now(); err == nil; change = (adminv2.DiskUpdate{}) {
		var state adminv2.DiskUpdateState
		switch state, err = command.Fetch(c, cmd, adminclient.UpdateDisks(change)); {
		case err != nil:
		case state.Done:
			return c.Print(cmd, state, func(p *terminal.Page) {
				p.Line("The change is complete.")
				for _, warning := range state.Warnings {
					p.Line(terminal.Warn("Warning"), ": ", warning)
				}
			})
		case state.Preparing != "":
			if !announced {
				cmd.PrintErrln("Waiting:", state.Preparing)
			}
			announced = true
			err = patience.Sleep(cmd.Context(), time.Second)
			unblocked = time.Now()
		case state.Waiting == "":
			_, err = awaitLayout(c, cmd, 0)
			if errors.Is(err, errSuperseded) { // the server has begun the next change
				err = nil
			}
			unblocked = time.Now()
		case state.NoSpace || time.Since(unblocked) > maxBlocked:
			err = fmt.Errorf("the change is recorded, but cannot proceed: %s", state.Waiting)
		}

		if err == nil {
			err = patience.Sleep(cmd.Context(), 200*time.Millisecond)
		}
	}
	return err
}

func makeAbsolute(change *adminv2.DiskUpdate) (err error) {
	for _, path := range []*string{&change.Add, &change.Remove} {
		if *path != "" && err == nil {
			*path, err = filepath.Abs(*path)
		}
	}
	return err
}
