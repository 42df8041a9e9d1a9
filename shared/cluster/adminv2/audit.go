package adminv2

import (
	"time"

	"hangar.example/hangar.git/shared/rows/audit"
)

// AuditEntries is the answer of ListAuditEntries.
type AuditEntries struct {
	Entries []audit.Entry `json:"entries"`
	Next    string        `json:"next,omitempty" jsonschema:"pagination cursor; absent after the last page. A page may be empty although others follow"`
}

// Usage is the answer of GetUsage.
type Usage struct {
	// From and Until are the beginning of the first period and the end of the last.
	From  time.Time  `json:"from"`
	Until time.Time  `json:"until"`
	Rows  []UsageRow `json:"rows"`
}

// UsageRow is the usage of an access key, a bucket or a period, or of a combination of them.
type UsageRow struct {
	Start    time.Time `json:"start,omitzero" jsonschema:"the beginning of the hour or the day"`
	KeyID    string    `json:"accessKeyId,omitempty" jsonschema:"absent for requests without a signature; * for keys that gateways could not tell apart"`
	KeyName  string    `json:"keyName,omitempty"`
	BucketID BucketID  `json:"bucketId,omitempty" jsonschema:"absent for requests without a bucket"`
	Bucket   string    `json:"bucket,omitempty" jsonschema:"a name that the bucket has or had"`

	Requests int64 `json:"requests"`
	Writes   int64 `json:"writes" jsonschema:"requests that have changed something"`
	Failed   int64 `json:"failed" jsonschema:"requests that were answered with a status of 400 or more"`
	BytesIn  int64 `json:"bytesIn"`
	BytesOut int64 `json:"bytesOut"`
	// StoredBytes and Objects are absent in reports that are grouped by access key.
	StoredBytes *int64 `json:"storedBytes,omitempty" jsonschema:"at the end of the period: objects, old versions, upload parts and K2V items, before replication"`
	Objects     *int64 `json:"objects,omitempty"`
}
