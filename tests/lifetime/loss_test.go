package lifetime

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

const backedUpPrefix = "backed-up/"

// uploadPhotos writes enough objects that some are lost with any two disks.
func (w *world) uploadPhotos(prefix string) {
	for i := range 50 {
		require.NoError(w.t, w.write(name{plainBucket, fmt.Sprint(prefix, i)}, drawContent(w.rng, 40_000, 50_000)))
	}
}

// replaceTwoDisks replaces two dead disks at once. Yesterday's backup has some of the lost objects.
func (w *world) replaceTwoDisks() {
	w.uploadPhotos(backedUpPrefix)
	w.backUp()
	w.passDays(1)

	w.loseTwoDisks(func(dead []*drills.Disk) {
		for _, d := range dead {
			w.mountNew(d)
		}
		w.acceptLoss(w.runIncompleteRecovery(), backedUpPrefix)
	})
}

// recoverOnOneDisk continues on the last disk without a backup, and adds new ones afterwards.
func (w *world) recoverOnOneDisk() {
	w.loseTwoDisks(func(dead []*drills.Disk) {
		w.acceptLoss(w.runIncompleteRecovery())
		for _, d := range dead {
			w.mountNew(d)
			w.hangar("disk", "add", d.Path)
		}
	})
}

// recoverBeforeDisksReturn gives two disks up, which then return intact. Nothing may stay lost, and
// the objects that were deleted meanwhile must stay deleted, except as in mergeFormerData.
func (w *world) recoverBeforeDisksReturn() {
	w.loseTwoDisks(func(dead []*drills.Disk) {
		w.runIncompleteRecovery()
		w.deletePhotos()
		for _, d := range dead {
			w.mount(d)
		}
		if w.clockWasAhead {
			w.paused(w.mergeFormerData)
		} else {
			w.mergeFormerData()
		}
		w.deleteFormerData()
	})
}

// deletePhotos deletes ten objects and waits for garbage collection, which rewrites their tombstones.
func (w *world) deletePhotos() {
	for i := range 10 {
		w.deleteObject(name{plainBucket, fmt.Sprint("photos/", i)})
	}
	w.paused(func() {
		landed := w.landed // it dates the failed writes, which cannot be resolved before the merge
		w.skipAndCollect(11 * time.Minute)
		w.landed = landed
	})
}

// loseTwoDisks loses the quorum and about a third of the blocks while clients write.
func (w *world) loseTwoDisks(rebuild func(dead []*drills.Disk)) {
	survivor := w.rng.IntN(len(w.disks))
	dead := slices.Delete(slices.Clone(w.disks), survivor, survivor+1)
	w.uploadPhotos("photos/")
	w.editProject(historyBucket)

	w.duringOutage(func() {
		w.startBurst()
		for _, d := range dead {
			w.unmount(d)
		}
		w.awaitReport("health reports both disks", func(r report) bool {
			return !r.Readable && strings.Contains(r.String(), dead[0].Path) && strings.Contains(r.String(), dead[1].Path)
		})
		rebuild(dead)
	})
	w.checkData(everything)
}

// runIncompleteRecovery follows the advice, which must not report success. It returns the output.
func (w *world) runIncompleteRecovery() string {
	w.t.Helper()
	return w.hangarFails("exit status 6", append(w.advisedArgs(w.awaitAdvice()), "--yes")...)
}

// acceptLoss ends a recovery whose disks will not return. The list of lost objects must be exact, and
// the backup must repair the objects below the given prefixes. The operator deletes the rest.
func (w *world) acceptLoss(advice string, backedUp ...string) {
	if !strings.Contains(advice, "--accept-loss") {
		w.t.Fatalf("expected the advice to offer --accept-loss, got:\n%s", advice)
	}

	w.paused(func() {
		w.dropLostHistories()
		w.dropMissedWrites()
		w.checkListing()
		lost := w.checkLostList()
		w.awaitReport("health reports the loss", func(r report) bool { return r.has("lost-data") })

		for _, prefix := range backedUp {
			w.hangar("restore", w.backupDir, "--bucket", plainBucket, "--prefix", prefix)
			maps.DeleteFunc(lost, func(n name, _ bool) bool { return strings.HasPrefix(n.key, prefix) })
		}
		w.hangar("object", "lost", "--delete", "--yes")
		w.purge(func(n name) bool { return lost[n] })
	})
	w.hangar("recover", "--accept-loss", "--yes")
}

