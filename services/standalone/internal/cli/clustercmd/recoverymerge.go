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

// merge previews the merge of returned data, gets consent if it would change anything, and carries it out.
// lossPlan is the digest of the plan that accepts a loss, if there is one.
func (r *recoveryRun) merge(lossPlan string) error {
	found, err := r.previewMerge()
	if err == nil && r.download != "" {
		err = r.downloadConflicts(found.conflicts)
	}
	if err != nil {
		return err
	}

	decides := len(found.chosen) > 0 || r.acceptLoss && found.counts[adminv2.MergeConflict] > 0
	needsConsent := found.changes() || decides
	switch {
	case r.provisional:
		r.cmd.PrintErrln(`The list of objects is provisional, and has no digest, until the changes that are listed as "recover" are made.`)
	case needsConsent && r.dryRun:
		r.cmd.PrintErrln("To confirm exactly this merge, replace --dry-run with --plan", found.digest)
	case needsConsent:
		err = r.confirmMerge(found, lossPlan)
	}
	if err != nil || r.dryRun {
		return err
	}

	merged, err := r.applyMerge(found)
	r.result.Merged = merged.counts
	r.result.Conflicts = merged.conflicts
	r.remaining = merged.digest
	return err
}

// confirmMerge refuses to revive or drop conflicts with a plain --yes. The list may have grown since the operator
// has read it, because a disk has returned, or garbage collection has erased the proof of deletions.
func (r *recoveryRun) confirmMerge(found *mergeList, lossPlan string) error {
	decision := ""
	if r.revive && found.counts[adminv2.MergeRevive] > 0 {
		decision = "--revive"
	} else if r.acceptLoss && found.counts[adminv2.MergeConflict] > 0 {
		decision = "that --accept-loss drops conflicts"
	}

	if decision != "" && r.c.Yes() && len(r.consented) == 0 {
		digests := strings.TrimPrefix(lossPlan+","+found.digest.String(), ",")
		return command.UsageError(fmt.Errorf("nothing was merged, because --yes does not confirm %s. Read the list above, and add --plan %s", decision, digests))
	}
	return r.confirm(found.digest.String(), "Merge these changes into the store?")
}

// mergeList is the result of one pass over all pages.
type mergeList struct {
	counts map[string]int // by action
	digest listDigest
	// conflicts are the items that have an id, and chosen has the ids of those that are to be resolved in
	// favor of the former data. Its keys count the pages that have compared rows.
	conflicts []adminv2.MergeItem
	chosen    map[int][]string
	pages     int
}

func (l *mergeList) changes() bool {
	changes := []string{adminv2.MergeRestore, adminv2.MergeReplace, adminv2.MergeDelete}
	return slices.ContainsFunc(changes, func(action string) bool { return l.counts[action] > 0 })
}

func (r *recoveryRun) previewMerge() (*mergeList, error) {
	order := adminv2.MergeOrder{AcceptLoss: r.acceptLoss}
	found := &mergeList{counts: map[string]int{}, chosen: map[int][]string{}}
	unknown := slices.Clone(r.selected)
	err := r.mergePass(&order, found, "Found", func(item *adminv2.MergeItem) (show bool) {
		found.digest.add(*item)
		selected := item.ID != "" && slices.Contains(r.selected, item.ID)
		if selected {
			unknown = slices.DeleteFunc(unknown, func(id string) bool { return id == item.ID })
			item.Action = actionSelect
		} else if r.revive && item.Revival != "" {
			item.Action = adminv2.MergeRevive
		} else {
			return true
		}
		found.chosen[found.pages] = append(found.chosen[found.pages], item.ID)
		return true
	}, func() {})

	if err == nil && len(unknown) > 0 {
		err = fmt.Errorf("nothing was merged, because the list has no conflict %s. Its id changes when one of its sides does", unknown[0])
	}
	return found, err
}

// applyMerge resolves only conflicts of the preview. A new one stays open, and keeps the recovery from ending.
func (r *recoveryRun) applyMerge(found *mergeList) (*mergeList, error) {
	shown := map[string]bool{}
	for _, item := range found.conflicts {
		shown[item.ID] = true
	}

	order := adminv2.MergeOrder{Apply: true, AcceptLoss: r.acceptLoss}
	merged := &mergeList{counts: map[string]int{}}
	err := r.mergePass(&order, merged, "Merged", func(item *adminv2.MergeItem) (show bool) {
		if item.ID != "" { // the next merge lists it again
			merged.digest.add(*item)
		}
		if item.Action == adminv2.MergeConflict && (!shown[item.ID] || slices.Contains(found.chosen[merged.pages], item.ID)) {
			order.AcceptLoss = false
			r.undecided = true
			return true
		}
		// Only the merge itself finds out that blocks are missing, and names the buckets that it creates.
		return item.ID != "" && !shown[item.ID] || item.Action == adminv2.MergeUnreadable || item.Action == adminv2.MergeBucket
	}, func() {
		order.Confirmed = found.chosen[merged.pages]
		order.Revive = len(order.Confirmed) > 0
	})
	return merged, err
}

// mergePass requests all pages of a merge, and adds their items to a list. It calls prepare before each
// request, and prints the items that visit selects.
func (r *recoveryRun) mergePass(order *adminv2.MergeOrder, list *mergeList, title string, visit func(*adminv2.MergeItem) (show bool), prepare func()) error {
	progress := terminal.NewProgress(r.cmd.ErrOrStderr())
	compared := 0
	for more := true; more; more = order.Cursor != "" {
		prepare()
		page, err := command.Fetch(r.c, r.cmd, adminclient.MergeRecoverySources(*order))
		if err := errors.Join(err, progress.Clear()); err != nil {
			return err
		}

		p := command.Warnings(r.cmd)
		for _, item := range page.Items {
			if visit(&item) {
				p.Line("  ", mergeLine(item))
			}
			list.counts[item.Action]++
			if item.ID != "" {
				list.conflicts = append(list.conflicts, item)
			}
		}
		order.Cursor = page.Next
		compared += page.Compared
		if page.Compared > 0 {
			list.pages++
		}

		err = p.Flush()
		if err == nil && progress.Live() && page.Next != "" {
			err = progress.Show(fmt.Sprintf("Compared %d rows\n", compared))
		}
		if err != nil {
			return err
		}
	}

	var summary []string
	for _, action := range slices.Sorted(maps.Keys(list.counts)) {
		summary = append(summary, fmt.Sprint(action, " ", list.counts[action]))
	}
	if len(summary) > 0 {
		r.cmd.PrintErrf("%s: %s\n", title, strings.Join(summary, ", "))
	}
	return nil
}

func mergeLine(item adminv2.MergeItem) string {
	line := strings.TrimSpace(fmt.Sprintf("%-10s  %s  %s  %s", item.Action, item.Bucket, item.Key, item.VersionID+item.SortKey))
	if item.Reason != "" {
		line += "  (" + strings.TrimSpace(item.Reason+" "+item.ID) + ")"
	}
	return line
}

// leftOut describes the conflicts and the unreadable versions that keep the recovery from ending.
func (r *recoveryRun) leftOut() (all []string) {
	if r.acceptLoss && !r.undecided {
		return nil
	}

	all = r.conflictAdvice()
	if count := r.result.Merged[adminv2.MergeUnreadable] + bucketcmd.CountLost(r.result.Lost); count > 0 {
		all = append(all, terminal.Plural(int64(count), "version")+
			" cannot be read from any attached disk or machine. Attach any others, and run hangar recover. If there are none, add --accept-loss")
	}
	return all
}
