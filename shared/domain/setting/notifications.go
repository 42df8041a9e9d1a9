package setting

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Limits of a notification configuration.
const (
	maxNotifications  = 100
	maxNotificationID = 255 // bytes
	maxTargetName     = 64
	maxTargets        = 10 // distinct targets per bucket
)

// Notifications is the event notification configuration of a bucket.
type Notifications []Notification

// Notification sends matching events to one target.
type Notification struct {
	ID string `json:"id"`
	// ARN names the target: see ParseTarget.
	ARN string `json:"arn"`
	// Events are S3 event names, such as s3:ObjectCreated:* and s3:ObjectRemoved:Delete.
	Events []string `json:"events"`
	// Prefix and Suffix filter object keys, unless they are empty. Both values may be URL-encoded:
	// see Notification.About.
	Prefix string `json:"prefix,omitempty"`
	Suffix string `json:"suffix,omitempty"`
	// RuleNames are the names of the filter rules, in the client's spelling and order. The list is
	// empty if the client used the default spelling and order.
	RuleNames []string `json:"ruleNames,omitempty"`
}

// Equal reports whether two configurations have the same effect.
func (n Notifications) Equal(other Notifications) bool {
	return slices.EqualFunc(n, other, func(a, b Notification) bool {
		return a.ID == b.ID && a.ARN == b.ARN && a.Prefix == b.Prefix && a.Suffix == b.Suffix && slices.Equal(a.Events, b.Events)
	})
}

// Target identifies a notification destination that an operator has configured.
type Target struct{ Kind, Name string }

func (t Target) String() string { return t.Kind + ":" + t.Name }

// The kinds of notification targets.
const (
	WebhookTarget = "webhook"
	NATSTarget    = "nats"
	KafkaTarget   = "kafka"
	AMQPTarget    = "amqp"
	MQTTTarget    = "mqtt"
	RedisTarget   = "redis"
)

var targetKinds = []string{WebhookTarget, NATSTarget, KafkaTarget, AMQPTarget, MQTTTarget, RedisTarget}

// MinIO is the ARN partition that selects MinIO's event format for a target.
const MinIO = "minio"

// ParseTarget parses an ARN such as arn:hangar:sqs::orders:webhook. The ARN's partition, its second
// element, is returned too and selects the event format: MinIO's format for "minio", and otherwise
// Amazon's. Errors: Invalid.
func ParseTarget(arn string) (t Target, form string, err error) {
	parts := strings.Split(arn, ":")
	if len(parts) != 6 || parts[0] != "arn" || parts[2] != "sqs" || parts[4] == "" || len(parts[4]) > maxTargetName ||
		!slices.Contains(targetKinds, parts[5]) {
		return t, "", unknownTarget(arn)
	}
	return Target{Kind: parts[5], Name: parts[4]}, parts[1], nil
}

// unknownTarget returns the error for an invalid destination ARN.
func unknownTarget(arn string) error {
	return invalidRule("Unable to validate the destination %.200q: expected an ARN such as arn:hangar:sqs::NAME:webhook, where NAME is a target that the operator has configured", arn)
}

// eventNames are the event names of S3 and MinIO. The list includes events that Hangar never emits.
var eventNames = []string{
	"s3:ObjectCreated:*", "s3:ObjectCreated:Put", "s3:ObjectCreated:Post", "s3:ObjectCreated:Copy", "s3:ObjectCreated:CompleteMultipartUpload",
	"s3:ObjectRemoved:*", "s3:ObjectRemoved:Delete", "s3:ObjectRemoved:DeleteMarkerCreated",
	"s3:LifecycleExpiration:*", "s3:LifecycleExpiration:Delete", "s3:LifecycleExpiration:DeleteMarkerCreated",
	"s3:ObjectTagging:*", "s3:ObjectTagging:Put", "s3:ObjectTagging:Delete", "s3:ObjectAcl:Put",
	"s3:ObjectAccessed:*", "s3:ObjectAccessed:Get", "s3:ObjectAccessed:Head",
	"s3:ObjectRestore:*", "s3:ObjectRestore:Post", "s3:ObjectRestore:Completed", "s3:ObjectRestore:Delete",
	"s3:Replication:*", "s3:Replication:OperationFailedReplication", "s3:Replication:OperationNotTracked",
	"s3:Replication:OperationMissedThreshold", "s3:Replication:OperationReplicatedAfterThreshold", "s3:Replication:OperationCompletedReplication",
	"s3:ReducedRedundancyLostObject", "s3:LifecycleTransition", "s3:IntelligentTiering",
	"s3:ObjectTransition:*", "s3:ObjectTransition:Failed", "s3:ObjectTransition:Complete", "s3:Scanner:*", "s3:Scanner:ManyVersions", "s3:Scanner:BigPrefix",
}

