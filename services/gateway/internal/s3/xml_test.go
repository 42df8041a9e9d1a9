package s3

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/fuzztest"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/shared/domain/setting"
)

// FuzzXMLCost covers the three ways in which request bodies are decoded: strictly, strictly
// with a second attempt (DeleteObjects), and by encoding/xml.
func FuzzXMLCost(f *testing.F) {
	const latin1 = `<?xml version="1.0" encoding="latin1"?>`
	seeds := []fuzztest.Seed{
		{Head: "<Delete>", Unit: "aaaaaaaa<?a?>", Tail: "</Delete>"},
		{Head: "<Delete><Object><Key>", Unit: "a<!---->", Tail: "</Key></Object></Delete>"},
		{Head: "<Delete><Object><Key>", Unit: "<![CDATA[a]]>", Tail: "</Key></Object></Delete>"},
		{Head: "<Delete><Object><Key>\x01", Unit: "&#1", Tail: "</Key></Object></Delete>"},
		{Head: "<Delete>", Unit: "<Object><Key>a</Key></Object>", Tail: "</Delete>"},
		{Head: "<Delete>", Unit: "<a/>", Tail: "</Delete>"},
		{Head: "<Delete>", Unit: "<a>"},
		{Head: "<Delete", Unit: ` xmlns:a=""`, Tail: "/>"},
		{Unit: latin1, Tail: "<Delete>\xe9</Delete>"},
		{Head: "<CompleteMultipartUpload>", Unit: "<Part><PartNumber>1</PartNumber><ETag>a</ETag></Part>", Tail: "</CompleteMultipartUpload>"},
		{Head: "<AccessControlPolicy><AccessControlList>", Unit: "<Grant/>", Tail: "</AccessControlList></AccessControlPolicy>"},
		{Head: "<Tagging><TagSet>", Unit: "<Tag><Key>k</Key><Value>v</Value></Tag>", Tail: "</TagSet></Tagging>"},
		{Head: "<LifecycleConfiguration>", Unit: "<Rule><Status>Enabled</Status><Filter/><Expiration><Days>1</Days></Expiration></Rule>", Tail: "</LifecycleConfiguration>"},
		{Head: "<CORSConfiguration><CORSRule><AllowedMethod>GET</AllowedMethod>", Unit: "<AllowedOrigin>*</AllowedOrigin>", Tail: "</CORSRule></CORSConfiguration>"},
	}

	fuzztest.Run(f, fuzztest.Budget{AllocPerByte: 512}, seeds, func(_ *testing.T, raw []byte) {
		// The test checks only CPU time and memory, not whether the document is valid.
		_ = new(deleteDocument).parse(raw)
		_ = parseXML(raw, new(completeDocument))
		_ = parseXML(raw, new(aclDocument))
		for _, k := range setting.Kinds() {
			root := k.About().S3.Root
			if root == "" || !strings.Contains(string(raw[:min(len(raw), 100)]), root) {
				continue
			}
			if doc := k.Document(); parseXML(raw, s3xml.Strict(root, doc)) == nil {
				_, _ = k.Read(doc)
			}
		}
	})
}

func TestXMLLimits(t *testing.T) {
	const latin1 = `<?xml version="1.0" encoding="latin1"?>`
	entry := func(key string) string { return "<Delete><Object><Key>" + key + "</Key></Object></Delete>" }
	equalSigns := strings.Repeat("=", 1024)
	for doc, want := range map[string]string{
		entry("a<!-- -->b<?c?><![CDATA[<]]>"): "ab<",
		entry(equalSigns):                     equalSigns,
		latin1 + entry("\xe9"):                "é",
	} {
		var got deleteDocument
		if err := got.parse([]byte(doc)); err != nil || got.Objects[0].Key != want {
			t.Errorf("%.60q: %.60v, %v", doc, got.Objects, err)
		}
	}

	for name, doc := range map[string]string{
		"two encodings":          latin1 + latin1 + entry("a"),
		"attributes of one tag":  "<Delete" + strings.Repeat(` a=""`, s3xml.MaxEqualSigns+1) + "/>",
		"attributes of all tags": "<Delete>" + strings.Repeat("<Object"+strings.Repeat(` a=""`, 1000)+"/>", 100) + "</Delete>",
	} {
		if err := new(deleteDocument).parse([]byte(doc)); err == nil || describe(err).Name != malformedXML.Name {
			t.Errorf("%s: %v", name, err)
		}
	}
}