// dropLostHistories gives up the history pages that the survivor has missed, without which the versions
// cannot be listed, and purges their keys. The other lost versions must stay, so it uses the Admin API.
func (w *world) dropLostHistories() {
	affected := map[name]bool{}
	for _, o := range w.lostObjects() {
		if o.HistoryEntries == 0 {
			continue
		}

		n := name{o.Bucket, o.Key}
		if !w.writtenToday(n) {
			w.t.Fatalf("the history of %v is lost, although the replicas were compared after its last write", n)
		}
		affected[n] = true
		w.callAdmin("DeleteLostObject", adminv2.LostObjectDeletion{BucketID: o.BucketID, Key: o.Key, History: true}, new(adminv2.DeletedLostObject))
	}
	w.purge(func(n name) bool { return affected[n] })
}

// writtenToday reports whether the survivor of a loss may have missed a write of the key.
func (w *world) writtenToday(n name) bool {
	written, recent := w.uncompared.Load(n)
	return recent && written.(time.Time).After(w.lastNight)
}

// dropMissedWrites purges the keys of which the survivor has missed a recent write, and empties the
// queue. All other keys must still match the model. It needs paused clients.
func (w *world) dropMissedWrites() {
	type identity struct {
		name
		id, etag string
	}
	surplus := map[identity]int{}
	for n, v := range w.listedVersions {
		surplus[identity{n, v.ID, v.ETag}]++
	}
	for n, v := range w.versions {
		surplus[identity{n, v.ID, v.ETag}]--
	}

	missed := map[name]bool{}
	for v, count := range surplus {
		if count != 0 && w.writtenToday(v.name) {
			missed[v.name] = true
		}
	}

	w.record("# the survivor differs from the model in %d of today's keys", len(missed))
	w.purge(func(n name) bool { return missed[n] })
	require.NoError(w.t, w.queue.reset(w.t.Context()))
}

// listedVersions iterates over the versions and delete markers in the store.
func (w *world) listedVersions(yield func(name, bucketmodel.Version) bool) {
	for _, b := range w.buckets {
		for _, v := range require.Value(b.Via(w.s3).List(w.t.Context()))(w.t) {
			if !yield(name{b.Name, v.Key}, v) {
				return
			}
		}
	}
}

// purge deletes all versions of some keys from the store and the model. It needs paused clients.
// Current versions go last, because a version without its content row cannot become current:
// see docs/reference/recovery.md.
func (w *world) purge(selected func(name) bool) {
	var noncurrent, current []*s3.DeleteObjectInput
	for n, v := range w.listedVersions {
		request := &s3.DeleteObjectInput{Bucket: &n.bucket, Key: &n.key, VersionId: &v.ID}
		switch {
		case !selected(n):
		case v.Latest:
			current = append(current, request)
		default:
			noncurrent = append(noncurrent, request)
		}
	}
	for _, request := range append(noncurrent, current...) {
		require.Value(w.s3.DeleteObject(w.t.Context(), request))(w.t)
	}

	for n := range w.versions {
		if selected(n) {
			w.buckets[n.bucket].Forget(n.key)
		}
	}
}

var (
	conflictLine = regexp.MustCompile(`(?m)^ +(revive|conflict) +` + plainBucket + ` +(\S+) +(?:\w+ +)?\((\S+) `)
	planDigest   = regexp.MustCompile(`To confirm .* --plan (\w+)`)
)

// reviveAll restores the versions that a dry run lists, drops the other conflicts, and returns the list.
func (w *world) reviveAll(command ...string) string {
	w.t.Helper()
	args, list := w.planRevival(command)
	w.hangar(args...)
	return list
}

// planRevival returns the arguments for reviveAll, and the list of the dry run that they confirm.
func (w *world) planRevival(command []string) (args []string, list string) {
	w.t.Helper()
	args = append(command, "--revive", "--accept-loss")
	plan, list := w.hangarStreams(w.servers[0], append(slices.Clip(args), "--dry-run")...)
	for _, match := range planDigest.FindAllStringSubmatch(plan+list, -1) {
		args = append(args, "--plan", match[1])
	}
	return append(args, "--yes"), list
}

