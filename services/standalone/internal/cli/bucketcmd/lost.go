package bucketcmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// maxLostErrors bounds the reasons that are given for an incomplete list.
const maxLostErrors = 100

func objectLost(c *command.CLI) *cobra.Command {
	var remove, quick bool
	cmd := &cobra.Command{
		Use: "lost", Short: "List objects that no replica can read", Args: cobra.NoArgs,
		Long: `List the object versions that have lost data to corruption or a dead disk. The command
reads the metadata of every version, and looks its blocks up. A corrupt block is known
once a read or a scrub has found it: see hangar repair scrub.

A version leaves the list when it is restored from a backup, uploaded again or deleted.`,
		Example: "  hangar object lost\n  hangar object lost --json\n  hangar object lost --delete",
		RunE: func(cmd *cobra.Command, _ []string) error {
			only := ""
			if quick {
				only = "reported"
			}

			all, err := FetchLost(c, cmd, only)
			if err == nil {
				err = c.Print(cmd, all, func(p *terminal.Page) { PrintLost(p, all, remove) })
			}

			switch {
			case err != nil:
				return err
			case len(all.Errors) > 0:
				return command.PartialError(errors.New("the list may be incomplete: " + strings.Join(all.Errors, "; ")))
			case remove && len(all.Objects) > 0:
				return deleteLost(c, cmd, all.Objects, only)
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&remove, "delete", false, "delete the listed versions permanently")
	cmd.Flags().BoolVar(&quick, "quick", false, "list only the losses that block nodes know of, which omits those of a replaced disk")
	return c.Dangerous(cmd)
}

// FetchLost returns each lost version once, sorted by bucket and key. It passes only to ListLostObjects.
func FetchLost(c *command.CLI, cmd *cobra.Command, only string) (all adminv2.LostObjects, err error) {
	progress := terminal.NewProgress(cmd.ErrOrStderr())
	defer func() { err = errors.Join(err, progress.Clear()) }()

	identity := func(o adminv2.LostObject) string {
		return strings.Join([]string{o.Bucket, o.Key, o.VersionID, o.UploadID}, "\x00")
	}
	all.Objects = []adminv2.LostObject{}
	seen := map[string]bool{}

	for more := true; more; more = all.Next != "" {
		page, err := command.Fetch(c, cmd, adminclient.ListLostObjects.With("only", only).With("after", all.Next))
		if err == nil && progress.Live() {
			err = progress.Show(fmt.Sprintf("Searching: %d found\n", len(seen)))
		}
		if err != nil {
			return all, err
		}

		for _, o := range page.Objects {
			if id := identity(o); !seen[id] {
				all.Objects = append(all.Objects, o)
				seen[id] = true
			}
		}
		all.Errors = append(all.Errors, page.Errors[:min(len(page.Errors), maxLostErrors-len(all.Errors))]...)
		all.Next = page.Next
	}
	slices.SortFunc(all.Objects, func(a, b adminv2.LostObject) int { return cmp.Compare(identity(a), identity(b)) })
	return all, nil
}

// CountLost returns the number of versions that a list stands for.
func CountLost(lost []adminv2.LostObject) (versions int) {
	for _, o := range lost {
		versions += int(max(o.HistoryEntries, 1))
	}
	return versions
}

// PrintLost prints the lost versions, and unless they are being deleted, the next step.
func PrintLost(p *terminal.Page, all adminv2.LostObjects, deleting bool) {
	t := terminal.NewTable("BUCKET", "VERSION", "STATE", ">SIZE", "KEY")
	for _, o := range all.Objects {
		state := "noncurrent"
		switch {
		case o.IsLatest:
			state = "current"
		case o.UploadID != "":
			state = "unfinished upload"
		case o.HistoryEntries > 0:
			state = "history of " + terminal.Plural(o.HistoryEntries, "version")
		}
		t.Row(o.Bucket, cmp.Or(o.VersionID, o.UploadID, "unknown"), state, terminal.Bytes(o.Size), o.Key)
	}

	p.List(t, "No object is known to be lost.")
	if len(all.Objects) > 0 && !deleting {
		p.Line()
		p.Line("Restore a backup, upload them again, or attach a disk that has them and run hangar recover. To give them up: hangar object lost --delete")
	}
}

// deleteLost deletes the versions, and continues after a refusal. The server checks again that no
// replica can read them.
func deleteLost(c *command.CLI, cmd *cobra.Command, lost []adminv2.LostObject, only string) error {
	question := fmt.Sprintf("Permanently delete %s? A disk that returns may not bring them back then.", terminal.Plural(int64(CountLost(lost)), "version"))
	if slices.ContainsFunc(lost, func(o adminv2.LostObject) bool { return o.HistoryEntries > 0 }) {
		question = "The versions of a lost history that still have content are kept, but without tags or ACL, so policies that test tags no longer cover them. " + question
	}
	if err := c.Confirm(cmd, question); err != nil {
		return err
	}

	// Histories go first, because the deletion of a version must read its object's whole history.
	// Current versions go last, because below feature level 21 their deletion needs the next older version's content.
	// So do the reports of block nodes: purging a block also deletes the current versions that share it.
	var histories, noncurrent, last []adminv2.LostObject
	for _, o := range lost {
		switch {
		case o.HistoryEntries > 0:
			histories = append(histories, o)
		case o.IsLatest || o.Node != "":
			last = append(last, o)
		default:
			noncurrent = append(noncurrent, o)
		}
	}

	refusal, err := deleteEach(c, cmd, slices.Concat(histories, noncurrent, last))
	if err == nil && refusal == "" && len(histories) > 0 {
		refusal, err = deleteRebuiltVersions(c, cmd, histories, only)
	}
	if err != nil {
		return err
	}
	if refusal != "" {
		return command.PartialError(fmt.Errorf("some versions were not deleted (%s): hangar object lost lists them. To give up locked versions: hangar worker set accept-loss current", refusal))
	}
	fmt.Fprintln(cmd.ErrOrStderr(), "The lost versions are deleted.")
	if len(histories) > 0 {
		fmt.Fprintln(cmd.ErrOrStderr(), "The versions of a lost history that still have content are kept, with new ids. With Object Lock, they have a legal hold.")
	}
	return nil
}

// deleteEach deletes the versions in order, and returns the first refusal, which may have caused later ones.
func deleteEach(c *command.CLI, cmd *cobra.Command, lost []adminv2.LostObject) (refusal string, _ error) {
	progress := terminal.NewProgress(cmd.ErrOrStderr())
	for i, o := range lost {
		reason, err := deleteLostVersion(c, cmd, o)
		if err == nil && progress.Live() {
			err = progress.Show(fmt.Sprintf("Deleting: %d of %d\n", i+1, len(lost)))
		}
		if err != nil {
			return "", err
		}
		refusal = cmp.Or(refusal, reason)
	}
	return refusal, progress.Clear()
}

// deleteRebuiltVersions deletes the versions of rebuilt histories that have lost their blocks. They were
// part of the history's entry, and now have entries of their own.
func deleteRebuiltVersions(c *command.CLI, cmd *cobra.Command, histories []adminv2.LostObject, only string) (refusal string, _ error) {
	lost, err := FetchLost(c, cmd, only)
	if err != nil {
		return "", err
	}
	if len(lost.Errors) > 0 {
		return "", command.PartialError(errors.New("some versions may still be lost: " + lost.Errors[0]))
	}

	deleted := map[[2]string]bool{}
	for _, o := range histories {
		deleted[[2]string{o.Bucket, o.Key}] = true
	}
	return deleteEach(c, cmd, slices.DeleteFunc(lost.Objects, func(o adminv2.LostObject) bool {
		return o.IsLatest || o.HistoryEntries > 0 || !deleted[[2]string{o.Bucket, o.Key}]
	}))
}

// deleteLostVersion deletes a version through the node that has reported it, or else by its name.
func deleteLostVersion(c *command.CLI, cmd *cobra.Command, o adminv2.LostObject) (refusal string, err error) {
	if o.Node != "" {
		result, err := command.Fetch(c, cmd, adminclient.PurgeBlocks([]string{o.BlockHash}).With("node", o.Node))
		for _, reason := range result.Error {
			refusal = reason
		}
		return refusal, err
	}

	_, err = command.Fetch(c, cmd, adminclient.DeleteLostObject(adminv2.LostObjectDeletion{
		BucketID: o.BucketID, Key: o.Key, VersionID: o.VersionID, UploadID: o.UploadID, History: o.HistoryEntries > 0,
	}))
	if refused, ok := errors.AsType[*adminclient.Error](err); ok {
		return refused.Error(), nil
	}
	return "", err
}
