package copies

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// operation is a kind of step in a sequence. The step's number selects the object, the store and
// the variant of the operation. An operation that does not apply does nothing, so every subsequence
// is valid.
type operation struct {
	name string
	// weight is the operation's relative frequency. An operation with the flag `quiet` is preceded by
	// a check, so that the operation starts from an exact model. All other operations run
	// concurrently with replication and encryption.
	weight int
	quiet  bool
	run    func(w *world, n int)
}

var operations = []operation{
	{"put", 22, false, (*world).put},
	{"multipart", 5, false, (*world).multipart},
	{"bulk", 1, false, (*world).bulk},
	{"copy", 4, false, (*world).copy},
	{"tag", 7, false, (*world).tag},
	{"lock", 5, false, (*world).lock},
	{"delete", 7, false, (*world).delete},
	{"delete-version", 7, false, (*world).deleteVersion},
	{"versioning", 3, true, (*world).versioning},
	{"lifecycle", 2, true, (*world).lifecycle},
	{"backup", 8, true, (*world).makeBackup},
	{"restore", 6, true, (*world).restore},
	{"new-store", 4, true, (*world).newStore},
	{"import", 2, true, (*world).importBucket},
	{"replicate", 6, true, (*world).replicate},
	{"two-way", 3, true, (*world).twoWay},
	{"chain", 2, true, (*world).chain},
	{"unlink", 1, true, (*world).unlink},
	{"compare", 3, true, (*world).compare},
	{"fetch", 3, true, (*world).fetch},
	{"encrypt", 4, false, (*world).encrypt},
	{"rotate", 1, false, (*world).rotate},
	{"lose-disk", 1, true, (*world).loseDisk},
	{"kill", 2, false, (*world).kill},
	{"gc", 2, true, (*world).collectGarbage},
	{"mark", 5, true, (*world).mark},
	{"rewind", 8, true, (*world).rewind},
	{"clone", 3, true, (*world).clone},
}

// store returns one of the three stores, and starts the store on first use.
func (w *world) store(i int) *store {
	if w.stores[i] == nil {
		s := &store{server: w.newServer(string(rune('a' + i))), kind: w.kinds[i]}
		w.stores[i] = s
		s.useDisk(0)
		s.start()
		s.createBucket(bucketName, s.kind)
	}
	return w.stores[i]
}

// useDisk puts the blocks of a server on an empty disk from its next start on.
func (s *store) useDisk(n int) {
	must(os.Mkdir(s.disk(n), 0o700))
	s.env = append(s.env, "HANGAR_BLOCKS_DATA_DIRS="+s.disk(n))
}

func (s *store) disk(n int) string { return s.path("disk" + strconv.Itoa(n)) }

// running returns one of the stores that have been started.
func (w *world) running(n int) *store {
	if s := w.stores[max(n%5-2, 0)]; s != nil {
		return s
	}
	return w.store(0)
}

// writer returns the store that a client writes to. The second store is chosen only under two-way
// replication.
func (w *world) writer(n int) *store {
	if n/12%2 == 1 && w.linked(1, 0) {
		return w.stores[1]
	}
	return w.store(0)
}

func keyFor(n int) string { return "k" + strconv.Itoa(n%3) }

// choose returns a version that the store certainly has, or nil if there is no such version.
func (s *store) choose(n int, markers bool) *version {
	var all []*version
	for i, v := range s.versions {
		if !v.Optional && (markers || !v.marker()) {
			all = append(all, &s.versions[i])
		}
	}
	if len(all) == 0 {
		return nil
	}
	slices.SortStableFunc(all, func(a, b *version) int { return a.write - b.write })
	return all[n%len(all)]
}

// newContent returns the content of a new write, and metadata with the write's sequence number.
func (w *world) newContent(size int) (bucketmodel.Content, map[string]string) {
	if w.contents == nil {
		w.contents = map[int]bucketmodel.Content{}
	}

	w.clock++
	content := bucketmodel.Seeded{Seed: uint64(w.clock), Size: size}
	w.contents[w.clock] = content
	return content, map[string]string{"write": strconv.Itoa(w.clock)}
}

// sizeFor returns the size of an inline object, or of an object with a block.
func sizeFor(n int) int { return []int{100, 40 << 10}[n/3%2] }

func (w *world) put(n int) { w.write(w.writer(n), keyFor(n), sizeFor(n)) }

func (w *world) write(s *store, key string, size int) {
	content, metadata := w.newContent(size)
	written := value(s.bucket(metadata).Put(w.ctx, key, content))
	w.add(s, version{Version: written, write: w.clock})
}

