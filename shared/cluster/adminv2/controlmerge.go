package adminv2

// ControlMergeOrder compares the former copies of the control state with the store.
type ControlMergeOrder struct {
	// Plan is ControlMerge.Plan of a preview, and makes the changes that it has listed. Without it, the
	// result is a preview.
	Plan string `json:"plan,omitempty"`
	// Consent is ControlMerge.Consent of a preview, and also makes its changes that may widen access.
	Consent string `json:"consent,omitempty"`
	// AcceptLoss ends the merge although changes are left.
	AcceptLoss bool `json:"acceptLoss,omitempty"`
}

// ControlMerge lists the changes of keys, buckets and permissions that the store has missed. After a
// merge, it lists the changes that are left.
type ControlMerge struct {
	// Plan is a digest of the copies and all changes. It is empty if there is no copy to merge.
	Plan string `json:"plan,omitempty"`
	// Consent is a digest of the copies and the changes that need consent, and empty without such changes.
	Consent string          `json:"consent,omitempty"`
	Changes []ControlChange `json:"changes,omitempty"`
}

// The values of ControlChange.Action.
const (
	// ControlRevoke takes access away.
	ControlRevoke = "revoke"
	// ControlRecover brings back something that gives no access, such as a bucket or an encryption key.
	ControlRecover = "recover"
	// ControlGrant may widen access or delete data, and needs consent.
	ControlGrant = "grant"
	// ControlManual is a change that the merge cannot make safely. The text has the reason.
	ControlManual = "manual"
)

// ControlChange is one change in a record of the control state.
type ControlChange struct {
	Action string `json:"action"`
	// Record names the record for people, such as "bucket photos".
	Record string `json:"record"`
	Text   string `json:"text"`
}
