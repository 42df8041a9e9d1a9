package copies

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// The model is a list of versions for each store. Client operations update the model exactly.
// Versions that replication or a restore adds are validated by rules and then adopted into the
// model: see world.check.

// bucketName is the name of the bucket in every store.
const bucketName = "photos"

const null = bucketmodel.Null

// version is a version or a delete marker in one store.
type version struct {
	// Optional is set if the deletion of the version may be replicated before the next check.
	bucketmodel.Version
	// The field `write` is the sequence number of the client write that made the content, or 0 for a
	// delete marker. The number is stored in the object's metadata. The field `tag` is the sequence
	// number of the last tag change.
	write, tag     int
	retained, held bool
}

func (v version) String() string {
	return fmt.Sprintf("{%s %s write %d tag %d retained %v held %v latest %v}", v.Key, v.ID, v.write, v.tag, v.retained, v.held, v.Latest)
}

func (v version) marker() bool { return v.write == 0 }

// The method `is` reports whether v and w are the same version. A null version matches any id,
// because replication assigns an id to a null version when a newer null version arrives.
func (v version) is(w version) bool {
	return v.Key == w.Key && v.write == w.write && (v.ID == w.ID || v.ID == null || w.ID == null)
}

func (v version) hasContentOf(w version) bool { return v.Key == w.Key && v.write == w.write }

// store is a server and the model of its bucket.
type store struct {
	*server
	kind     kind
	versions []version
	// The flag `receives` allows versions that are not in the model to appear at the next check.
	receives bool
	// The field `lost` lists the versions that were lost with the disks and were in no backup.
	lost []version
	// The field `deleted` lists the versions that were deliberately deleted in this store. A
	// replication source does not send them again, even after this store was restored from a backup.
	deleted []version
	// The flag `overwritten` means that restore --overwrite has run, which writes old content with a
	// new time.
	overwritten bool
	// rootKeys are the ids of the root keys, the oldest first.
	rootKeys []string
}

func (s *store) current(key string) (v version, ok bool) {
	i := slices.IndexFunc(s.versions, func(v version) bool { return v.Key == key && v.Latest && !v.marker() })
	if i < 0 {
		return v, false
	}
	return s.versions[i], true
}

// bucket returns a client for the store's bucket, which uploads objects with the given metadata.
func (s *store) bucket(metadata map[string]string) bucketmodel.Client {
	return bucketmodel.Client{S3: s.Client, Bucket: bucketName, Metadata: metadata}
}

// link is a replication from one store to another.
type link struct {
	from, to *store
	deletes  bool
}

// backup is the model of the newest backup.
type backup struct {
	clock    int
	kind     kind
	versions []version
	links    []link
	clones   []clone
}

// world holds the servers and models of one test run.
type world struct {
	*lab
	// kinds are the initial versioning states of the three buckets.
	kinds  [3]kind
	stores [3]*store
	links  []link
	backup *backup
	// contents maps version.write to the content. clock is the last sequence number of a write or tag
	// change.
	contents map[int]bucketmodel.Content
	clock    int
	// disk is the number of the first store's current block disk. The flag `imported` means that the
	// third store is an import target. The flag `chained` means that the third store is the end of a
	// replication chain.
	disk              int
	imported, chained bool
	// modeChanged means that versioning was enabled on a replicated bucket. After that change, the
	// next comparison sends the objects again as replicas.
	modeChanged bool
	// The flag `checked` means that nothing has changed since the last check.
	checked bool
	// moments are the times that the first store can return to, and clones are its cloned buckets.
	moments []moment
	clones  []clone
}

func (w *world) linked(from, to int) bool {
	return slices.ContainsFunc(w.links, func(l link) bool { return l.from == w.stores[from] && l.to == w.stores[to] })
}

// mayLose records that the selected versions of an object may disappear from all replication
// targets.
func (w *world) mayLose(key string, which func(*store, version) bool) {
	for _, l := range w.links {
		for i, v := range l.to.versions {
			if v.Key == key && which(l.to, v) {
				l.to.versions[i].Optional = true
			}
		}
	}
}

// remove takes versions out of a store's model, as a permanent deletion does.
func (w *world) remove(s *store, which func(version) bool) {
	deletes := slices.ContainsFunc(w.links, func(l link) bool { return l.deletes })
	for _, gone := range slices.Clone(s.versions) {
		if which(gone) {
			s.deleted = append(s.deleted, gone)
			w.mayLose(gone.Key, func(t *store, v version) bool {
				return t.kind == unversioned && (deletes || s.kind != unversioned) || v.hasContentOf(gone) && (deletes || gone.marker())
			})
		}
	}
	s.versions = slices.DeleteFunc(s.versions, which)
}