// bulk writes more large objects than replication sends at once, so that some objects have to wait.
func (w *world) bulk(int) {
	for i := range 10 {
		w.write(w.store(0), "large"+strconv.Itoa(i), 260<<10)
	}
}

func (w *world) multipart(n int) {
	const partBytes = 5 << 20
	s, key, size := w.writer(n), keyFor(n), sizeFor(n)
	if n%16 == 15 {
		size += partBytes
	}

	content, metadata := w.newContent(size)
	written := value(s.bucket(metadata).PutMultipart(w.ctx, key, content))
	w.add(s, version{Version: written, write: w.clock})
}

func (w *world) copy(n int) {
	s, key := w.writer(n), keyFor(n)
	from := s.choose(n/3, false)
	if from == nil {
		return
	}
	_, metadata := w.newContent(0)
	w.contents[w.clock] = w.contents[from.write]
	out := value(s.CopyObject(w.ctx, &s3.CopyObjectInput{
		Bucket: aws.String(bucketName), Key: &key, CopySource: aws.String(bucketName + "/" + from.Key + "?versionId=" + from.ID),
		Metadata: metadata, MetadataDirective: types.MetadataDirectiveReplace, TaggingDirective: types.TaggingDirectiveReplace,
	}))
	written := bucketmodel.Version{Key: key, ID: cmp.Or(aws.ToString(out.VersionId), null), Content: from.Content}
	w.add(s, version{Version: written, write: w.clock})
}

func (w *world) tag(n int) {
	s := w.writer(n)
	if v := s.choose(n, false); v != nil {
		w.clock++
		v.tag = w.clock
		tags := &types.Tagging{TagSet: []types.Tag{{Key: aws.String("change"), Value: aws.String(strconv.Itoa(v.tag))}}}
		value(s.PutObjectTagging(w.ctx, &s3.PutObjectTaggingInput{Bucket: aws.String(bucketName), Key: &v.Key, VersionId: &v.ID, Tagging: tags}))
	}
}

func (w *world) lock(n int) {
	s := w.store(0)
	switch v := s.choose(n/2, false); {
	case v == nil || s.kind != locked:
	case n%2 == 0:
		v.retained = true
		retention := &types.ObjectLockRetention{Mode: types.ObjectLockRetentionModeCompliance, RetainUntilDate: aws.Time(time.Now().AddDate(0, 1, 0))}
		value(s.PutObjectRetention(w.ctx, &s3.PutObjectRetentionInput{Bucket: aws.String(bucketName), Key: &v.Key, VersionId: &v.ID, Retention: retention}))
	default:
		v.held = true
		hold := &types.ObjectLockLegalHold{Status: types.ObjectLockLegalHoldStatusOn}
		value(s.PutObjectLegalHold(w.ctx, &s3.PutObjectLegalHoldInput{Bucket: aws.String(bucketName), Key: &v.Key, VersionId: &v.ID, LegalHold: hold}))
	}
}

func (w *world) delete(n int) {
	s, key := w.writer(n), keyFor(n)
	marker := value(s.bucket(nil).Delete(w.ctx, key))
	w.add(s, version{Version: marker})
}

func (w *world) deleteVersion(n int) {
	s := w.store(0)
	chosen := s.choose(n, true)
	if chosen == nil {
		return
	}

	v := *chosen
	_, err := s.DeleteObject(w.ctx, &s3.DeleteObjectInput{Bucket: aws.String(bucketName), Key: &v.Key, VersionId: &v.ID})
	if v.retained || v.held {
		if err == nil {
			failf("lock: %v was deleted", v)
		}
		return
	}
	must(err)
	w.remove(s, func(other version) bool { return other.Key == v.Key && other.ID == v.ID })
}

// versioning enables or suspends versioning at the first store.
func (w *world) versioning(int) {
	if s := w.store(0); s.kind != locked && !w.linked(1, 0) {
		w.modeChanged = w.modeChanged || s.kind == unversioned && w.linked(0, 1)
		s.kind = map[kind]kind{unversioned: versioned, versioned: suspended, suspended: versioned}[s.kind]
		s.setVersioning(bucketName, s.kind)
	}
}

