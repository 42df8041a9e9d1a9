package remote

import (
	"fmt"
	"strings"
	"testing"
)

// TestParsePage parses listings in the formats of real stores, and rejects other documents.
func TestParsePage(t *testing.T) {
	const day = "<LastModified>2026-01-02T03:04:05.678Z</LastModified>"
	for _, c := range []struct{ name, text, want string }{
		{"objects", `<?xml version="1.0" encoding="UTF-8"?>
<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Name>b</Name><Prefix/><KeyCount>2</KeyCount>
 <IsTruncated>true</IsTruncated><NextContinuationToken>a&amp;b</NextContinuationToken><EncodingType>url</EncodingType>
 <Contents><Key>a+b%2Fc%0A</Key>` + day + `<ETag>&quot;e1&quot;</ETag><Size>7</Size><Owner><ID>Key</ID><DisplayName>x</DisplayName></Owner></Contents>
 <Contents><Size>8</Size><ETag>&#34;e2&#x22;</ETag>` + day + `<Key>ü</Key><StorageClass>STANDARD</StorageClass></Contents>
</ListBucketResult>`, `{"a b/c\n"  e1 7 false} {"ü"  e2 8 false} more "a&b" "" ""`},
		{"keys as they are", "<!-- > --><s3:ListBucketResult a='b'><s3:IsTruncated>false</s3:IsTruncated><s3:Contents><s3:Key>a+<![CDATA[<b>]]>&lt;</s3:Key>" + day + "<s3:Size>0</s3:Size></s3:Contents></s3:ListBucketResult>",
			`{"a+<b><"   0 false} "" "" ""`},
		{"versions", "<ListVersionsResult><IsTruncated>true</IsTruncated><EncodingType>url</EncodingType><NextKeyMarker>k%20</NextKeyMarker><NextVersionIdMarker>v1</NextVersionIdMarker>" +
			"<DeleteMarker><Key>k</Key><VersionId>v3</VersionId>" + day + "</DeleteMarker><Version><Key>k</Key><VersionId>v2</VersionId><ETag>e</ETag><Size>1</Size>" + day + "</Version>" +
			"<DeleteMarker><Key>k+</Key><VersionId>v1</VersionId>" + day + "</DeleteMarker></ListVersionsResult>",
			`{"k" v3  0 true} {"k" v2 e 1 false} {"k " v1  0 true} more "" "k " "v1"`},
		{"an empty bucket", "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>", `"" "" ""`},
		{"nothing", "", "error"},
		{"an error", "<Error><Code>InternalError</Code></Error>", "error"},
		{"half of one", "<ListBucketResult><Contents><Key>k</Key></Contents>", "error"},
		{"no tag", "<ListBucketResult><", "error"},
		{"not whether there is more", "<ListBucketResult><Contents><Key>k</Key></Contents></ListBucketResult>", "error"},
		{"no size", "<ListBucketResult><Contents><Size>x</Size></Contents></ListBucketResult>", "error"},
	} {
		l, err := parsePage([]byte(c.text))
		var got strings.Builder
		for _, v := range l.versions {
			fmt.Fprintf(&got, "{%q %s %s %d %t} ", v.Key, v.ID, v.ETag, v.Size, v.Marker)
		}
		if l.more {
			got.WriteString("more ")
		}

		fmt.Fprintf(&got, "%q %q %q", l.token, l.nextKey, l.nextVersion)
		if err != nil {
			got.Reset()
			got.WriteString("error")
		}
		if got.String() != c.want {
			t.Errorf("%s: got  %s\nwant %s\n%v", c.name, got.String(), c.want, err)
		}
	}
}

func BenchmarkParsePage(b *testing.B) {
	var text strings.Builder
	text.WriteString("<ListBucketResult><IsTruncated>false</IsTruncated>")
	for i := range 1000 {
		fmt.Fprintf(&text, "<Contents><Key>some/folder/%d</Key><LastModified>2026-01-02T03:04:05.678Z</LastModified><ETag>&#34;0123456789abcdef0123456789abcdef&#34;</ETag><Size>7</Size><StorageClass>STANDARD</StorageClass></Contents>", i)
	}
	text.WriteString("</ListBucketResult>")
	for b.Loop() {
		if _, err := parsePage([]byte(text.String())); err != nil {
			b.Fatal(err)
		}
	}
}
