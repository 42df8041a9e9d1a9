package lifetime

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// giveUpTwoDisks replaces two dead disks at once.
func (w *world) giveUpTwoDisks() {
	w.loseTwoDisks(func(dead []*drills.Disk) {
		for _, d := range dead {
			w.mountNew(d)
		}

		w.hangarFails("no online disk has", "disk", "replace", dead[0].Path)
		for _, d := range dead {
			w.hangar("disk", "replace", "--give-up", d.Path)
		}
	})
}

// recoverOnOneDisk continues on the last disk, and adds new ones afterwards.
func (w *world) recoverOnOneDisk() {
	w.loseTwoDisks(func(dead []*drills.Disk) {
		w.hangarFails("some objects are lost", "layout", "recover", "--yes")
		for _, d := range dead {
			w.mountNew(d)
			w.hangar("disk", "add", d.Path)
		}
	})
}

// loseTwoDisks loses the quorum and about a third of the blocks just after a backup. After the rebuild,
// the list of lost objects must be exact, and the backup must repair them.
func (w *world) loseTwoDisks(rebuild func(dead []*drills.Disk)) {
	survivor := w.rng.IntN(len(w.disks))
	dead := slices.Delete(slices.Clone(w.disks), survivor, survivor+1)
	for i := range 50 { // so that some are lost
		require.NoError(w.t, w.write(name{plainBucket, fmt.Sprint("photos/", i)}, drawContent(w.rng, 40_000, 50_000)))
	}

	w.duringOutage(func() {
		w.paused(func() {
			w.checkListing()
			w.backUp()
			w.hangar("repair", "tables", "--wait") // the model does not allow for rows that the survivor has missed
			for _, d := range dead {
				w.unmount(d)
			}
			w.awaitReport("health reports both disks", func(r report) bool {
				return !r.Readable && strings.Contains(r.String(), dead[0].Path) && strings.Contains(r.String(), dead[1].Path)
			})

			rebuild(dead)
			w.checkListing()
			lostUploads := w.checkLostList()
			w.awaitReport("health reports the loss", func(r report) bool { return r.has("lost-data") })

			w.hangar("restore", w.backupDir)
			w.checkContent(everything)
			if lostUploads { // a backup has no unfinished uploads
				w.hangar("object", "lost", "--delete", "--yes")
			}
		})
	})
}

// checkLostList expects hangar object lost to list exactly the versions that cannot be read. It reports
// whether the list also has multipart uploads.
func (w *world) checkLostList() (uploads bool) {
	var list struct{ Objects []adminv2.LostObject }
	require.NoError(w.t, json.NewDecoder(strings.NewReader(w.hangar("object", "lost", "--json"))).Decode(&list))

	listed := map[string]bool{}
	for _, o := range list.Objects {
		if o.UploadID != "" {
			uploads = true
		} else {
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
	return uploads
}
