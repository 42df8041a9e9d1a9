package setting

import (
	"cmp"
	"strings"
)

// Events that are sent only to targets with MinIO's format.
const (
	RetentionEvent = "s3:ObjectCreated:PutRetention"
	LegalHoldEvent = "s3:ObjectCreated:PutLegalHold"
)

// minioEvents are MinIO's names for the events that Amazon names differently.
var minioEvents = map[string]string{
	"s3:ObjectTagging:Put":                       "s3:ObjectCreated:PutTagging",
	"s3:ObjectTagging:Delete":                    "s3:ObjectCreated:DeleteTagging",
	"s3:LifecycleExpiration:Delete":              "s3:ObjectRemoved:Delete",
	"s3:LifecycleExpiration:DeleteMarkerCreated": "s3:ObjectRemoved:DeleteMarkerCreated",
}

// minioOnlyEvents are valid only for targets with MinIO's event format.
// Hangar emits only the first four events in the list.
var minioOnlyEvents = []string{
	"s3:ObjectCreated:PutTagging", "s3:ObjectCreated:DeleteTagging", RetentionEvent, LegalHoldEvent,
	"s3:ObjectAccessed:GetRetention", "s3:ObjectAccessed:GetLegalHold", "s3:ObjectAccessed:Attributes",
	"s3:ObjectRemoved:NoOP", "s3:ObjectRemoved:DeleteAllVersions", "s3:LifecycleDelMarkerExpiration:Delete",
	"s3:BucketCreated:*", "s3:BucketRemoved:*", "s3:Scanner:LargeVersions",
}

// MinIOEvent returns MinIO's name of an event.
func MinIOEvent(event string) string {
	return cmp.Or(minioEvents[event], event)
}

// minioARN is the ARN prefix of targets with MinIO's format.
const minioARN = "arn:" + MinIO + ":"

// MinIOWatch returns the event filter for a ListenBucketNotification request.
func MinIOWatch(events []string, prefix, suffix string) Notification {
	return Notification{ARN: minioARN, Events: events, Prefix: prefix, Suffix: suffix}
}

func (n *Notification) minio() bool { return strings.HasPrefix(n.ARN, minioARN) }

// MinIOConfigurationID is the configurationId in all of MinIO's event records.
const MinIOConfigurationID = "Config"

// ConfigurationID returns the configurationId for event records. The value is the notification's
// id, or MinIOConfigurationID if the notification has MinIO's format and the client gave it no id.
func (n *Notification) ConfigurationID() string {
	if n.unnamedOfMinIO() {
		return MinIOConfigurationID
	}
	return n.ID
}

func (n *Notification) unnamedOfMinIO() bool { return n.minio() && n.ID == n.generatedID() }

// matchesStars reports whether key matches pattern, in which a star stands for any text.
func matchesStars(pattern, key string) bool {
	first, pattern, starred := strings.Cut(pattern, "*")
	key, ok := strings.CutPrefix(key, first)
	if !starred {
		return ok && key == ""
	}
	for ok {
		var piece string
		if piece, pattern, starred = strings.Cut(pattern, "*"); !starred {
			return strings.HasSuffix(key, piece)
		}
		_, key, ok = strings.Cut(key, piece)
	}
	return false
}
