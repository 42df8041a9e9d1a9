package setting

import (
	"cmp"
	"unicode/utf8"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
)

// maxLogPrefix leaves room in a key for the rest of a log object's name.
const maxLogPrefix = 512

// Logging has the requests to a bucket written down in objects of another bucket, or of the same.
type Logging struct {
	// Bucket is the name by which Key knows the bucket that takes the log objects. BucketID, unless
	// empty, is the id that the bucket must have: another bucket may get the name later.
	Bucket   string `json:"bucket"`
	BucketID string `json:"bucketId,omitempty"`
	// Key is the access key with whose rights log objects are written.
	Key    string `json:"key"`
	Prefix string `json:"prefix,omitempty"`
	// Partitioned puts log objects into a folder for each day, by EventTime or DeliveryTime.
	Partitioned string `json:"partitioned,omitempty"`
}

// The times by which log objects are put into folders.
const (
	EventTime    = "EventTime"
	DeliveryTime = "DeliveryTime"
)

// LoggingName is the name of the setting. S3's document does not say Key and BucketID: whoever
// reads one adds both.
const LoggingName = "logging"

var logging = &definition[*Logging, loggingDocument]{
	about: About{Name: LoggingName, Title: "A log of requests", Level: feature.Replicas, S3: S3{
		Query: "logging", Root: "BucketLoggingStatus", Get: "GetBucketLogging", Put: "PutBucketLogging", Status: 200,
	}},
	in:    func(s *Settings) **Logging { return &s.Logging },
	valid: (*Logging).validate,
	read:  (*loggingDocument).read,
	write: writeLogging,
}

func (l *Logging) validate() error {
	switch {
	case l.Bucket == "" || l.Key == "":
		return invalidRule("Logging needs the bucket that takes the log, and an access key that may write there.")
	case len(l.Prefix) > maxLogPrefix || !utf8.ValidString(l.Prefix) || len(l.Bucket)+len(l.BucketID)+len(l.Key) > maxLogPrefix:
		return invalidRule("The prefix of log objects has at most %d bytes of UTF-8.", maxLogPrefix)
	case l.Partitioned != "" && l.Partitioned != EventTime && l.Partitioned != DeliveryTime:
		return malformed("PartitionDateSource is %s or %s", EventTime, DeliveryTime)
	}
	return nil
}

type loggingDocument struct {
	Enabled *loggingEnabled `xml:"LoggingEnabled"`
}

type loggingEnabled struct {
	Bucket string `xml:"TargetBucket"`
	Prefix string `xml:"TargetPrefix"`
	Grants *struct {
		All []logGrant `xml:"Grant"`
	} `xml:"TargetGrants"`
	Format *logKeyFormat `xml:"TargetObjectKeyFormat"`
}

// logGrant is read only to be refused in plain words.
type logGrant struct {
	Grantee struct {
		ID    string `xml:"ID"`
		Name  string `xml:"DisplayName"`
		Email string `xml:"EmailAddress"`
		URI   string `xml:"URI"`
	} `xml:"Grantee"`
	Permission string `xml:"Permission"`
}

type logKeyFormat struct {
	Simple      *struct{}          `xml:"SimplePrefix"`
	Partitioned *partitionedPrefix `xml:"PartitionedPrefix"`
}

type partitionedPrefix struct {
	Source string `xml:"PartitionDateSource"`
}

func (d *loggingDocument) read() (*Logging, error) {
	e := d.Enabled
	switch {
	case e == nil:
		return nil, nil
	case e.Bucket == "":
		return nil, malformed("LoggingEnabled has a TargetBucket")
	case e.Grants != nil && len(e.Grants.All) > 0:
		return nil, fault.New(fault.NotImplemented, "Log objects have no access control lists: give keys rights on the target bucket.")
	}
	l := &Logging{Bucket: e.Bucket, Prefix: e.Prefix}
	if e.Format != nil && e.Format.Partitioned != nil {
		if e.Format.Simple != nil {
			return nil, malformed("TargetObjectKeyFormat is SimplePrefix or PartitionedPrefix")
		}
		l.Partitioned = cmp.Or(e.Format.Partitioned.Source, DeliveryTime)
	}
	return l, nil
}

func writeLogging(l *Logging) *loggingDocument {
	e := &loggingEnabled{Bucket: l.Bucket, Prefix: l.Prefix}
	if l.Partitioned != "" {
		e.Format = &logKeyFormat{Partitioned: &partitionedPrefix{l.Partitioned}}
	}
	return &loggingDocument{e}
}
