package adminv2

import "time"

// SealStatus is the answer of GetSealStatus.
type SealStatus struct {
	Keyring       bool            `json:"keyring" jsonschema:"whether the cluster has a keyring, so that all new data is encrypted"`
	Obstacle      string          `json:"obstacle,omitempty" jsonschema:"why there is no keyring, or why the admin process cannot open the keyring"`
	Lacking       []string        `json:"lacking" jsonschema:"gateways and admin processes that have no root key of the keyring"`
	SecretsSealed bool            `json:"secretsSealed" jsonschema:"whether all secrets of the control state are encrypted, and its old revisions removed"`
	OldData       OldData         `json:"oldData"`
	Keys          []SealKey       `json:"keys"`
	Authenticated bool            `json:"authenticated" jsonschema:"whether machines with the root key honour only signed keys, tokens and buckets"`
	Refused       []RefusedRecord `json:"refused,omitempty" jsonschema:"records of the control state that this admin process ignores"`
}

// RefusedRecord is a control state record that is ignored because it is outdated or has no valid
// signature.
type RefusedRecord struct {
	Record   string `json:"record" jsonschema:"such as bucket.ID or token.ID"`
	Outdated bool   `json:"outdated" jsonschema:"whether it is older than one that was seen before, as after a restore; otherwise it has no valid signature"`
}

// OldData is the progress of encrypting the objects and K2V items that were stored before the
// keyring existed.
type OldData struct {
	Finished    bool   `json:"finished" jsonschema:"whether the last round left nothing in plaintext"`
	Paused      bool   `json:"paused"`
	Waiting     bool   `json:"waiting" jsonschema:"whether data remains for the next round"`
	Held        string `json:"held,omitempty" jsonschema:"the reason why the work waits by itself, such as a metadata node that is down"`
	Tranquility int    `json:"tranquility" jsonschema:"throttling: sleep time as a multiple of work time"`
	Round       int    `json:"round"`
	Buckets     int    `json:"buckets"`
	BucketsDone int    `json:"bucketsDone"`
	Seen        int64  `json:"seen" jsonschema:"objects and items that the round has checked"`
	Sealed      int64  `json:"sealed" jsonschema:"versions and items that the round has encrypted"`
	Bytes       int64  `json:"bytes"`
	Left        int64  `json:"left" jsonschema:"objects, items and uploads that the round has left in plaintext"`
	Problem     string `json:"problem,omitempty" jsonschema:"the last error that left data in plaintext"`
}

// SealKey is a root key, or the newest version of a named key.
type SealKey struct {
	ID       string    `json:"id"`
	Name     string    `json:"name,omitempty" jsonschema:"absent for a root key"`
	Versions int       `json:"versions"`
	Created  time.Time `json:"created"`
	Retired  bool      `json:"retired" jsonschema:"whether the key no longer encrypts new data"`
	Missing  bool      `json:"missing" jsonschema:"whether the admin process cannot decrypt the key"`
}

// The actions of a SealKeyChange.
const (
	CreateSealKey = "create"
	RotateSealKey = "rotate"
	RetireSealKey = "retire"
	ResetSealKeys = "reset"
	AcceptRecords = "accept"
	RejectRecords = "reject"
)

// SealKeyChange is the body of ChangeSealKey.
type SealKeyChange struct {
	Action string `json:"action" jsonschema:"create, rotate or retire; reset begins a new keyring after all root keys were lost; accept signs refused records, and reject overwrites them with the last valid versions"`
	Key    string `json:"key,omitempty" jsonschema:"the name of a named key, or for retire also the id of a root key; for accept and reject a record or *, and without it all outdated records are accepted, or all records rejected"`
}

// SealingChange is the body of SteerSealing.
type SealingChange struct {
	Paused      bool `json:"paused,omitempty"`
	Tranquility *int `json:"tranquility,omitempty" jsonschema:"from 0 to 99; absent: as before"`
}
