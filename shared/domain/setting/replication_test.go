package setting

import (
	"encoding/xml"
	"reflect"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/domain/setting/s3document"
)

func readReplication(document string) (Replication, error) {
	d, doc := xml.NewDecoder(strings.NewReader(document)), replication.Document()
	start, err := d.Token()
	if err == nil {
		err = s3document.FromXML(d, start.(xml.StartElement), "ReplicationConfiguration", doc)
	}
	if err != nil {
		return nil, err
	}

	change, err := replication.Read(doc)
	if err != nil {
		return nil, err
	}

	var s Settings
	err = s.Apply(change)
	return s.Replication, err
}

func TestReplicationDocuments(t *testing.T) {
	const to, on = "<Destination><Bucket>arn:aws:s3:::b</Bucket></Destination>", "<Status>Enabled</Status>"
	for rule, want := range map[string]*ReplicationRule{
		on + to + "<Prefix>a/</Prefix>": {Prefix: "a/", Markers: true},
		on + to + "<Filter/>":           {},
		on + to + "<Filter><And></And><Tag></Tag></Filter><DeleteReplication>" + on + "</DeleteReplication>":                      {Deletes: true},
		on + to + "<Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter>":                                                      {Tags: []Tag{{"k", "v"}}},
		on + to + "<Filter><And><Prefix>p</Prefix><Tag><Key>k</Key><Value/></Tag></And></Filter>":                                 {Prefix: "p", Tags: []Tag{{"k", ""}}},
		to + "<Status>Disabled</Status><Filter/><ExistingObjectReplication><Status>Disabled</Status></ExistingObjectReplication>": {Disabled: true, OnlyNew: true},
		on: nil, to: nil,
		on + to + "<Prefix/><Filter/>":                                                              nil,
		on + to + "<Priority>-1</Priority>":                                                         nil,
		on + to + "<Filter><Prefix>a</Prefix><And><Prefix>b</Prefix></And></Filter>":                nil,
		on + to + "<DeleteReplication><Status>Yes</Status></DeleteReplication>":                     nil,
		on + "<Destination><Bucket>http://example.org/b</Bucket></Destination>":                     nil,
		on + "<Destination><Bucket>arn:aws:s3:::b</Bucket><EncryptionConfiguration/></Destination>": nil,
	} {
		got, err := readReplication("<ReplicationConfiguration><Rule>" + rule + "</Rule></ReplicationConfiguration>")
		if want == nil {
			if err == nil {
				t.Errorf("%s is taken", rule)
			}
			continue
		}

		dropForms(got)
		want.ID, want.Destination = "rule-1", "arn:aws:s3:::b"
		if err != nil || !reflect.DeepEqual(got, Replication{*want}) {
			t.Errorf("%s is read as %+v, %v", rule, got, err)
			continue
		}

		again, err := writeReplication(got).read()
		dropForms(again)
		if err != nil || !reflect.DeepEqual(again, got) {
			t.Errorf("%s is written as %+v, %v", rule, again, err)
		}
	}
}

// dropForms removes the record of how each rule was written.
func dropForms(rules Replication) {
	for i := range rules {
		rules[i].Form = nil
	}
}

func TestTheHighestRuleDecides(t *testing.T) {
	final := []Tag{{"state", "final"}}
	rules := Replication{{ID: "low", Prefix: "dä"}, {ID: "high", Prefix: "dä/", Tags: final, Priority: 2}, {ID: "off", Prefix: "dö", Disabled: true, Priority: 3}}
	if rules.For("dä/1", nil).ID != "low" || rules.For("dä/1", final).ID != "high" || rules.ForKey("dä/1").ID != "high" || rules.For("dö", nil) != nil {
		t.Error("a wrong rule decides")
	}
	if got := rules.Prefix(); got != "d" {
		t.Errorf("the common prefix is %q", got)
	}
}
