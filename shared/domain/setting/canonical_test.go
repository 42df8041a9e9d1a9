package setting

import (
	"encoding/json"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/domain/feature"
)

// TestCanonical checks that Change.Canonical, which is used during an upgrade, drops the details of
// how a document was written but never changes the document's effect.
func TestCanonical(t *testing.T) {
	for text, want := range map[string]feature.Level{
		`lifecycle [{"id":"a","form":"andEmptyPrefix","largerThan":1,"expireAfterDays":1}]`:                                   feature.Settings,
		`notifications [{"id":"a","arn":"arn:hangar:sqs::a:webhook","events":["s3:ObjectCreated:*"],"ruleNames":["Suffix"]}]`: feature.Events,
		`logging {"bucket":"b","key":"k","simple":true,"grants":"LogDelivery=WRITE"}`:                                         feature.Replicas,
		`replication [{"id":"a","destination":"arn:b","form":{"stated":["prefix"]}}]`:                                         feature.Replicas,
		`replication [{"id":"a","destination":"arn:b","skipKms":true}]`:                                                       feature.Checksums,
		`replication [{"id":"a","destination":"arn:b","skipReplicaChanges":true}]`:                                            feature.Checksums,
		`encryption {"blocked":"SSE-C"}`:                     feature.Checksums,
		`acl [{"group":"LogDelivery","permission":"WRITE"}]`: feature.Checksums,
	} {
		name, value, _ := strings.Cut(text, " ")
		change := Change{name, json.RawMessage(value)}
		if l, _, err := change.Needs(); l != feature.Checksums || err != nil {
			t.Errorf("%s needs level %d, %v", text, l, err)
		}
		canonical, err := change.Canonical()
		if err != nil {
			t.Fatal(err)
		}
		if l, _, err := canonical.Needs(); l != want || err != nil {
			t.Errorf("%s needs level %d, %v; want %d", canonical.Value, l, err, want)
		}
	}
}

func TestFilterValuesAreURLEncoded(t *testing.T) {
	const amazon, minio = "arn:hangar:sqs::a:webhook", "arn:minio:sqs::a:webhook"
	for _, c := range []struct {
		arn, prefix, suffix, key string
		want                     bool
	}{
		{amazon, "new+files/", "", "new files/a", true}, {amazon, "day%3D7/", "%281%29", "day=7/a(1)", true},
		{amazon, "c%2B%2B/", "", "c++/a", true}, {amazon, "c%2B%2B/", "", "c  /a", false},
		{amazon, "c++/", "", "c++/a", true}, {amazon, "100%/", "", "100%/a", true}, {amazon, "100%/", "", "other", false},
		{minio, "new+files/", "", "new files/a", false}, {minio, "new+files/", "", "new+files/a", true},
	} {
		if n := (Notification{ARN: c.arn, Prefix: c.prefix, Suffix: c.suffix}); n.About(c.key) != c.want {
			t.Errorf("%+v: got %t, want %t", c, !c.want, c.want)
		}
	}
}