// add puts a client's write into a store's model.
func (w *world) add(s *store, v version) {
	if w.linked(0, 1) && s == w.stores[0] && w.stores[1].kind == unversioned {
		// An unversioned target keeps one object per key, and a client's write or deletion replaces it.
		s.lost = slices.DeleteFunc(s.lost, func(lost version) bool { return lost.Key == v.Key })
	}
	if v.ID == null {
		w.remove(s, func(old version) bool { return old.Key == v.Key && old.ID == null })
	}

	if v.marker() {
		w.mayLose(v.Key, func(t *store, _ version) bool { return t.kind == unversioned })
	}
	if !v.marker() || s.kind != unversioned {
		s.versions = append(s.versions, v)
	}
}

// observe reads every version of a store, and reports each version that is unreadable or has the
// wrong content.
func (w *world) observe(s *store) (seen []version, problems []error) {
	for _, listed := range value(s.bucket(nil).List(w.ctx)) {
		v := version{Version: listed}
		if v.ETag == "" { // a delete marker
			seen = append(seen, v)
			continue
		}

		if err := attempt(func() { w.read(s, &v) }); err != nil {
			problems = append(problems, fmt.Errorf("unreadable: %s has %s %s: %w", s.name, v.Key, v.ID, err))
			continue
		}
		seen = append(seen, v)
	}
	return seen, problems
}

func (w *world) read(s *store, v *version) {
	body, out, err := s.bucket(nil).Get(w.ctx, v.Key, &v.ID)
	must(err)
	v.write = value(strconv.Atoi(out.Metadata["write"]))
	v.Content = w.contents[v.write]
	must(v.CheckFound(body))

	v.retained, v.held = out.ObjectLockMode == types.ObjectLockModeCompliance, out.ObjectLockLegalHoldStatus == types.ObjectLockLegalHoldStatusOn
	if aws.ToInt32(out.TagCount) > 0 {
		tags := value(s.GetObjectTagging(w.ctx, &s3.GetObjectTaggingInput{Bucket: aws.String(bucketName), Key: &v.Key, VersionId: &v.ID}))
		v.tag = value(strconv.Atoi(*tags.TagSet[0].Value))
	}
}

// settle waits until all replications are idle, and returns their statuses. A recorded refusal by
// the target can be outdated until the next retry, so a replication that is not current gets a full
// comparison first.
func (w *world) settle() []targetStatus {
	statuses := make([]targetStatus, len(w.links))
	for range len(w.links) { // a change crosses each link at most once
		for i, l := range w.links {
			statuses[i] = l.from.awaitRest(bucketName, l.to.server)
		}
	}

	again := false
	for i, l := range w.links {
		if statuses[i].State != "current" {
			_, err := l.from.try("replicate", "compare", bucketName, l.to.name)
			statuses[i], again = l.from.awaitRest(bucketName, l.to.server), true
			if (err == nil) != (statuses[i].State == "current") {
				failf("status: the comparison ends with %v in the state %s", err, statuses[i].State)
			}
		} else if again {
			statuses[i] = l.from.awaitRest(bucketName, l.to.server)
		}
	}
	return statuses
}

// check compares every store with its model, and every replication status with the stores. The
// observed versions then become the model.
func (w *world) check() {
	if w.checked {
		return
	}

	statuses := w.settle()
	var problems []error
	for _, s := range w.stores {
		if s == nil {
			continue
		}
		seen, unreadable := w.observe(s)
		receives := s.receives || slices.ContainsFunc(w.links, func(l link) bool { return l.to == s })
		problems = slices.Concat(problems, unreadable, s.differences(seen, receives))
		s.versions, s.receives = seen, false
		s.lost = slices.DeleteFunc(s.lost, func(v version) bool {
			now, exists := s.current(v.Key)
			return slices.ContainsFunc(seen, v.hasContentOf) || v.ID == null && exists && now.write > v.write
		})
	}

	for i, l := range w.links {
		problems = append(problems, l.untruths(&statuses[i])...)
	}
	must(errors.Join(problems...))
	w.checkClones()
	w.checked = true
}