// mergeFormerData follows the advice for returned disks. The only conflicts must be objects that clients have
// written since, unless a clock was ahead. In that case the clients must be paused, and the operator follows
// the runbook: a deleted object may return, and an overwrite may stay lost, but only if the merge lists the
// object. The operator uploads the latter again, because the model's bucket cannot get versioning: see
// TestMergeAfterAClockWasAhead.
func (w *world) mergeFormerData() {
	w.t.Helper()
	advice := w.awaitAdvice()

	// The conflicts and their digest are known only after the disks were added.
	first := append(w.advisedArgs(advice), "--yes")
	w.record("hangar %s # exits with 6 if there are conflicts", strings.Join(first, " "))
	_, err := harness.TryCommand(w.t, w.env, w.binary, slices.Concat([]string{"--data", w.servers[0].Dir}, first)...)
	if err != nil && !strings.Contains(err.Error(), "exit status 6") {
		w.t.Fatal(err)
	}
	if !w.clockWasAhead {
		if err != nil {
			w.paused(func() { w.keepLaterWrites(w.advisedArgs(advice)) })
		}
		return
	}

	list := w.reviveAll(w.advisedArgs(advice)...)
	wanted := w.buckets[plainBucket].Current()
	for _, line := range conflictLine.FindAllStringSubmatch(list, -1) {
		n := name{plainBucket, line[2]}
		inStore := line[1] == adminv2.MergeRevive || line[3] == adminv2.ConflictDeletedThere
		switch want := wanted[n.key]; {
		case inStore && want == deletion:
			w.deleteObject(n)
		case !inStore && want != deletion:
			w.repeatMissedOverwrite(n, want)
		}
	}
}

// keepLaterWrites ends a merge whose conflicts must all be objects that both sides have written.
func (w *world) keepLaterWrites(command []string) {
	w.t.Helper()
	list := w.reviveAll(command...)
	conflicts := conflictLine.FindAllStringSubmatch(list, -1)
	unexpected := func(line []string) bool {
		return line[3] != adminv2.ConflictBothWritten && line[3] != adminv2.ConflictChanged
	}
	if len(conflicts) == 0 || slices.ContainsFunc(conflicts, unexpected) || strings.Contains(list, adminv2.MergeUnreadable) {
		w.t.Fatalf("the merge was incomplete, want only conflicts of objects that both sides have written:\n%s", list)
	}
}

// repeatMissedOverwrite uploads an object again if it was written since the replicas were last compared,
// and the store has other content.
func (w *world) repeatMissedOverwrite(n name, want content) {
	w.t.Helper()
	_, err := w.read(w.s3, n, nil, want)
	if _, recent := w.uncompared.Load(n); recent && errors.Is(err, bucketmodel.ErrWrong) {
		w.record("# upload %s/%s again", n.bucket, n.key)
		err = w.write(n, want)
	}
	require.NoError(w.t, err)
}

// deleteFormerData frees the space of the directories that a recovery has merged.
func (w *world) deleteFormerData() {
	for _, d := range w.disks {
		w.record("rm -rf %s/{before,split}-*", d.Path)
		w.execute("sh", "-c", `rm -rf "$0"/before-* "$0"/split-*`, d.Path)
	}
}

func (w *world) lostObjects() []adminv2.LostObject {
	var list adminv2.LostObjects
	require.NoError(w.t, json.NewDecoder(strings.NewReader(w.hangar("object", "lost", "--json"))).Decode(&list))
	return list.Objects
}

// checkLostList expects hangar object lost to list exactly the versions that cannot be read, and returns
// their keys.
func (w *world) checkLostList() (keys map[name]bool) {
	keys = map[name]bool{}
	listed := map[string]bool{}
	for _, o := range w.lostObjects() {
		if o.UploadID == "" {
			keys[name{o.Bucket, o.Key}] = true
			listed[fmt.Sprint(name{o.Bucket, o.Key}, o.VersionID)] = true
		}
	}

	unreadable := map[string]bool{}
	for n, v := range w.versions {
		if v.Content == deletion {
			continue
		}

		_, err := w.read(w.s3, n, &v.ID, v.Content)
		if errors.Is(err, bucketmodel.ErrWrong) {
			w.t.Fatalf("expected the right content or an error, got: %v", err)
		}
		if err != nil {
			unreadable[fmt.Sprint(n, v.ID)] = true
		}
	}

	if len(listed) == 0 || !maps.Equal(listed, unreadable) {
		w.t.Fatalf("lost versions: got %v, want the unreadable ones, and at least one: %v", listed, unreadable)
	}
	return keys
}
