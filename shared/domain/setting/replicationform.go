package setting

import (
	"cmp"
	"slices"
)

// ReplicationForm records the details of a replication rule's XML that have no effect, so that the
// client reads the rule back as written. An element with a non-default value is always written,
// regardless of the recorded details.
type ReplicationForm struct {
	// Stated lists the optional XML elements that the client's rule had.
	Stated []string `json:"stated,omitempty"`
	// Account is the destination's Account element.
	Account string `json:"account,omitempty"`
	// Metrics and Time are the destination's Metrics and ReplicationTime.
	Metrics *ReplicationTiming `json:"metrics,omitempty"`
	Time    *ReplicationTiming `json:"time,omitempty"`
}

// ReplicationTiming is the status and the optional time threshold of a Metrics or ReplicationTime
// element.
type ReplicationTiming struct {
	Enabled bool   `json:"enabled,omitempty"`
	Minutes *int32 `json:"minutes,omitempty"`
}

// The values of ReplicationForm.Stated.
const (
	statedPriority      = "priority"
	statedFilter        = "filter"
	statedAnd           = "and"
	statedPrefix        = "prefix" // in the And, else in the Filter, else in the rule
	statedExisting      = "existing"
	statedMarkers       = "markers"
	statedDeletes       = "deletes"
	statedKMS           = "kms"
	statedModifications = "modifications"
)

var statedElements = []string{
	statedPriority, statedFilter, statedAnd, statedPrefix, statedExisting, statedMarkers, statedDeletes, statedKMS, statedModifications,
}

func (f *ReplicationForm) valid() bool {
	unknown := func(name string) bool { return !slices.Contains(statedElements, name) }
	return len(f.Stated) <= len(statedElements) && !slices.ContainsFunc(f.Stated, unknown) && len(f.Account) <= maxReplicationText
}

func (d *replicationRuleDocument) form() *ReplicationForm {
	filter := cmp.Or(d.Filter, &replicationFilter{})
	criteria := cmp.Or(d.Criteria, &selectionDocument{})
	and := cmp.Or(filter.And, &andDocument{}) // MinIO's clients write an empty And instead of omitting it
	stated := map[string]bool{
		statedPriority: d.Priority != nil, statedFilter: d.Filter != nil, statedAnd: and.Prefix != nil || len(and.Tags) > 0,
		statedPrefix:   cmp.Or(d.Prefix, filter.Prefix, and.Prefix) != nil,
		statedExisting: d.Existing != nil, statedMarkers: d.Markers != nil, statedDeletes: d.Deletes != nil,
		statedKMS: criteria.KMS != nil, statedModifications: criteria.Modifications != nil,
	}
	return &ReplicationForm{
		Stated:  slices.DeleteFunc(slices.Clone(statedElements), func(name string) bool { return !stated[name] }),
		Account: d.Destination.Account, Metrics: d.Destination.Metrics.timing(), Time: d.Destination.Time.timing(),
	}
}

func (d *timingDocument) timing() *ReplicationTiming {
	if d == nil {
		return nil
	}
	t := &ReplicationTiming{Enabled: d.Status == switchedOn}
	if m := cmp.Or(d.Time, d.Threshold); m != nil {
		t.Minutes = &m.Minutes
	}
	return t
}

func (t *ReplicationTiming) minutes() *minutesDocument {
	if t.Minutes == nil {
		return nil
	}
	return &minutesDocument{*t.Minutes}
}

// canonicalForm returns the default XML details for a rule that has no recorded ReplicationForm.
func (r *ReplicationRule) canonicalForm() *ReplicationForm {
	f := &ReplicationForm{Stated: []string{statedPriority, statedFilter, statedExisting, statedMarkers, statedDeletes, statedModifications}}
	if len(r.Tags) != 1 {
		f.Stated = append(f.Stated, statedPrefix)
	}
	return f
}

func (r *ReplicationRule) document() replicationRuleDocument {
	f := cmp.Or(r.Form, r.canonicalForm())
	optional := func(name string, on, absent bool) *switchDocument {
		if on == absent && !slices.Contains(f.Stated, name) {
			return nil
		}
		return writeSwitch(on)
	}

	d := replicationRuleDocument{
		ID: r.ID, Status: writeSwitch(!r.Disabled).Status,
		Destination: &destinationDocument{Bucket: r.Destination, StorageClass: r.StorageClass, Account: f.Account},
		Existing:    optional(statedExisting, !r.OnlyNew, true), Deletes: optional(statedDeletes, r.Deletes, false),
	}

	d.Prefix, d.Filter = r.filter(f.Stated)
	d.Markers = optional(statedMarkers, r.Markers, d.Filter == nil)
	if r.Priority != 0 || slices.Contains(f.Stated, statedPriority) {
		d.Priority = &r.Priority
	}

	criteria := selectionDocument{optional(statedKMS, !r.SkipKMS, true), optional(statedModifications, !r.SkipReplicaChanges, true)}
	if criteria != (selectionDocument{}) {
		d.Criteria = &criteria
	}
	if m := f.Metrics; m != nil {
		d.Destination.Metrics = &timingDocument{Status: writeSwitch(m.Enabled).Status, Threshold: m.minutes()}
	}
	if t := f.Time; t != nil {
		d.Destination.Time = &timingDocument{Status: switchedOff, Time: t.minutes()}
	}
	return d
}

// filter returns a rule's Prefix element, for S3's original replication schema, or its Filter
// element, for the current schema.
func (r *ReplicationRule) filter(stated []string) (*string, *replicationFilter) {
	var prefix *string
	if r.Prefix != "" || slices.Contains(stated, statedPrefix) {
		prefix = &r.Prefix
	}
	switch tags := writeTags(r.Tags); {
	case slices.Contains(stated, statedAnd), len(tags) > 1, len(tags) == 1 && r.Prefix != "":
		return nil, &replicationFilter{And: &andDocument{Prefix: prefix, Tags: tags}}
	case len(tags) == 1:
		return nil, &replicationFilter{Tag: &tags[0]}
	case slices.Contains(stated, statedFilter):
		return nil, &replicationFilter{Prefix: prefix}
	}
	return prefix, nil
}
