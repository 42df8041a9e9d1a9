package s3_test

import (
	"bytes"
	"encoding/xml"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/domain/setting"
)

var readBackSeed = flag.Uint64("seed", 1, "seed of TestSettingsReadBack")

// generator writes random, valid bucket configuration documents. Text in ⟦ ⟧ is not sent: such text
// is a default that S3 adds to its response.
type generator struct {
	*rand.Rand
	serial int
	// mfaStated says that an earlier versioning document had MfaDelete, which S3 then keeps reporting.
	mfaStated bool
}

var defaults = regexp.MustCompile(`⟦(.*?)⟧`)

func el(name string, content ...any) string {
	var b strings.Builder
	for _, c := range content {
		fmt.Fprint(&b, c)
	}
	return "<" + name + ">" + b.String() + "</" + name + ">"
}

func (g *generator) oneOf(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g *generator) maybe(text string) string { return g.oneOf("", text) }

func (g *generator) some(least, most int, item func() string) string {
	var b strings.Builder
	for range least + g.IntN(most-least+1) {
		b.WriteString(item())
	}
	return b.String()
}

func (g *generator) unique() string {
	g.serial++
	return fmt.Sprint(g.oneOf("a", "Zoë ", "x=+"), g.serial)
}

func (g *generator) text() string {
	return g.oneOf("logs/", "new+files/", "a b", "day%3D7/", "&lt;&amp;", "日本/", " padded ")
}

func (g *generator) prefix() string { return el("Prefix", g.maybe(g.text())) }

func (g *generator) status() string { return el("Status", g.oneOf("Enabled", "Disabled")) }

func (g *generator) days(name string) string { return el(name, 1+g.IntN(99)) }

func (g *generator) tag() string {
	return el("Tag", el("Key", g.unique()), el("Value", g.maybe(g.unique())))
}

// flag generates a boolean XML element whose default is false.
func (g *generator) flag(name string) string {
	return g.oneOf(el(name, true), el(name, false), "⟦"+el(name, false)+"⟧")
}

func (g *generator) lifecycleRule() string {
	larger := el("ObjectSizeGreaterThan", g.IntN(100))
	smaller := el("ObjectSizeLessThan", 100+g.IntN(100))
	expiration := el("Expiration", g.oneOf(g.days("Days"), el("Date", "2100-01-01T00:00:00Z")))
	noncurrent := el("NoncurrentVersionExpiration", g.days("NoncurrentDays"), g.maybe(g.days("NewerNoncurrentVersions")))
	actions := g.oneOf(expiration, noncurrent, expiration+noncurrent)
	filter := el("Filter", g.oneOf(g.tag(), larger, smaller, el("And", g.maybe(g.prefix()), g.some(0, 3, g.tag), larger, g.maybe(smaller))))
	if g.IntN(2) == 0 { // these actions exclude filters by tag or size
		filter = g.oneOf(g.prefix(), el("Filter"), el("Filter", g.prefix()))
		actions = g.oneOf(actions, el("Expiration", el("ExpiredObjectDeleteMarker", g.oneOf("true", "false")))) +
			g.maybe(el("AbortIncompleteMultipartUpload", g.days("DaysAfterInitiation")))
	}
	return el("Rule", el("ID", g.unique()), g.status(), filter, actions)
}

func (g *generator) replication() string {
	firstSchema := g.IntN(3) == 0
	return el("Role", "arn:aws:iam::000000000000:role/copy") + g.some(1, 3, func() string {
		selection := g.prefix()
		if !firstSchema {
			selection = el("Priority", g.IntN(3)) + el("DeleteMarkerReplication", g.status()) +
				el("Filter", g.oneOf("", g.prefix(), g.tag(), el("And", g.maybe(g.prefix()), g.some(1, 3, g.tag))))
		}

		kms := el("SseKmsEncryptedObjects", g.status())
		changes := el("ReplicaModifications", g.status())
		minutes := el("Minutes", 15)
		return el("Rule", el("ID", g.unique()), g.status(), selection,
			g.maybe(el("ExistingObjectReplication", g.status())), g.maybe(el("DeleteReplication", g.status())),
			g.maybe(el("SourceSelectionCriteria", g.oneOf(kms, changes, kms+changes))),
			el("Destination", el("Bucket", "arn:aws:s3:::copy"), g.maybe(el("Account", "000000000000")), g.maybe(el("StorageClass", "STANDARD_IA")),
				g.maybe(el("Metrics", g.status(), g.maybe(el("EventThreshold", minutes)))),
				g.maybe(el("ReplicationTime", el("Status", "Disabled"), el("Time", minutes)))))
	})
}