// lifecycle expires the noncurrent versions of an object, or its current version.
func (w *world) lifecycle(n int) {
	s, key, noncurrent := w.store(0), keyFor(n), n/3%2 == 0
	rule := types.LifecycleRule{Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{Prefix: &key}}
	if noncurrent {
		rule.NoncurrentVersionExpiration = &types.NoncurrentVersionExpiration{NoncurrentDays: aws.Int32(1)}
	} else {
		rule.Expiration = &types.LifecycleExpiration{Date: aws.Time(time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC))}
	}

	rules := &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{rule}}
	value(s.PutBucketLifecycleConfiguration(w.ctx, &s3.PutBucketLifecycleConfigurationInput{Bucket: aws.String(bucketName), LifecycleConfiguration: rules}))
	if noncurrent {
		s.restart("HANGAR_TEST_CLOCK_OFFSET=49h")
		w.remove(s, func(v version) bool { return v.Key == key && !v.Latest && !v.retained && !v.held })
	} else {
		w.mayLose(key, func(t *store, v version) bool { return t.kind == unversioned || v.marker() })
		w.remove(s, func(v version) bool { return v.Key == key && v.ID == null && s.kind == unversioned })
		for i, v := range s.versions { // a rule also removes expired delete markers, and a null marker replaces a null version
			s.versions[i].Optional = v.Key == key && (v.marker() || v.ID == null && s.kind == suspended)
			if v.Key == key && v.marker() {
				s.deleted = append(s.deleted, v)
			}
		}
		w.mayLose(key, func(_ *store, v version) bool { return v.ID == null })
		s.receives = s.kind != unversioned
	}

	s.hangar("repair", "lifecycle", "--wait")
	if noncurrent {
		s.restart()
	}
	value(s.DeleteBucketLifecycle(w.ctx, &s3.DeleteBucketLifecycleInput{Bucket: aws.String(bucketName)}))
}

func (w *world) makeBackup(int) {
	s := w.store(0)
	s.hangar("backup", s.path("backup"), "--new")
	w.backup = &backup{clock: w.clock, kind: s.kind, versions: slices.Clone(s.versions), links: slices.Clone(w.links), clones: slices.Clone(w.clones)}
	w.checked = true
}

// restore restores into the running store: everything, the bucket, or the bucket with --overwrite.
func (w *world) restore(n int) {
	if w.backup == nil {
		return
	}

	s, overwrite := w.store(0), n%3 == 2
	s.overwritten = s.overwritten || overwrite
	s.hangar(append([]string{"restore", s.path("backup")}, [][]string{nil, {"--bucket", bucketName}, {"--bucket", bucketName, "--overwrite"}}[n%3]...)...)
	for _, t := range w.stores {
		for i := 0; t != nil && i < len(t.versions); i++ {
			v := &t.versions[i]
			// A restore removes newer delete markers. --overwrite writes a new version with the backup's
			// tags.
			v.Optional = v.marker() || t.kind == unversioned && s.kind != unversioned
			if overwrite {
				v.tag = 0
			}
		}
	}

	for _, v := range w.backup.versions {
		_, exists := s.current(v.Key)
		if s.kind == unversioned && exists && !overwrite {
			continue
		}
		if s.kind == unversioned {
			s.versions = slices.DeleteFunc(s.versions, func(old version) bool { return old.Key == v.Key })
		}
		v.Optional = v.marker() && v.ID == null
		s.versions = append(s.versions, v)
	}

	s.receives = true
	w.checked = false
	w.check()
	for _, v := range w.backup.versions {
		if now, _ := s.current(v.Key); overwrite && v.Latest && !v.marker() && now.write != v.write && !w.linked(1, 0) {
			failf("restore: after --overwrite the current version is %v, not %v", now, v)
		}
	}
}

// newStore loses the first store entirely, and restores the backup into a new store.
func (w *world) newStore(int) {
	if w.backup == nil {
		return
	}

	s := w.store(0)
	if w.linked(1, 0) && !slices.ContainsFunc(w.backup.links, func(l link) bool { return l.to == s }) {
		w.stores[1].hangar("replicate", "remove", bucketName, s.name, "--yes")
		w.links = slices.DeleteFunc(w.links, func(l link) bool { return l.to == s })
	}

	w.links = slices.DeleteFunc(w.links, func(l link) bool { return l.from == s })
	s.lost = slices.DeleteFunc(slices.Clone(s.versions), func(v version) bool { return v.marker() || v.write <= w.backup.clock })
	if i := slices.IndexFunc(w.backup.links, func(l link) bool { return l.from == s }); i >= 0 {
		w.links = slices.Insert(w.links, 0, w.backup.links[i])
	} else {
		s.lost = nil // no replication target is left to report the lost versions
	}

	w.clones = slices.Clone(w.backup.clones)
	s.wipe()
	s.useDisk(w.disk)
	s.start()
	s.hangar("restore", s.path("backup"))
	s.hangar("promote")
	s.kind, s.versions = w.backup.kind, slices.Clone(w.backup.versions)
	w.checked = false
	w.check()
}

