package s3document

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"strings"
	"testing"
	"time"
)

type rule struct {
	ID     string     `xml:"ID"`
	Days   *int32     `xml:"Days"`
	At     *time.Time `xml:"At"`
	On     *bool      `xml:"On"`
	Filter *filter    `xml:"Filter"`
}

type filter struct {
	Prefix *string  `xml:"Prefix"`
	Tags   []filter `xml:"Tag"`
	Words  []string `xml:"Word"`
	bounds
}

type bounds struct {
	Larger *int64 `xml:"Larger"`
}

type rules struct {
	Header string `xml:"-" header:"x"`
	Rules  []rule `xml:"Rule"`
}

type reader struct{ v rules }

func (r *reader) UnmarshalXML(d *xml.Decoder, start xml.StartElement) error {
	return FromXML(d, start, "Rules", &r.v)
}

func text(v rules) string {
	b, err := json.Marshal(v)
	return fmt.Sprint(string(b), err)
}

// TestXMLAndJSONAreEquivalent: a document means the same in XML and in JSON, in each spelling.
func TestXMLAndJSONAreEquivalent(t *testing.T) {
	var want reader
	if err := xml.Unmarshal([]byte(`<Rules xmlns="s3"><Rule><ID>a</ID><Days> 3 </Days><On></On><Filter><Prefix> p</Prefix><Tag><Prefix/></Tag><Tag><Larger>5000000</Larger></Tag><Word>x</Word></Filter></Rule></Rules>`), &want); err != nil {
		t.Fatal(err)
	}

	for _, doc := range []string{
		`{"Rule":[{"ID":"a","Days":3,"On":null,"Filter":{"Prefix":" p","Tag":[{"Prefix":""},{"Larger":5000000}],"Word":["x"]}}]}`,
		`{"Rules":{"id":"a","days":"3","filter":{"prefix":" p","Tags":[{"Prefix":""},{"larger":5000000}],"Words":"x"}}}`,
	} {
		var v any
		if err := json.Unmarshal([]byte(doc), &v); err != nil {
			t.Fatal(err)
		}
		var got rules
		if err := FromJSON(v, "Rules", &got); err != nil || text(got) != text(want.v) {
			t.Errorf("%s: %v\n%s, want\n%s", doc, err, text(got), text(want.v))
		}
	}
}

// TestHalfARuleIsRefused checks that the error for an unknown element names that element and lists
// the allowed elements.
func TestHalfARuleIsRefused(t *testing.T) {
	for doc, wrong := range map[string]string{
		`{"Rule":[{"Filter":{"Prefx":"a"}}]}`:                             "Filter has no Prefx: it can have Prefix, Tag, Word, Larger",
		`{"Rule":[{"Filter":{"Prefix":"a","prefix":"b"}}]}`:               "more than one",
		`{"Rule":[{"Filter":{"Tag":[{}],"Tags":[{}]}}]}`:                  "more than one",
		`{"Rule":[{"Filter":""}]}`:                                        "Filter has elements",
		`{"Rule":[{"Filter":[]}]}`:                                        "Filter has elements",
		`{"Rule":[{"Filter":[{"Prefix":"a"}]}]}`:                          "Filter has elements",
		`{"Rule":[{"Filter":{"Prefix":{}}}]}`:                             "Prefix must be a single value",
		`{"Rule":[{"Filter":{"Prefix":["a"]}}]}`:                          "Prefix must be a single value",
		`{"Rule":[{"Filter":{"Prefix":false}}]}`:                          "Prefix must be a single value",
		`{"Rule":[{"Filter":{"Word":[null]}}]}`:                           "Word must be a single value",
		`{"Rule":[null]}`:                                                 "Rule has elements",
		`{"Rule":[{"Days":""}]}`:                                          "Days",
		`{"Rule":[{"Days":1.5}]}`:                                         "Days",
		`{"Rule":[{"-":1}]}`:                                              "Rule has no -",
		`{"bounds":{}}`:                                                   "Rules has no bounds",
		`[]`:                                                              "Rules has elements",
		`<Rules><Rule><Filter><prefix>a</prefix></Filter></Rule></Rules>`: "Filter has no prefix",
		`<Rules><Rule><Filter>a</Filter></Rule></Rules>`:                  "Filter has elements",
		`<Rules><Rule><ID>a</ID><ID>b</ID></Rule></Rules>`:                "more than one ID",
		`<Rules><Rule><ID><b/></ID></Rule></Rules>`:                       "ID must be a single value",
		`<Rule/>`: "the document is called Rule",
	} {
		var err error
		if strings.HasPrefix(doc, "<") {
			err = xml.Unmarshal([]byte(doc), new(reader))
		} else {
			var v any
			if e := json.Unmarshal([]byte(doc), &v); e != nil {
				t.Fatal(e)
			}
			err = FromJSON(v, "Rules", new(rules))
		}

		if err == nil || !strings.Contains(err.Error(), wrong) {
			t.Errorf("%s: %v, want %q", doc, err, wrong)
		}
	}
}