// About reports whether an object key matches the notification's filter. Amazon's documentation
// says that filter values are URL-encoded. With Amazon's event format, a value also matches
// literally, so that a filter such as "c++/" does not silently lose events. With MinIO's event
// format, filter values are not encoded and a star matches any text.
func (n *Notification) About(key string) bool {
	if n.minio() {
		return matchesStars(n.Prefix+"*"+n.Suffix, key)
	}
	return matchesEncoded(strings.HasPrefix, key, n.Prefix) && matchesEncoded(strings.HasSuffix, key, n.Suffix)
}

func matchesEncoded(has func(key, value string) bool, key, value string) bool {
	if has(key, value) {
		return true
	}
	decoded, err := url.QueryUnescape(value)
	return err == nil && has(key, decoded)
}

// canonicalRuleNames returns the default spelling and order of the filter rules.
func (n *Notification) canonicalRuleNames() (names []string) {
	if n.Prefix != "" {
		names = append(names, "prefix")
	}
	if n.Suffix != "" {
		names = append(names, "suffix")
	}
	return names
}

// validRuleNames reports whether RuleNames is empty, or names each filter value once.
func (n *Notification) validRuleNames() bool {
	missing := map[string]bool{"prefix": n.Prefix != "", "suffix": n.Suffix != ""}
	for _, name := range n.RuleNames {
		if _, unused := missing[strings.ToLower(name)]; !unused {
			return false
		}
		delete(missing, strings.ToLower(name))
	}
	return len(n.RuleNames) == 0 || !missing["prefix"] && !missing["suffix"]
}

// Tells reports whether the notification matches an event on an object. A notification with MinIO's
// event format may use either Amazon's or MinIO's name for the event.
func (n *Notification) Tells(event, key string) bool {
	if !n.minio() {
		return event != RetentionEvent && event != LegalHoldEvent && n.names(event) && n.About(key)
	}
	return (n.names(event) || n.names(MinIOEvent(event))) && n.About(key)
}

func (n *Notification) names(event string) bool {
	return slices.ContainsFunc(n.Events, func(name string) bool {
		some, all := strings.CutSuffix(name, "*")
		return name == event || all && strings.HasPrefix(event, some)
	})
}

var notifications = &definition[Notifications, notificationDocument]{
	about: About{Name: "notifications", S3: S3{
		Query: "notification", Root: "NotificationConfiguration", Get: "GetBucketNotificationConfiguration", Put: "PutBucketNotificationConfiguration", Status: 200,
	}},
	field: func(s *Settings) *Notifications { return &s.Notifications },
	valid: validNotifications,
	read:  func(d *notificationDocument) (Notifications, error) { return d.read() },
	write: writeNotifications,
}

func validNotifications(all Notifications) error {
	if len(all) > maxNotifications {
		return invalidRule("A bucket has at most %d notification configurations.", maxNotifications)
	}

	ids, targets := map[string]bool{}, map[Target]bool{}
	for i := range all {
		n := &all[i]
		t, _, err := ParseTarget(n.ARN)
		switch {
		case err != nil:
			return err
		case n.ID == "" || len(n.ID) > maxNotificationID || !utf8.ValidString(n.ID):
			return invalidRule("The id of a notification configuration has 1 to %d bytes.", maxNotificationID)
		case ids[n.ID] && n.unnamedOfMinIO(): // `mc event add -p` compares the text of this error
			return invalidRule("An object key name filtering rule defined with overlapping prefixes, overlapping suffixes, or overlapping combinations of prefixes and suffixes for the same event types.")
		case ids[n.ID]:
			return invalidRule("Same ID used for multiple configurations. IDs must be unique")
		case !n.validRuleNames():
			return invalidRule("filter rule name must be either prefix or suffix")
		case len(n.Events) == 0:
			return malformed("a notification requires an Event")
		case len(n.Prefix) > object.MaxKeyBytes || len(n.Suffix) > object.MaxKeyBytes:
			return invalidRule("Size of filter rule value cannot exceed %d bytes in UTF-8 representation", object.MaxKeyBytes)
		}

		for _, e := range n.Events {
			if !slices.Contains(eventNames, e) && (!n.minio() || !slices.Contains(minioOnlyEvents, e)) {
				return invalidRule("The event '%.100s' is not supported for notifications", e)
			}
		}

		ids[n.ID], targets[t] = true, true
		if len(targets) > maxTargets {
			return invalidRule("A bucket can notify at most %d targets.", maxTargets)
		}
	}
	return nil
}