// importBucket imports the bucket of the first store into the third.
func (w *world) importBucket(int) {
	if w.chained {
		return
	}

	from := w.store(0)
	w.imported, w.kinds[2] = true, from.kind
	if from.kind == suspended {
		w.kinds[2] = versioned
	}

	to := w.store(2)
	if to.kind == unversioned && from.kind != unversioned {
		to.kind = versioned
	}

	// S3 lists times in whole seconds, so an import cannot order two writes within one second.
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
	// Without the state of earlier runs, an import also copies the versions that the target has deleted.
	out, err := to.try("import", from.s3URL, bucketName, "--reset", "--accept-missing", "--accept-newer", "--accept-plaintext") // replication rules are not imported
	differs := strings.Contains(out, "has not followed every change") || strings.Contains(out, "lacks the state of the earlier import")
	if err != nil && !differs { // the differences are checked below
		failf("import into %s: %w\n%s", to.name, err, out)
	}
	for _, v := range from.versions {
		if v.ID != null && !slices.ContainsFunc(to.versions, v.is) {
			to.versions = append(to.versions, v)
		}
	}

	to.receives, w.checked = true, false
	w.check()
	for _, v := range from.versions {
		now, _ := to.current(v.Key)
		if !v.marker() && !slices.ContainsFunc(to.versions, v.hasContentOf) && now.write < v.write {
			failf("import: %s lacks %v, and has %v", to.name, v, to.versions)
		}
	}
}

func (w *world) link(from, to int, deletes bool, flags ...string) {
	if w.linked(from, to) {
		return
	}

	l := link{w.store(from), w.store(to), deletes}
	if deletes {
		flags = append(flags, "--deletes")
	}

	// Any store may enable encryption, before or after its target does.
	l.from.replicate(bucketName, l.to.server, append(flags, "--accept-plaintext")...)
	w.links = append(w.links, l)
	slices.SortStableFunc(w.links, func(a, b link) int { return strings.Compare(a.from.name, b.from.name) })

	// A new target receives the source's state, except that an unversioned target keeps a newer
	// object.
	for i, v := range l.to.versions {
		if l.from.kind == unversioned || l.to.kind == unversioned {
			l.to.versions[i].tag = 0
		}
		l.to.versions[i].Optional = v.Optional || deletes && l.to.kind == unversioned
	}
}

// replicate sets up replication from the first store to the second store. n selects --deletes or a
// bandwidth limit.
func (w *world) replicate(n int) {
	if n%8 == 7 {
		w.link(0, 1, false, "--limit", "3Mbit")
		return
	}
	w.link(0, 1, n%3 == 2)
}

func (w *world) twoWay(n int) {
	if a, b := w.store(0).kind, w.kinds[1]; (a == versioned || a == locked) && b != unversioned {
		w.link(0, 1, n%3 == 2)
		w.link(1, 0, w.links[0].deletes)
	}
}

func (w *world) chain(n int) {
	if !w.imported {
		w.chained = true
		w.link(1, 2, n%3 == 2)
		w.link(0, 1, n%3 == 2)
	}
}

func (w *world) unlink(int) {
	for _, l := range w.links {
		l.from.hangar("replicate", "remove", bucketName, l.to.name, "--yes")
		l.from.lost = nil
	}
	w.links = nil
}

// compare checks that hangar replicate compare sends nothing to an up-to-date target.
func (w *world) compare(int) {
	if !w.linked(0, 1) {
		return
	}
	from, to := w.stores[0], w.stores[1].server
	if from.awaitRest(bucketName, to).State != "current" {
		return
	}
	out, _ := from.try("replicate", "compare", bucketName, to.name) // fails if the target is ahead, which the next check verifies
	if status := from.awaitRest(bucketName, to); status.Compared.Mended > 0 && !w.linked(1, 0) && !w.modeChanged {
		failf("resent: a comparison with a current target says\n%s", out)
	}
	w.modeChanged = false
}

// fetch runs hangar replicate fetch if the target has newer versions than the source, as the
// replication status advises.
func (w *world) fetch(int) {
	if !w.linked(0, 1) || w.stores[0].awaitRest(bucketName, w.stores[1].server).State != "ahead" {
		return
	}
	s := w.stores[0]
	if s.kind == suspended {
		w.versioning(0)
	}
	s.hangar("replicate", "fetch", bucketName, w.stores[1].name)
	s.receives = true
	w.checked = false
	w.check()
}
