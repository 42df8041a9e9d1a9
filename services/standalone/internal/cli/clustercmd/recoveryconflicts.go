package clustercmd

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// actionSelect replaces the action of a conflict that --select names.
const actionSelect = "select"

// conflictChoices are the operator's decisions about the conflicts of a merge, and their outcome.
type conflictChoices struct {
	selected []string
	download string

	// remaining is the digest that the next merge will have, unless its list changes.
	remaining listDigest
	// undecided is set if a conflict has appeared after the preview, or has not been resolved as chosen.
	undecided bool
}

func (r *recoveryRun) addConflictFlags() {
	flags := r.cmd.Flags()
	flags.StringSliceVar(&r.selected, "select", nil, "resolve the conflict with this `id` in favor of the returned disk or machine")
	flags.StringVar(&r.download, "download", "", "save the returned side of all conflicts, or of the selected ones, in this `directory`; needs --dry-run")
}

// checkConflictFlags keeps --select from both choosing a download and resolving its conflict.
func (r *recoveryRun) checkConflictFlags() error {
	if r.download != "" && !r.dryRun {
		return command.UsageError(errors.New("--download changes nothing in the store: add --dry-run"))
	}
	return nil
}

// listDigest identifies the changes and conflicts of a merge, in any order.
type listDigest uint64

func (d *listDigest) add(item adminv2.MergeItem) {
	if item.Action == adminv2.MergeUnreadable || item.Action == adminv2.MergeOmitted { // they need no consent
		return
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", []string{item.Action, item.Bucket, item.Key, item.VersionID, item.SortKey, item.ID}))
	*d += listDigest(binary.BigEndian.Uint64(sum[:]))
}

func (d listDigest) String() string { return fmt.Sprintf("%016x", uint64(d)) }

// conflictHelp explains each reason of a conflict, in the order of the output.
var conflictHelp = []struct{ reason, text string }{
	{adminv2.ConflictMaybeDeleted, "the version may have been deleted or overwritten on purpose. --select restores it"},
	{adminv2.ConflictBothWritten, "both sides have written the key. --select replaces the store's object. If the bucket has no versioning, enable it to keep both"},
	{adminv2.ConflictDeletedThere, "the version may have been deleted on the returned side. --select deletes it, unless it is locked"},
	{adminv2.ConflictAttributes, "the returned side has other tags, locks or ACLs. --select takes them, but weakens no lock"},
	{adminv2.ConflictNeedsVersioning, "this is a noncurrent version. If the bucket has no versioning, enable it first"},
	{adminv2.ConflictSameUpload, "both sides have completed one upload with different parts. Download the other object, and upload it again"},
	{adminv2.ConflictItemFull, "the K2V item has no room for more values. Download them, or replace some of its values first"},
	{adminv2.ConflictChanged, "a client has changed it during the merge: run hangar recover again"},
}

// conflictAdvice describes the open conflicts, and the commands that resolve them.
func (r *recoveryRun) conflictAdvice() (all []string) {
	if len(r.result.Conflicts) == 0 {
		return nil
	}
	counts := map[string]int{}
	for _, item := range r.result.Conflicts {
		counts[item.Reason]++
	}

	for _, help := range conflictHelp {
		count := counts[help.reason]
		if count == 0 {
			continue
		}
		text := fmt.Sprintf("%s (%s): %s", terminal.Plural(int64(count), "conflict"), help.reason, help.text)
		if help.reason == adminv2.ConflictMaybeDeleted {
			text += fmt.Sprintf(". To restore all of them, run hangar recover --revive --plan %s", r.remaining)
		}
		all = append(all, text)
	}
	return append(all, "keep the former data until the conflicts are resolved. First attach every disk and machine that still works. "+
		"To save the returned side, run hangar recover --dry-run --download DIR. To choose it, use --select ID. To drop the rest, use --accept-loss")
}

// downloadConflicts saves the former content of conflicts in files that are named by their ids. It
// continues after a conflict that cannot be read.
func (r *recoveryRun) downloadConflicts(conflicts []adminv2.MergeItem) error {
	if err := os.MkdirAll(r.download, 0o700); err != nil {
		return err
	}

	var failed int64
	for _, item := range conflicts {
		if item.Content == "" || len(r.selected) > 0 && item.Action != actionSelect {
			continue
		}
		if !filepath.IsLocal(item.ID) {
			return fmt.Errorf("the server has sent the malformed id %q", item.ID)
		}

		path := filepath.Join(r.download, item.ID)
		err := r.downloadContent(item.Content, path)
		p := command.Warnings(r.cmd)
		if err == nil {
			p.Line("Saved ", item.Bucket, "/", item.Key, " as ", path)
		} else {
			failed++
			p.Line(terminal.Warn("Not saved"), ": ", item.Bucket, "/", item.Key, ": ", err.Error())
		}
		if err := errors.Join(p.Flush(), r.cmd.Context().Err()); err != nil {
			return err
		}
	}

	if failed > 0 {
		return command.PartialError(fmt.Errorf("%s could not be saved", terminal.Plural(failed, "conflict")))
	}
	return nil
}

// downloadContent creates the file only when it is complete and durable, because the operator may then
// delete the only other copy.
func (r *recoveryRun) downloadContent(content, path string) error {
	f, err := os.CreateTemp(filepath.Dir(path), ".unfinished-")
	if err != nil {
		return err
	}

	request := adminv2.FormerContentRequest{Content: content}
	for part := (adminv2.FormerContent{More: true}); part.More && err == nil; request.Offset += int64(len(part.Data)) {
		part, err = command.Fetch(r.c, r.cmd, adminclient.ReadFormerContent(request))
		if err == nil {
			_, err = f.Write(part.Data)
		}
	}
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}

	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	return atomicfile.Sync(filepath.Dir(path))
}