// notificationDocument is S3's NotificationConfiguration. Topics, functions and EventBridge are
// parsed only to be rejected.
type notificationDocument struct {
	Topics    []queueDocument `xml:"TopicConfiguration"`
	Queues    []queueDocument `xml:"QueueConfiguration"`
	Functions []queueDocument `xml:"CloudFunctionConfiguration"`
	Bridge    *struct{}       `xml:"EventBridgeConfiguration"`
}

type queueDocument struct {
	ID       string             `xml:"Id,omitempty"`
	Topic    string             `xml:"Topic,omitempty"`
	Function string             `xml:"CloudFunction,omitempty"`
	Queue    string             `xml:"Queue,omitempty"`
	Events   []string           `xml:"Event"`
	Filter   *keyFilterDocument `xml:"Filter"`
}

type keyFilterDocument struct {
	Key *struct {
		Rules []filterRule `xml:"FilterRule"`
	} `xml:"S3Key"`
}

type filterRule struct {
	Name  string `xml:"Name"`
	Value string `xml:"Value"`
}

func (d *notificationDocument) read() (all Notifications, err error) {
	if d.Bridge != nil {
		return nil, fault.New(fault.Invalid, "EventBridge is not supported: use a configured target in a QueueConfiguration.")
	}

	for _, q := range slices.Concat(d.Topics, d.Functions) {
		return nil, unknownTarget(q.Topic + q.Function)
	}
	for i := range d.Queues {
		n, err := d.Queues[i].read()
		if err != nil {
			return nil, err
		}
		all = append(all, n)
	}
	return all, nil
}

func (q *queueDocument) read() (Notification, error) {
	n := Notification{ID: q.ID, ARN: q.Queue, Events: q.Events}
	var written []string
	if q.Filter != nil && q.Filter.Key != nil {
		var seen []string
		for _, r := range q.Filter.Key.Rules {
			name := strings.ToLower(r.Name)
			switch {
			case slices.Contains(seen, name):
				return n, invalidRule("Cannot specify more than one %s rule in a filter.", name)
			case name == "prefix":
				n.Prefix = r.Value
			case name == "suffix":
				n.Suffix = r.Value
			default:
				return n, invalidRule("filter rule name must be either prefix or suffix")
			}
			seen = append(seen, name)
			written = append(written, r.Name)
		}
	}

	if n.ID == "" {
		n.ID = n.generatedID()
	}
	if !slices.Equal(written, n.canonicalRuleNames()) {
		n.RuleNames = written
	}
	return n, nil
}

// generatedID returns the id for a notification that has none. S3 also generates ids, but Hangar's
// generated ids are deterministic.
func (n Notification) generatedID() string {
	n.ID, n.RuleNames = "", nil
	b, _ := json.Marshal(n) // cannot fail for strings
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:12])
}

func writeNotifications(all Notifications) *notificationDocument {
	d := &notificationDocument{}
	for _, n := range all {
		q := queueDocument{ID: n.ID, Queue: n.ARN, Events: n.Events}
		if n.unnamedOfMinIO() {
			q.ID = "" // MinIO generates no id
		}
		if len(n.RuleNames) == 0 {
			n.RuleNames = n.canonicalRuleNames()
		}

		var rules []filterRule
		for _, name := range n.RuleNames {
			rule := filterRule{name, n.Suffix}
			if strings.EqualFold(name, "prefix") {
				rule.Value = n.Prefix
			}
			rules = append(rules, rule)
		}

		if rules != nil {
			q.Filter = &keyFilterDocument{&struct {
				Rules []filterRule `xml:"FilterRule"`
			}{rules}}
		}
		d.Queues = append(d.Queues, q)
	}
	return d
}
