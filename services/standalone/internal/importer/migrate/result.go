package migrate

import (
	"slices"

	"hangar.example/hangar.git/internal/ledger"
)

// Copied is the result of copying one bucket.
type Copied struct {
	Bucket string `json:"bucket"`
	// Objects and Bytes count all versions in the source.
	Objects int64 `json:"objects"`
	Bytes   int64 `json:"bytes"`
	// New and NewBytes count the versions that were copied.
	New      int64 `json:"copied"`
	NewBytes int64 `json:"copiedBytes"`
	// Sent counts the transferred bytes, including the bytes of unfinished objects.
	Sent int64 `json:"-"`
	Same int64 `json:"alreadyThere"`
	// SameBytes is the total size of the versions that the target already had.
	SameBytes int64 `json:"-"`
	// Updated counts the versions in Same that got the source's new tags, retention or legal hold.
	Updated int64 `json:"updated,omitempty"`
	// ChangedInTarget counts the versions that differ because of a change in the target. Conflicts counts
	// the subset that has changed in the source too.
	ChangedInTarget int64 `json:"changedInTarget"`
	Conflicts       int64 `json:"conflicts,omitempty"`
	// DeletedInTarget counts the versions that were copied, and then deleted in the target.
	DeletedInTarget int64 `json:"deletedInTarget,omitempty"`
	// Extra counts the objects and versions that only the target has. DeletedInSource counts the copies
	// among them, and Deleted the versions that Options.Delete has removed.
	Extra           int64 `json:"onlyInTarget"`
	DeletedInSource int64 `json:"deletedInSource,omitempty"`
	Deleted         int64 `json:"deleted"`
	// BySize counts the copies that were verified only by size, because the source has no MD5 for
	// them.
	BySize int64 `json:"comparedBySize"`
	// Decrypted counts the versions that are encrypted in the source but not in the target.
	Decrypted int64 `json:"decrypted,omitempty"`
	Failed    int64 `json:"failed"`
	// Failures, Changed and Extras name the first few objects counted in Failed, ChangedInTarget and
	// Extra, respectively.
	Failures []Failure `json:"failures,omitempty"`
	Changed  []string  `json:"changed,omitempty"`
	Extras   []string  `json:"extras,omitempty"`
	// Settings lists the settings that were not copied, with the reasons.
	Settings []Failure `json:"settings,omitempty"`
	// Unread lists the settings that could not be read from the source, with the reasons.
	Unread []Failure `json:"untold,omitempty"`
	// FromMinIO says that the source is a MinIO server, or its drives.
	FromMinIO bool `json:"-"`
	// Report is the ledger from which the outcomes above are derived.
	Report ledger.Report `json:"outcomes,omitempty"`
}

// Failure names an object or a setting that was not copied, and gives the reason.
type Failure struct {
	What string `json:"what"`
	Why  string `json:"why"`
}

// Outcome is the result of copying one version.
type Outcome struct {
	Bucket, Key, VersionID, ETag string
	Bytes                        int64
	Result                       Result
	Why                          string // the reason for ResultFailed, or the attributes that differ
}

// Result classifies an Outcome.
type Result string

// The values of Result.
const (
	ResultCopied        Result = "copied"
	ResultBySize        Result = "copied, compared by size"
	ResultSame          Result = "there before"
	ResultChanged       Result = "changed in the target"
	ResultUpdated       Result = "tags or lock updated"
	ResultConflict      Result = "changed on both sides"
	ResultTargetDeleted Result = "deleted in the target"
	ResultSourceDeleted Result = "deleted in the source"
	ResultExtra         Result = "only in the target"
	ResultDeleted       Result = "deleted from the target"
	ResultExpired       Result = "expired by a lifecycle rule of the target"
	ResultFailed        Result = "failed"
)

// Outcomes of a setting, or of a kind of data such as the tags of objects.
var (
	// SettingUnread is a failure that another attempt may overcome.
	SettingUnread = ledger.Outcome{Status: ledger.Failed, Reason: "not read or not saved"}
	// SettingMissing means that the target cannot have the setting, or has another value.
	SettingMissing = ledger.Outcome{Status: ledger.Failed, Reason: "not taken over"}
	// SettingChanged is a difference that was made in the target alone.
	SettingChanged = ledger.Outcome{Status: ledger.Skipped, Reason: "set in the target"}
	// SettingDiffers is a difference that loses nothing, and grants nothing.
	SettingDiffers = ledger.Outcome{Status: ledger.Skipped, Reason: "different in the target"}
)

