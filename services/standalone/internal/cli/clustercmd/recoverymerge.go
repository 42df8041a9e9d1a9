package clustercmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/bucketcmd"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// merge previews the merge of returned data, asks if it would change objects or keys, and carries it out.
func (r *recoveryRun) merge() error {
	order := adminv2.MergeOrder{Revive: r.revive, AcceptLoss: r.acceptLoss}
	found, err := r.mergePass(order, nil, "Found", func(string) bool { return true })
	if err != nil || r.dryRun {
		return err
	}

	changes := []string{adminv2.MergeRestore, adminv2.MergeRevive, adminv2.MergeReplace, adminv2.MergeDelete, adminv2.MergeRevoke}
	if slices.ContainsFunc(changes, func(action string) bool { return found.counts[action] > 0 }) {
		if err := r.c.Confirm(r.cmd, "Merge these changes into the store?"); err != nil {
			return err
		}
	}

	// Only the merge itself finds out that blocks are missing, and names the buckets that it creates.
	order.Apply = true
	merged, err := r.mergePass(order, found.offered, "Merged", func(action string) bool {
		return action == adminv2.MergeUnreadable || action == adminv2.MergeUnlisted || action == adminv2.MergeBucket
	})
	r.result.Merged = merged.counts
	return err
}

// mergeSummary is the result of one pass over all pages.
type mergeSummary struct {
	counts  map[string]int // by action
	offered [][]string     // the revivals of each page that has compared rows
}

// mergePass requests all pages of a merge, prints the items with selected actions, and counts all.
// confirmed is the preview's mergeSummary.offered, or nil for the preview itself.
func (r *recoveryRun) mergePass(order adminv2.MergeOrder, confirmed [][]string, title string, selected func(action string) bool) (mergeSummary, error) {
	progress := terminal.NewProgress(r.cmd.ErrOrStderr())
	counts := map[string]int{}
	var offered [][]string
	compared := 0
	for more := true; more; more = order.Cursor != "" {
		order.Confirmed = nil
		if len(offered) < len(confirmed) {
			order.Confirmed = confirmed[len(offered)]
		}
		page, err := command.Fetch(r.c, r.cmd, adminclient.MergeRecoverySources(order))
		if err := errors.Join(err, progress.Clear()); err != nil {
			return mergeSummary{}, err
		}
		order.Cursor = page.Next
		compared += page.Compared
		if page.Compared > 0 {
			offered = append(offered, revivals(page))
		}

		p := command.Warnings(r.cmd)
		for _, item := range page.Items {
			counts[item.Action]++
			if selected(item.Action) {
				p.Line("  ", strings.TrimSpace(fmt.Sprintf("%-10s  %s  %s  %s", item.Action, item.Bucket, item.Key, item.VersionID+item.SortKey)))
			}
		}
		err = p.Flush()
		if err == nil && progress.Live() && page.Next != "" {
			err = progress.Show(fmt.Sprintf("Compared %d objects\n", compared))
		}
		if err != nil {
			return mergeSummary{}, err
		}
	}

	var summary []string
	for _, action := range slices.Sorted(maps.Keys(counts)) {
		summary = append(summary, fmt.Sprint(action, " ", counts[action]))
	}
	if len(summary) > 0 {
		r.cmd.PrintErrf("%s: %s\n", title, strings.Join(summary, ", "))
	}
	return mergeSummary{counts, offered}, nil
}

func revivals(page adminv2.MergePage) (ids []string) {
	for _, item := range page.Items {
		if item.Revival != "" {
			ids = append(ids, item.Revival)
		}
	}
	return ids
}

// leftOut describes the skipped versions. With --accept-loss, only the unlisted ones remain unresolved.
func (r *recoveryRun) leftOut() (all []string) {
	add := func(count int, text string) {
		if count > 0 {
			all = append(all, terminal.Plural(int64(count), "version")+text)
		}
	}

	add(r.result.Merged[adminv2.MergeUnlisted], " may have been deleted, and the list that you confirmed did not offer to revive them. "+
		"To review them, run hangar recover again with --dry-run. To leave them, use --accept-loss without --revive")
	if r.acceptLoss {
		return all
	}

	advice := "First attach every disk and machine that still works. To restore them regardless, run hangar recover --revive"
	if r.revive {
		advice = "If their bucket has no versioning, enable it and run hangar recover --revive, to restore objects beside the current ones"
	}
	add(r.result.Merged[adminv2.MergeDoubtful], " may have been deleted or overwritten on purpose. "+advice+". To leave them, use --accept-loss")
	add(r.result.Merged[adminv2.MergeUnreadable]+bucketcmd.CountLost(r.result.Lost), " cannot be read from any attached disk or machine. Attach any others, and run hangar recover. If there are none, add --accept-loss")
	return all
}
