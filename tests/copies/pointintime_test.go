package copies

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// moment is the model of the first store at an earlier time.
type moment struct {
	at       string
	versions []version
}

// rewritesHistory lists the operations after which a rewind may not reach an earlier moment exactly.
var rewritesHistory = []string{"versioning", "lifecycle", "restore", "new-store", "fetch", "two-way", "lose-disk"}

// mark remembers the present as a target for rewinds and clones.
func (w *world) mark(int) {
	if s := w.store(0); s.kind == versioned || s.kind == locked {
		w.moments = append(w.moments, moment{time.Now().Format(time.RFC3339Nano), slices.Clone(s.versions)})
	}
}

// currentWrites maps the key of each current object to the write that made its content.
func currentWrites(all []version) map[string]int {
	writes := map[string]int{}
	for _, v := range all {
		if v.Latest && !v.marker() {
			writes[v.Key] = v.write
		}
	}
	return writes
}

// pointInTime runs a rewind or a clone, and returns the keys of which the moment's version is gone.
// Only those, and keys that have lost another version, may be reported as incomplete.
func (s *store) pointInTime(m moment, args ...string) (unknown []string) {
	out, err := s.try(append(args, "--json")...)
	var result adminv2.PointInTimePage
	if e := json.NewDecoder(strings.NewReader(out[max(strings.Index(out, "{"), 0):])).Decode(&result); e != nil {
		failf("command: %v: %w\n%s", args, e, out)
	}

	noHistory := ledger.Outcome{Status: ledger.Failed, Reason: "skipped, because the history is incomplete for that time"}
	failed := ledger.Outcome{Status: ledger.Failed, Reason: "failed"}
	erased := ledger.Outcome{Status: ledger.Failed, Reason: "missing, because a client has permanently deleted all versions"}
	unknown = append(result.Outcomes.Of(noHistory).Names(), result.Outcomes.Of(erased).Names()...)
	var retagged []string
	for _, group := range result.Outcomes {
		if strings.HasSuffix(group.Reason, "tags set after that time") {
			retagged = append(retagged, group.Names()...)
		}
	}

	exact := len(unknown)+len(retagged) == 0 && result.IncompleteBefore.IsZero()
	if result.Outcomes.Of(failed).Count > 0 || (err == nil) != exact {
		failf("command: %v ends with %v\n%s", args, err, out)
	}
	for _, key := range unknown {
		if result.IncompleteBefore.IsZero() && !slices.ContainsFunc(s.deleted, func(v version) bool { return v.Key == key }) {
			failf("history: %s is reported as incomplete, but has lost no version", key)
		}
	}
	for _, v := range m.versions {
		if v.Latest && !slices.ContainsFunc(s.versions, v.is) {
			unknown = append(unknown, v.Key)
		}
	}
	return unknown
}

// rewind returns to an earlier moment, which may be the one before another rewind.
func (w *world) rewind(n int) {
	w.mark(0)
	if len(w.moments) < 2 {
		return
	}

	s, m := w.store(0), w.moments[n%(len(w.moments)-1)]
	unknown := s.pointInTime(m, "bucket", "rewind", bucketName, "--to", m.at, "--yes")
	before, want := currentWrites(s.versions), currentWrites(m.versions)
	for key, write := range before {
		if write != want[key] || slices.Contains(unknown, key) {
			w.mayLose(key, func(t *store, _ version) bool { return t.kind == unversioned })
		}
	}

	for key := range want {
		w.mayLose(key, func(t *store, _ version) bool { return t.kind == unversioned })
	}
	s.receives, s.overwritten, w.checked = true, true, false
	w.check() // fails if the rewind has removed a version
	got := currentWrites(s.versions)
	for _, v := range s.versions {
		if got[v.Key] != want[v.Key] && !slices.Contains(unknown, v.Key) {
			failf("rewind: the current writes are %v, want %v", got, want)
		}
	}
}

// clone clones the present or an earlier moment. checkClones verifies that no later step changes it.
func (w *world) clone(n int) {
	w.clock++
	s, name := w.store(0), "clone"+strconv.Itoa(w.clock)
	m, args := moment{versions: s.versions}, []string{"bucket", "clone", bucketName, name}
	if n%2 == 1 && len(w.moments) > 0 {
		m = w.moments[n/2%len(w.moments)]
		args = append(args, "--at", m.at)
	}
	want := currentWrites(m.versions)
	for _, key := range s.pointInTime(m, args...) {
		want[key] = -1
	}
	s.hangar("bucket", "allow", name, harness.AccessKey, "--read")
	w.clones = append(w.clones, clone{name, want})
}

// clone is the model of a cloned bucket. The write -1 means that an object's state is unknown.
type clone struct {
	name   string
	writes map[string]int
}

func (w *world) checkClones() {
	for _, c := range w.clones {
		bucket := bucketmodel.Client{S3: w.store(0).Client, Bucket: c.name}
		for _, key := range value(bucket.Keys(w.ctx)) {
			if c.writes[key] == 0 {
				failf("clone: %s has the surplus object %s", c.name, key)
			}
		}

		for key, write := range c.writes {
			if write < 0 {
				continue
			}
			if _, err := bucket.Read(w.ctx, key, nil, w.contents[write]); err != nil {
				failf("clone: %w", err)
			}
		}
	}
}