func (g *generator) queue() string {
	rule := func(names ...string) string {
		return el("FilterRule", el("Name", g.oneOf(names...)), el("Value", g.maybe(g.text())))
	}
	prefix, suffix := rule("prefix", "Prefix"), rule("suffix", "Suffix")
	return el("QueueConfiguration", el("Id", g.unique()), el("Queue", "arn:hangar:sqs::orders:webhook"),
		el("Event", g.oneOf("s3:ObjectRemoved:*", "s3:ObjectTagging:Put")), g.maybe(el("Event", "s3:ObjectCreated:*")),
		g.maybe(el("Filter", el("S3Key", g.oneOf(prefix, suffix, prefix+suffix, suffix+prefix)))))
}

func grant(kind, grantee, permission string) string {
	return el("Grant", `<Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="`+kind+`">`+grantee+"</Grantee>", el("Permission", permission))
}

func groupGrant(group, permission string) string {
	return grant("Group", el("URI", "http://acs.amazonaws.com/groups/"+group), permission)
}

var ownerGrant = grant("CanonicalUser", el("ID", "cluster"), "FULL_CONTROL")

func (g *generator) logging() string {
	partitioned := el("PartitionedPrefix", el("PartitionDateSource", g.oneOf("EventTime", "DeliveryTime")))
	return g.maybe(el("LoggingEnabled", el("TargetBucket", bucket), el("TargetPrefix", g.maybe(g.text())),
		g.maybe(el("TargetObjectKeyFormat", g.oneOf(el("SimplePrefix"), partitioned))),
		g.maybe(el("TargetGrants", groupGrant("s3/LogDelivery", g.oneOf("WRITE", "READ_ACP")), g.maybe(ownerGrant)))))
}

func (g *generator) website() string {
	protocol := func() string { return g.maybe(el("Protocol", g.oneOf("http", "https"))) }
	host := el("HostName", "example.org")
	rules := g.some(1, 3, func() string {
		prefix := el("KeyPrefixEquals", g.text())
		code := el("HttpErrorCodeReturnedEquals", 404)
		key := g.oneOf(el("ReplaceKeyWith", g.text()), el("ReplaceKeyPrefixWith", g.maybe(g.text())))
		return el("RoutingRule", g.maybe(el("Condition", g.oneOf(prefix, code, prefix+code))),
			el("Redirect", g.oneOf(host, key, host+key), protocol(), g.maybe(el("HttpRedirectCode", 307))))
	})
	return g.oneOf(el("RedirectAllRequestsTo", host, protocol()),
		el("IndexDocument", el("Suffix", "index.html"))+g.maybe(el("ErrorDocument", el("Key", g.text())))+g.maybe(el("RoutingRules", rules)))
}

func (g *generator) corsRule() string {
	list := func(name string, least int, values ...string) string {
		return g.some(least, 2, func() string { return el(name, g.oneOf(values...)) })
	}
	return el("CORSRule", g.maybe(el("ID", g.unique())), list("AllowedMethod", 1, "GET", "PUT", "DELETE"),
		list("AllowedOrigin", 1, "*", "https://*.example.org"), list("AllowedHeader", 0, "*", "X-Amz-*"),
		list("ExposeHeader", 0, "ETag", "x-amz-version-id"), g.maybe(el("MaxAgeSeconds", g.IntN(3))))
}

func (g *generator) versioning() string {
	mfa := el("MfaDelete", "Disabled")
	switch {
	case g.IntN(8) == 0:
		g.mfaStated = true
	case g.mfaStated:
		mfa = "⟦" + mfa + "⟧"
	default:
		mfa = ""
	}
	return el("Status", g.oneOf("Enabled", "Suspended")) + mfa
}

