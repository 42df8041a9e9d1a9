package setting

import (
	"cmp"
	"strings"
	"unicode/utf8"

	"hangar.example/hangar.git/shared/domain/fault"
)

// maxLogPrefix bounds the key prefix of log objects, to leave room for the rest of each object key.
const maxLogPrefix = 512

// maxLogGrants bounds Logging.Grants, in bytes.
const maxLogGrants = 1024

// Logging configures server access logging, which writes a bucket's requests to objects in the same
// or another bucket.
type Logging struct {
	// Bucket is the name by which the logging access key (the field Key) knows the target bucket.
	// BucketID, unless empty, pins the target bucket, because another bucket may get the name later.
	Bucket   string `json:"bucket"`
	BucketID string `json:"bucketId,omitempty"`
	// Key is the access key whose permissions are used to write log objects.
	Key    string `json:"key"`
	Prefix string `json:"prefix,omitempty"`
	// Partitioned puts log objects into a folder for each day, by EventTime or DeliveryTime.
	Partitioned string `json:"partitioned,omitempty"`
	// Simple records that the client's configuration stated SimplePrefix, which is the default.
	Simple bool `json:"simple,omitempty"`
	// Grants are the configuration's TargetGrants, as GRANTEE=PERMISSION separated by spaces. A
	// grantee is LogDelivery or the owner's id, so the grants give no further access. Grants is a
	// string, not a slice, so that Logging values can be compared with ==.
	Grants string `json:"grants,omitempty"`
}

// ErrLogGrants rejects TargetGrants that would give another user access to log objects.
var ErrLogGrants = fault.New(fault.NotImplemented, "Log objects have no access control lists: grant keys permissions on the target bucket.")

// CheckGrantees returns ErrLogGrants if Grants names a user other than the owner.
func (l *Logging) CheckGrantees(owner string) error {
	for _, g := range l.grants() {
		if g.Grantee.URI == "" && g.Grantee.ID != owner {
			return ErrLogGrants
		}
	}
	return nil
}

func (l *Logging) grants() (all []logGrant) {
	for text := range strings.FieldsSeq(l.Grants) {
		grantee, permission, _ := strings.Cut(text, "=")
		g := logGrant{Grantee: logGrantee{Schema: xsiNamespace, Type: "CanonicalUser", ID: grantee}, Permission: Permission(permission)}
		if grantee == string(LogDelivery) {
			g.Grantee = logGrantee{Schema: xsiNamespace, Type: "Group", URI: LogDelivery.URI()}
		}
		all = append(all, g)
	}
	return all
}

// The values of Logging.Partitioned.
const (
	EventTime    = "EventTime"
	DeliveryTime = "DeliveryTime"
)

// LoggingName is the name of the access logging setting. S3's logging document contains neither
// Logging.Key nor Logging.BucketID, so the caller of Kind.Read must add both.
const LoggingName = "logging"

var logging = &definition[*Logging, loggingDocument]{
	about: About{Name: LoggingName, S3: S3{
		Query: "logging", Root: "BucketLoggingStatus", Get: "GetBucketLogging", Put: "PutBucketLogging", Status: 200,
	}},
	field: func(s *Settings) **Logging { return &s.Logging },
	valid: (*Logging).validate,
	read:  (*loggingDocument).read,
	write: writeLogging,
}

func (l *Logging) validate() error {
	switch {
	case l.Bucket == "" || l.Key == "":
		return invalidRule("Logging needs a target bucket, and an access key that may write there.")
	case len(l.Prefix) > maxLogPrefix || !utf8.ValidString(l.Prefix) || len(l.Bucket)+len(l.BucketID)+len(l.Key) > maxLogPrefix:
		return invalidRule("The prefix of log objects has at most %d bytes of UTF-8.", maxLogPrefix)
	case l.Partitioned != "" && l.Partitioned != EventTime && l.Partitioned != DeliveryTime:
		return malformed("PartitionDateSource must be %s or %s", EventTime, DeliveryTime)
	case l.Simple && l.Partitioned != "":
		return malformed("TargetObjectKeyFormat must be SimplePrefix or PartitionedPrefix")
	case len(l.Grants) > maxLogGrants:
		return invalidRule("TargetGrants take at most %d bytes.", maxLogGrants)
	}

	for _, g := range l.grants() {
		if !g.Permission.Valid() {
			return malformed("a Grant requires a Permission")
		}
	}
	return nil
}

type loggingDocument struct {
	Enabled *loggingEnabled `xml:"LoggingEnabled"`
}

type loggingEnabled struct {
	Bucket string        `xml:"TargetBucket"`
	Prefix string        `xml:"TargetPrefix"`
	Grants *logGrants    `xml:"TargetGrants"`
	Format *logKeyFormat `xml:"TargetObjectKeyFormat"`
}

type logGrants struct {
	All []logGrant `xml:"Grant"`
}

type logGrant struct {
	Grantee    logGrantee `xml:"Grantee"`
	Permission Permission `xml:"Permission"`
}

const xsiNamespace = "http://www.w3.org/2001/XMLSchema-instance"

type logGrantee struct {
	// Schema and Type are used only in responses.
	Schema string `xml:"xmlns:xsi,attr"`
	Type   string `xml:"xsi:type,attr"`
	ID     string `xml:"ID,omitempty"`
	Name   string `xml:"DisplayName,omitempty"`
	Email  string `xml:"EmailAddress,omitempty"`
	URI    string `xml:"URI,omitempty"`
}

// read returns the value for Logging.Grants.
func (d *logGrants) read() (string, error) {
	var all []string
	for _, g := range d.All {
		grantee := g.Grantee.ID
		if g.Grantee.URI == LogDelivery.URI() {
			grantee = string(LogDelivery)
		}
		switch {
		case grantee == "" || g.Grantee.Email != "" || strings.ContainsFunc(grantee, notInHeaderName):
			return "", ErrLogGrants
		case !g.Permission.Valid():
			return "", malformed("a Grant requires a Permission")
		}
		all = append(all, grantee+"="+string(g.Permission))
	}
	return strings.Join(all, " "), nil
}

type logKeyFormat struct {
	Simple      *struct{}          `xml:"SimplePrefix"`
	Partitioned *partitionedPrefix `xml:"PartitionedPrefix"`
}

type partitionedPrefix struct {
	Source string `xml:"PartitionDateSource"`
}

func (d *loggingDocument) read() (l *Logging, err error) {
	e := d.Enabled
	switch {
	case e == nil:
		return nil, nil
	case e.Bucket == "":
		return nil, malformed("LoggingEnabled requires a TargetBucket")
	}

	l = &Logging{Bucket: e.Bucket, Prefix: e.Prefix}
	if f := e.Format; f != nil {
		l.Simple = f.Simple != nil
		if f.Partitioned != nil {
			l.Partitioned = cmp.Or(f.Partitioned.Source, DeliveryTime)
		}
	}

	if e.Grants != nil {
		l.Grants, err = e.Grants.read()
	}
	return l, err
}

func writeLogging(l *Logging) *loggingDocument {
	e := &loggingEnabled{Bucket: l.Bucket, Prefix: l.Prefix}
	switch {
	case l.Simple:
		e.Format = &logKeyFormat{Simple: &struct{}{}}
	case l.Partitioned != "":
		e.Format = &logKeyFormat{Partitioned: &partitionedPrefix{l.Partitioned}}
	}
	if l.Grants != "" {
		e.Grants = &logGrants{l.grants()}
	}
	return &loggingDocument{e}
}
