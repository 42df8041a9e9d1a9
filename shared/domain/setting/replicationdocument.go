package setting

import (
	"cmp"
	"strconv"

	"hangar.example/hangar.git/shared/domain/fault"
)

// replicationDocument is S3's ReplicationConfiguration, with MinIO's extension DeleteReplication.
type replicationDocument struct {
	Role  string                    `xml:"Role"`
	Rules []replicationRuleDocument `xml:"Rule"`
}

type replicationRuleDocument struct {
	ID          string               `xml:"ID,omitempty"`
	Priority    *int32               `xml:"Priority"`
	Prefix      *string              `xml:"Prefix"`
	Filter      *replicationFilter   `xml:"Filter"`
	Status      string               `xml:"Status"`
	Criteria    *selectionDocument   `xml:"SourceSelectionCriteria"`
	Existing    *switchDocument      `xml:"ExistingObjectReplication"`
	Destination *destinationDocument `xml:"Destination"`
	Markers     *switchDocument      `xml:"DeleteMarkerReplication"`
	Deletes     *switchDocument      `xml:"DeleteReplication"`
}

// replicationFilter is the Filter of a replication rule. Empty elements count as absent, because
// MinIO's clients write every element, even unused ones.
type replicationFilter struct {
	Prefix *string      `xml:"Prefix"`
	Tag    *tagElement  `xml:"Tag"`
	And    *andDocument `xml:"And"`
}

// selectionDocument is the SourceSelectionCriteria of a rule. Unlike in S3, an absent element means
// Enabled.
type selectionDocument struct {
	KMS           *switchDocument `xml:"SseKmsEncryptedObjects"`
	Modifications *switchDocument `xml:"ReplicaModifications"`
}

type destinationDocument struct {
	Bucket       string `xml:"Bucket"`
	Account      string `xml:"Account,omitempty"`
	StorageClass string `xml:"StorageClass,omitempty"`

	Translation *struct {
		Owner string `xml:"Owner"`
	} `xml:"AccessControlTranslation"`
	Encryption *struct {
		Key string `xml:"ReplicaKmsKeyID"`
	} `xml:"EncryptionConfiguration"`
	Time    *timingDocument `xml:"ReplicationTime"`
	Metrics *timingDocument `xml:"Metrics"`
}

type timingDocument struct {
	Status    string           `xml:"Status"`
	Time      *minutesDocument `xml:"Time"`
	Threshold *minutesDocument `xml:"EventThreshold"`
}

type minutesDocument struct {
	Minutes int32 `xml:"Minutes"`
}

type switchDocument struct {
	Status string `xml:"Status"`
}

const switchedOn, switchedOff = "Enabled", "Disabled"

// read reports whether the status is Enabled. If the element or its status is missing, read returns
// the given default.
func (s *switchDocument) read(absent bool) (bool, error) {
	switch {
	case s == nil || s.Status == "":
		return absent, nil
	case s.Status != switchedOn && s.Status != switchedOff:
		return false, malformed("a Status must be %s or %s", switchedOn, switchedOff)
	}
	return s.Status == switchedOn, nil
}

func writeSwitch(on bool) *switchDocument {
	if on {
		return &switchDocument{switchedOn}
	}
	return &switchDocument{switchedOff}
}

func (d *replicationDocument) read() (all Replication, err error) {
	if len(d.Rules) == 0 {
		return nil, malformed("a replication configuration requires a Rule")
	}
	for i := range d.Rules {
		r, err := d.Rules[i].read()
		if err != nil {
			return nil, err
		}
		r.ID = cmp.Or(r.ID, "rule-"+strconv.Itoa(i+1))
		r.Role = d.Role
		all = append(all, r)
	}
	return all, nil
}

func (d *replicationRuleDocument) read() (r ReplicationRule, err error) {
	to := d.Destination
	switch {
	case to == nil || d.Status != switchedOn && d.Status != switchedOff:
		return r, malformed("a rule requires a Destination, and the Status %s or %s", switchedOn, switchedOff)
	case d.Prefix != nil && d.Filter != nil:
		return r, malformed("a rule must have either a Prefix or a Filter")
	case to.Translation != nil || to.Encryption != nil || to.Time != nil && to.Time.Status == switchedOn:
		return r, fault.New(fault.NotImplemented, "AccessControlTranslation, EncryptionConfiguration and ReplicationTime of a destination are not implemented.")
	}

	r = ReplicationRule{ID: d.ID, Destination: to.Bucket, Disabled: d.Status == switchedOff, StorageClass: to.StorageClass}
	if r.Prefix, r.Tags, err = d.selection(); err != nil {
		return r, err
	}

	existing, err := d.Existing.read(true)
	r.OnlyNew = !existing
	if err != nil {
		return r, err
	}

	// Rules in S3's original replication schema, which has no Filter, replicate delete markers by
	// default.
	if r.Markers, err = d.Markers.read(d.Filter == nil); err != nil {
		return r, err
	}
	if r.Deletes, err = d.Deletes.read(false); err != nil {
		return r, err
	}
	if d.Priority != nil {
		r.Priority = *d.Priority
	}

	r.Form = d.form()
	err = d.Criteria.read(&r)
	return r, err
}

func (d *selectionDocument) read(r *ReplicationRule) error {
	if d == nil {
		return nil
	}
	kms, err := d.KMS.read(true)
	if err != nil {
		return err
	}
	changes, err := d.Modifications.read(true)
	r.SkipKMS, r.SkipReplicaChanges = !kms, !changes
	return err
}

// selection returns the prefix and the tags that select the objects of a rule.
func (d *replicationRuleDocument) selection() (prefix string, tags []Tag, err error) {
	prefixes, elements := []*string{d.Prefix}, []tagElement{}
	if f := d.Filter; f != nil {
		prefixes = append(prefixes, f.Prefix)
		if f.Tag != nil && *f.Tag != (tagElement{}) {
			elements = append(elements, *f.Tag)
		}
		if f.And != nil {
			if f.And.LargerThan != nil || f.And.SmallerThan != nil {
				return "", nil, malformed("replication rules cannot filter by size")
			}
			prefixes = append(prefixes, f.And.Prefix)
			elements = append(elements, f.And.Tags...)
		}
	}

	for _, p := range prefixes {
		if p != nil && *p != "" {
			if prefix != "" {
				return "", nil, malformed("a rule may have only one Prefix")
			}
			prefix = *p
		}
	}
	tags, err = readTags(elements)
	return prefix, tags, err
}

func writeReplication(all Replication) *replicationDocument {
	d := &replicationDocument{}
	for _, r := range all {
		d.Role = cmp.Or(d.Role, r.Role)
		d.Rules = append(d.Rules, r.document())
	}
	return d
}