// documents returns a random document for each sub-resource.
func (g *generator) documents() map[string]string {
	retention := el("DefaultRetention", el("Mode", g.oneOf("GOVERNANCE", "COMPLIANCE")), g.days(g.oneOf("Days", "Years")))
	grants := ownerGrant + g.maybe(groupGrant("global/AllUsers", "READ")) + g.maybe(groupGrant("s3/LogDelivery", "WRITE")) +
		g.maybe(groupGrant("s3/LogDelivery", "READ_ACP")) + g.maybe(groupGrant("global/AuthenticatedUsers", "WRITE"))
	return map[string]string{
		"abac":              el("AbacStatus", el("Status", "Disabled")),
		"accelerate":        el("AccelerateConfiguration", el("Status", "Suspended")),
		"acl":               el("AccessControlPolicy", el("Owner", el("ID", "cluster")), el("AccessControlList", grants)),
		"cors":              el("CORSConfiguration", g.some(1, 3, g.corsRule)),
		"lifecycle":         el("LifecycleConfiguration", g.some(1, 3, g.lifecycleRule)),
		"logging":           el("BucketLoggingStatus", g.logging()),
		"notification":      el("NotificationConfiguration", g.some(0, 3, g.queue)),
		"object-lock":       el("ObjectLockConfiguration", el("ObjectLockEnabled", "Enabled"), g.maybe(el("Rule", retention))),
		"ownershipControls": el("OwnershipControls", el("Rule", el("ObjectOwnership", g.oneOf("BucketOwnerEnforced", "BucketOwnerPreferred", "ObjectWriter")))),
		"replication":       el("ReplicationConfiguration", g.replication()),
		"requestPayment":    el("RequestPaymentConfiguration", el("Payer", "BucketOwner")),
		"tagging":           el("Tagging", el("TagSet", g.some(1, 5, g.tag))),
		"versioning":        el("VersioningConfiguration", g.versioning()),
		"website":           el("WebsiteConfiguration", g.website()),
		"publicAccessBlock": el("PublicAccessBlockConfiguration", g.flag("BlockPublicAcls"), g.flag("IgnorePublicAcls"), g.flag("BlockPublicPolicy"), g.flag("RestrictPublicBuckets")),
		"encryption": el("ServerSideEncryptionConfiguration", el("Rule", el("ApplyServerSideEncryptionByDefault", el("SSEAlgorithm", "AES256")),
			g.flag("BucketKeyEnabled"), g.maybe(el("BlockedEncryptionTypes", el("EncryptionType", g.oneOf("NONE", "SSE-C")))))),
		"policy": `{"Version":"2012-10-17","Statement":[{` + g.maybe(`"Sid":"One",`) + `"Effect":"` + g.oneOf("Allow", "Deny") + `","Principal":` +
			g.oneOf(`"*"`, `{"AWS":"*"}`) + `,"Action":` + g.oneOf(`"s3:GetObject"`, `["s3:PutObject","s3:GetObject"]`) + `,"Resource":"arn:aws:s3:::set-policy/*"}]}`,
	}
}

// node is an XML element.
type node struct {
	XMLName  xml.Name
	Type     string `xml:"type,attr"`
	Text     string `xml:",chardata"`
	Children []node `xml:",any"`
}

// String returns the same text for documents that differ only in the order of elements with
// different names.
func (n node) String() string {
	slices.SortStableFunc(n.Children, func(a, b node) int { return strings.Compare(a.XMLName.Local, b.XMLName.Local) })
	return fmt.Sprintf("%s%s(%q %v)", n.XMLName.Local, n.Type, n.Text, n.Children)
}

func normalized(t *testing.T, document string) string {
	if strings.HasPrefix(document, "{") {
		return document
	}
	var root node
	if err := xml.NewDecoder(bytes.NewBufferString(document)).Decode(&root); err != nil {
		t.Fatalf("%s: %v", document, err)
	}
	return root.String()
}

// TestSettingsReadBack checks that every bucket setting reads back as it was written, with S3's
// defaults added. All documents of one setting are written to the same bucket, so each document
// also has to replace the previous document completely.
func TestSettingsReadBack(t *testing.T) {
	e := start(t, setup{disksEncrypted: true, acls: true})
	names := slices.Sorted(maps.Keys((&generator{Rand: rand.New(rand.NewPCG(0, 0))}).documents()))
	for _, k := range setting.Kinds() {
		if name := k.About().S3.Query; name != "" && !slices.Contains(names, name) {
			t.Errorf("no documents are generated for ?%s", name)
		}
	}

	for _, name := range names {
		if a := e.request(owner, "PUT", "/set-"+strings.ToLower(name), nil, "x-amz-bucket-object-lock-enabled", fmt.Sprint(name == "object-lock")); a.StatusCode != http.StatusOK {
			t.Fatal(a.body)
		}
	}

	g := &generator{Rand: rand.New(rand.NewPCG(*readBackSeed, 0))}
	for round := 0; round < 100 && !t.Failed(); round++ {
		for name, document := range g.documents() {
			target := "/set-" + strings.ToLower(name) + "?" + name
			sent := defaults.ReplaceAllString(document, "")
			if a := e.request(owner, "PUT", target, []byte(sent)); a.StatusCode >= http.StatusMultipleChoices {
				t.Errorf("seed %d: %s\nis refused: %s", *readBackSeed, sent, a.body)
			} else if got := e.request(owner, "GET", target, nil).body; normalized(t, got) != normalized(t, defaults.ReplaceAllString(document, "$1")) {
				t.Errorf("seed %d: %s\nreads back as\n%s", *readBackSeed, document, got)
			}
		}
	}
}
