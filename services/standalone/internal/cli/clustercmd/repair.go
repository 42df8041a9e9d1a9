package clustercmd

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

// repairs are what a node can be told to do, in the API's words and ours.
var repairs = []struct{ use, kind, short string }{
	{"tables", "tables", "Compare all rows with the other replicas"},
	{"blocks", "blocks", "Find missing and surplus blocks"},
	{"versions", "versions", "Drop versions whose object is gone"},
	{"multipart-uploads", "multipartUploads", "Drop parts whose upload is gone"},
	{"block-refs", "blockRefs", "Drop references to blocks whose version is gone"},
	{"block-rc", "blockRc", "Recount the references of all blocks"},
	{"rebalance", "rebalance", "Rebalance blocks over the disks of a node"},
	{"aliases", "aliases", "Repair the aliases of buckets"},
	{"counters", "counters", "Recount the objects of all buckets"},
	{"lifecycle", "lifecycle", "Apply the lifecycle rules of buckets now"},
	{clearResyncQueue, "clearResyncQueue", "Clear the resync queue; the next comparison fills the queue again"},
}

const clearResyncQueue = "clear-resync-queue"

func repairCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "repair", GroupID: "care", Short: "Check and repair the data of nodes",
		Long: `Make nodes check and repair their data. A repair runs in the background: follow it
with hangar worker list, or wait for it with --wait. The repairs scrub, tables,
counters, multipart-uploads, versions and block-rc also run automatically about once
a month, and lifecycle daily: see hangar worker set.`,
		Example: "  hangar repair tables\n  hangar repair scrub start --wait\n  hangar repair blocks --node 8f3a",
	}
	for _, r := range repairs {
		sub := repairOf(c, r.use, r.short, adminv2.RepairType{Kind: nodeapi.RepairKind(r.kind)})
		if r.use == clearResyncQueue {
			c.Dangerous(sub).PreRunE = c.Confirms("Clear the resync queue?")
		}
		cmd.AddCommand(sub)
	}
	scrub := &cobra.Command{
		Use: "scrub", Short: "Verify the checksums of all blocks",
		Example: "  hangar repair scrub start\n  hangar repair scrub pause --node 8f3a",
	}
	for _, s := range []struct{ use, short string }{
		{"start", "Start a scrub of all blocks"}, {"pause", "Pause the scrub"},
		{"resume", "Resume a paused scrub"}, {"cancel", "Cancel the scrub"},
	} {
		scrub.AddCommand(repairOf(c, s.use, s.short, adminv2.RepairType{Kind: nodeapi.RepairScrub, Scrub: s.use}))
	}
	cmd.AddCommand(scrub)
	return cmd
}

func repairOf(c *command.CLI, use, short string, kind adminv2.RepairType) *cobra.Command {
	path := "hangar repair " + use
	if kind.Kind == nodeapi.RepairScrub {
		path = "hangar repair scrub " + use
	}
	cmd := &cobra.Command{
		Use: use, Short: short, Args: cobra.NoArgs,
		Example: "  " + path + "\n  " + path + " --node 8f3a",
	}
	wait := new(bool)
	if use != "pause" && use != "cancel" {
		cmd.Flags().BoolVar(wait, "wait", false, "show the progress until it is done")
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		var before map[workerID]adminv2.WorkerInfo
		if *wait {
			if before, _, err = atWork(c, cmd); err != nil {
				return err
			}
		}
		failed := callNodes(c, cmd, adminclient.LaunchRepairOperation(adminv2.RepairOrder{RepairType: &kind}), done[*struct{}]("ordered"))
		if e, ok := errors.AsType[*command.Error](failed); !*wait || failed != nil && (!ok || e.Code != command.ExitPartial) {
			return failed
		}
		if err := awaitWorkers(c, cmd, before); err != nil || c.JSON() {
			return cmp.Or(err, failed)
		}
		p := c.Page(cmd)
		p.Line("Done: hangar worker list shows the results")
		return cmp.Or(p.Flush(), failed)
	}
	return onNodes(c, cmd)
}

// gatewayWorkers can become busy at any time and stay so. No repair starts them, so --wait ignores them.
var gatewayWorkers = []string{"replication", "reencryption"}