// find returns the position of a version of the model among the observed ones, or -1. A null version
// may have received a new id, beside a second copy from before its source had versioning.
func (s *store) find(v version, seen []version) int {
	sameID := func(w version) bool { return v.is(w) && v.ID == w.ID }
	newID := func(w version) bool {
		return v.is(w) && !slices.ContainsFunc(s.versions, func(known version) bool { return known.Key == w.Key && known.ID == w.ID })
	}
	for _, matches := range []func(version) bool{sameID, newID, v.is} {
		if i := slices.IndexFunc(seen, matches); i >= 0 {
			return i
		}
	}
	return -1
}

// differences returns an error for each contradiction between a store's versions and its model.
func (s *store) differences(seen []version, receives bool) (problems []error) {
	for _, v := range s.versions {
		i := s.find(v, seen)
		replaced := receives && v.ID == null && (v.marker() || s.kind != versioned && s.kind != locked &&
			slices.ContainsFunc(seen, func(w version) bool { return w.Key == v.Key && w.ID == null && w.write > v.write }))
		switch {
		case i < 0 && !v.Optional && !replaced:
			problems = append(problems, fmt.Errorf("lost: %s lacks %v, and has %v", s.name, v, seen))
		case i >= 0 && !v.Optional && (seen[i].tag < v.tag || v.retained && !seen[i].retained || v.held && !seen[i].held):
			problems = append(problems, fmt.Errorf("rolled back: %s had %v, and has %v among %v", s.name, v, seen[i], seen))
		}
	}

	for _, v := range seen {
		if !receives && !slices.ContainsFunc(s.versions, v.is) {
			problems = append(problems, fmt.Errorf("surplus: %s has %v", s.name, v))
		}
	}
	return problems
}

// untruths returns an error for each contradiction between a replication's status and the contents
// of its two stores.
func (l link) untruths(status *targetStatus) (problems []error) {
	report := func(format string, args ...any) {
		claim := fmt.Sprintf("status: %s to %s is %s in mode %s %v, but ", l.from.name, l.to.name, status.State, status.Mode, status.Refusals)
		problems = append(problems, fmt.Errorf("%s%s", claim, fmt.Sprintf(format, args...)))
	}
	switch status.State {
	case "incomplete":
		report("every version can be copied")
	case "ahead":
		if !slices.ContainsFunc(l.to.versions, l.isNew) && (!l.from.overwritten || l.to.kind != unversioned) {
			report("the source has everything: %v", l.from.versions)
		}
		if out := l.from.hangar("replicate", "status"); !strings.Contains(out, "hangar replicate fetch "+bucketName+" "+l.to.name) {
			report("no command is offered:\n%s", out)
		}
	default:
		for _, v := range l.from.versions {
			if !l.hasCopy(v, status.Mode) {
				report("the target lacks %v, and has %v", v, l.to.versions)
			}
		}
		for _, v := range l.from.lost {
			// In an unversioned bucket, only current objects count.
			counts := func(w version) bool { return v.hasContentOf(w) && (w.Latest || l.from.kind != unversioned) }
			if slices.ContainsFunc(l.to.versions, counts) {
				report("only the target has %v", v)
			}
		}
	}
	return problems
}

// isNew reports whether the source lacks a version that the target has, or has different tags or
// locks on that version.
func (l link) isNew(w version) bool {
	return !slices.ContainsFunc(l.from.versions, func(v version) bool {
		return v.hasContentOf(w) && v.tag == w.tag && v.retained == w.retained && v.held == w.held && (!w.marker() || v.ID == w.ID)
	}) || w.Latest && !slices.ContainsFunc(l.from.versions, func(v version) bool { return v.Latest && v.hasContentOf(w) })
}

// hasCopy reports whether the target has the copy of a version that the replication mode promises.
func (l link) hasCopy(v version, mode string) bool {
	same := func(w version) bool {
		return v.hasContentOf(w) && v.tag == w.tag && v.retained == w.retained && v.held == w.held
	}
	now, exists := l.to.current(v.Key)
	switch {
	case mode == "replicas":
		return slices.ContainsFunc(l.to.deleted, v.is) || slices.ContainsFunc(l.to.versions, func(w version) bool { return v.is(w) && same(w) })
	case v.marker():
		return !v.Latest || !exists || mode == "latest" && !l.deletes
	case v.Latest:
		return exists && same(now)
	}
	return mode == "latest" || slices.ContainsFunc(l.to.versions, same)
}
