package clustercmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func blockCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "block", GroupID: "advanced", Short: "Inspect and repair blocks that fail to resync",
		Example: "  hangar block list-errors\n  hangar block retry-resync --all",
	}
	cmd.AddCommand(blockErrors(c), blockShow(c), blockRetry(c), blockPurge(c))
	return cmd
}

func blockErrors(c *command.CLI) *cobra.Command {
	return runsOnNodes(c, &cobra.Command{
		Use: "list-errors", Short: "List blocks that failed to resync", Args: cobra.NoArgs,
		Example: "  hangar block list-errors\n  hangar block list-errors --node 8f3a",
	}, adminclient.ListBlockErrors, func(p *terminal.Page, m adminv2.PerNode[[]adminv2.BlockError]) {
		t := terminal.NewTable("NODE", "BLOCK", ">OWNERS", ">ERRORS", "LAST TRY", "NEXT TRY", "REASON")
		for _, id := range succeeded(m) {
			for _, e := range m.Success[id] {
				t.Row(command.ShortID(id), e.BlockHash, terminal.Count(e.RefCount), terminal.Bad(terminal.Count(e.ErrorCount)), p.Ago(e.LastTrySecsAgo), p.Ago(-e.NextTryInSecs), e.Message)
			}
		}
		p.List(t, "No block has errors")
	})
}

func blockShow(c *command.CLI) *cobra.Command {
	return onNodes(c, &cobra.Command{
		Use: "info HASH", Short: "Show which objects a block belongs to", Args: cobra.ExactArgs(1),
		Example: "  hangar block info 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
		RunE: func(cmd *cobra.Command, args []string) error {
			return callNodes(c, cmd, adminclient.GetBlockInfo(adminv2.WhichBlock{BlockHash: &args[0]}), printBlock)
		},
	})
}

func printBlock(p *terminal.Page, m adminv2.PerNode[adminv2.BlockInfo]) {
	for _, id := range succeeded(m) {
		has := terminal.Warn("does not hold it")
		if b := m.Success[id]; b.Present {
			has = terminal.Good("holds it, " + terminal.Bytes(b.StoredBytes))
		}
		p.Line("Node ", command.ShortID(id), ": ", has)
	}

	p.Line()
	t := terminal.NewTable("NODE", "BUCKET", "KEY", "VERSION", "STATE")
	for _, id := range succeeded(m) {
		for _, v := range m.Success[id].Versions {
			bucket := ""
			key := ""
			state := terminal.Good("alive")
			if v.RefDeleted || v.VersionDeleted {
				state = terminal.Faint("dead")
			}
			if o := v.Backlink; o != nil && o.Object != nil {
				bucket, key = string(o.Object.BucketID), o.Object.Key
			} else if o != nil && o.Upload != nil {
				bucket, key = string(o.Upload.BucketID), o.Upload.Key+" (upload "+o.Upload.UploadID+")"
			}
			t.Row(command.ShortID(id), command.ShortID(bucket), key, v.VersionID, state)
		}
	}
	p.List(t, "No object on these nodes references this block")
}

func blockRetry(c *command.CLI) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "retry-resync {--all | HASH…}", Short: "Retry the resync of blocks now", Args: cobra.ArbitraryArgs,
		Example: "  hangar block retry-resync --all\n  hangar block retry-resync 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --node 8f3a",
		RunE: func(cmd *cobra.Command, args []string) error {
			if all == (len(args) > 0) {
				return command.UsageError(fmt.Errorf("specify block hashes, or --all"))
			}
			return callNodes(c, cmd, adminclient.RetryBlockResync(adminv2.RetryBlocks{All: all, BlockHashes: args}), func(p *terminal.Page, m adminv2.PerNode[adminv2.RetriedBlocks]) {
				for _, id := range succeeded(m) {
					p.Line("Node ", command.ShortID(id), ": ", terminal.Plural(m.Success[id].Count, "block"), " queued for retry")
				}
			})
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "all blocks with errors")
	return onNode(c, cmd)
}

func blockPurge(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "purge HASH…", Short: "Delete all objects that reference lost blocks", Args: cobra.MinimumNArgs(1),
		Long: `Delete all objects and unfinished uploads that reference permanently lost blocks.
The rest of their data is deleted too.`,
		Example: "  hangar block purge 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Confirm(cmd, fmt.Sprintf("Delete all objects that reference the given %s?", terminal.Plural(int64(len(args)), "block"))); err != nil {
				return err
			}
			return callNodes(c, cmd, adminclient.PurgeBlocks(args), func(p *terminal.Page, m adminv2.PerNode[adminv2.PurgedBlocks]) {
				for _, id := range succeeded(m) {
					x := m.Success[id]
					p.Line("Node ", command.ShortID(id), ": ", terminal.Plural(x.BlocksPurged, "block"), " purged, ", terminal.Plural(x.ObjectsDeleted, "object"), " and ", terminal.Plural(x.UploadsDeleted, "upload"), " deleted")
				}
			})
		},
	}
	return c.Dangerous(onNodes(c, cmd))
}