// workerID tells the workers of a cluster apart.
type workerID struct {
	node string
	id   uint64
}

// atWork lists the workers of nodes that have work at hand, and says why the others
// do not answer.
func atWork(c *command.CLI, cmd *cobra.Command) (busy map[workerID]adminv2.WorkerInfo, silent map[string]string, err error) {
	selected, err := selectedNode(c, cmd)
	if err != nil {
		return nil, nil, err
	}
	m, err := command.Fetch(c, cmd, adminclient.ListWorkers(adminv2.WhichWorkers{}).With("node", selected))
	if err != nil {
		return nil, nil, err
	}
	busy = map[workerID]adminv2.WorkerInfo{}
	for node, workers := range m.Success {
		for _, w := range workers {
			if (works(w.State) || retries(w)) && !slices.Contains(gatewayWorkers, w.Name) {
				busy[workerID{node, w.ID}] = w
			}
		}
	}
	return busy, m.Error, nil
}

// maxFailedSteps ends --wait. A task's backoff reaches it after half a minute.
const maxFailedSteps = 6

// retries reports whether a task has an unfinished run whose last step failed. Such a task shows as
// idle during its backoff. The note is the only sign of a run that older nodes send too.
func retries(w adminv2.WorkerInfo) bool {
	hasNote := func(prefix string) bool {
		return slices.ContainsFunc(w.Freeform, func(note string) bool { return strings.HasPrefix(note, prefix) })
	}
	return w.ConsecutiveErrors > 0 && hasNote("begun ") && !hasNote("paused until ")
}

// persistentFailure returns an error if a task fails too often to be awaited.
func persistentFailure(node string, w adminv2.WorkerInfo) error {
	if !retries(w) || w.ConsecutiveErrors < maxFailedSteps || w.LastError == nil {
		return nil
	}
	return fmt.Errorf("%s on node %s is not done: %s. The node keeps trying; follow it with hangar worker list",
		w.Name, command.ShortID(node), w.LastError.Message)
}

// awaitWorkers shows what the workers have to do that an order set to work, all
// that work now and did not before, until they have done it.
func awaitWorkers(c *command.CLI, cmd *cobra.Command, before map[workerID]adminv2.WorkerInfo) error {
	progress := terminal.NewProgress(cmd.ErrOrStderr())
	mine := map[workerID]bool{}
	for first, poll := true, patience.NewBackoff(100*time.Millisecond, 2*time.Second); ; first = false {
		busy, silent, err := atWork(c, cmd)
		if err != nil {
			return err
		}
		for id := range mine {
			if why, ok := silent[id.node]; ok {
				return fmt.Errorf("node %s has stopped reporting its progress: %s", command.ShortID(id.node), why)
			}
		}
		for id := range busy {
			if _, old := before[id]; first && !old {
				mine[id] = true
			}
		}
		maps.DeleteFunc(mine, func(id workerID, _ bool) bool { _, works := busy[id]; return !works })
		if len(mine) == 0 {
			return progress.Clear()
		}
		for id := range mine {
			if err := persistentFailure(id.node, busy[id]); err != nil {
				return err
			}
		}
		if err := progress.Show(progressOf(mine, busy)); err != nil {
			return err
		}
		if err := poll.Sleep(cmd.Context()); err != nil {
			return err
		}
	}
}

// progressOf is a line for each worker, with a bar where it says how far it is.
func progressOf(mine map[workerID]bool, busy map[workerID]adminv2.WorkerInfo) string {
	var lines []string
	for id := range mine {
		w := busy[id]
		line := workerBar(w) + "node " + command.ShortID(id.node) + ": " + w.Name
		for _, s := range []string{text(w.Progress), optional(w.QueueLength, terminal.Count)} {
			if s != "" {
				line += ", " + s
			}
		}
		lines = append(lines, terminal.Clean(line)+"\n")
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// workerBar draws a progress that is told in percent.
func workerBar(w adminv2.WorkerInfo) string {
	v, err := strconv.ParseFloat(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(text(w.Progress)), "%")), 64)
	if err != nil {
		return ""
	}
	return terminal.Bar(v, 100) + " "
}