// essentials names the items of SettingMissing that are data, or that protect data.
var essentials = []string{hiddenVersions, hiddenTags, hiddenLocks, hiddenMetadata, "object lock", "default encryption", "policy", accessBlockName, staleWebsite}

// LacksEssentials reports whether the target lacks data or a protection that the source bucket has.
// An item that the report counts but does not name may be one.
func LacksEssentials(c Copied) bool {
	missing := c.Report.Of(SettingMissing)
	return missing.Count > int64(len(missing.Items)) ||
		slices.ContainsFunc(missing.Items, func(item ledger.Item) bool { return slices.Contains(essentials, item.Name) })
}

// Newer returns the number of differences in a report that were made in the target alone.
func Newer(r ledger.Report) int64 {
	return r.Of(ResultChanged.Outcome()).Count + r.Of(ResultExtra.Outcome()).Count + r.Of(ResultTargetDeleted.Outcome()).Count + r.Of(SettingChanged).Count
}

// Unapplied returns the number of changes in the source that the target has not followed.
func Unapplied(r ledger.Report) int64 {
	return r.Of(ResultConflict.Outcome()).Count + r.Of(ResultSourceDeleted.Outcome()).Count
}

// Outcome returns the ledger's form of r.
func (r Result) Outcome() ledger.Outcome {
	o := ledger.Outcome{Status: ledger.Done, Reason: string(r)}
	switch r {
	case ResultChanged, ResultExtra, ResultExpired, ResultConflict, ResultTargetDeleted, ResultSourceDeleted:
		o.Status = ledger.Skipped
	case ResultFailed:
		o.Status = ledger.Failed
	}
	return o
}

// Record adds an item to the result.
func (c *Copied) Record(o ledger.Outcome, name, detail string) {
	var l ledger.Ledger
	l.Add(c.Report...)
	l.Record(o, ledger.Item{Name: name, Detail: detail})
	c.derive(l.Report())
}

// derive computes the counts and lists of c from the ledger.
func (c *Copied) derive(r ledger.Report) {
	of := func(result Result) ledger.Group { return r.Of(result.Outcome()) }
	keys := func(a, b Result) []string {
		return slices.Compact(slices.Sorted(slices.Values(append(of(a).Names(), of(b).Names()...))))
	}
	failures := func(o ledger.Outcome) (all []Failure) {
		for _, item := range r.Of(o).Items {
			all = append(all, Failure{item.Name, item.Detail})
		}
		return all
	}

	c.Report, c.BySize, c.Deleted = r, of(ResultBySize).Count, of(ResultDeleted).Count
	c.New, c.NewBytes = of(ResultCopied).Count+c.BySize, of(ResultCopied).Bytes+of(ResultBySize).Bytes
	c.Updated, c.Conflicts = of(ResultUpdated).Count, of(ResultConflict).Count
	c.DeletedInTarget, c.DeletedInSource = of(ResultTargetDeleted).Count, of(ResultSourceDeleted).Count
	c.Same, c.SameBytes = of(ResultSame).Count+c.Updated, of(ResultSame).Bytes+of(ResultUpdated).Bytes
	c.ChangedInTarget, c.Changed = of(ResultChanged).Count+c.Conflicts, keys(ResultChanged, ResultConflict)
	c.Extra, c.Extras = of(ResultExtra).Count+c.DeletedInSource, keys(ResultExtra, ResultSourceDeleted)
	c.Failed, c.Failures = of(ResultFailed).Count, failures(ResultFailed.Outcome())
	c.Settings, c.Unread = slices.Concat(failures(SettingMissing), failures(SettingChanged), failures(SettingDiffers)), failures(SettingUnread)
}

// result returns the result so far. The caller must hold m.mu.
func (m *migration) result() Copied {
	m.done.derive(m.ledger.Report())
	m.done.FromMinIO = m.from.IsMinIO()
	return m.done
}

// report records the result for one version, and passes it to Options.OnOutcome.
func (m *migration) report(key string, v version, r Result, why string) {
	m.ledger.Record(r.Outcome(), ledger.Item{Name: key, Detail: why, Bytes: v.Size})
	m.update(func(c *Copied) {
		if m.o.OnOutcome != nil {
			m.o.OnOutcome(Outcome{Bucket: c.Bucket, Key: key, VersionID: v.ID, ETag: v.ETag, Bytes: v.Size, Result: r, Why: why})
		}
	})
}

// recordSetting records the outcome of a setting or of a kind of data, once for each name.
func (m *migration) recordSetting(o ledger.Outcome, name, why string) {
	if _, again := m.recorded.LoadOrStore(o.Reason+name, nil); !again {
		m.ledger.Record(o, ledger.Item{Name: name, Detail: why})
	}
}
