package adminv2

import "encoding/json"

// NamedPolicy is a policy that users get by name, as in MinIO.
type NamedPolicy struct {
	Name     string          `json:"name"`
	Document json.RawMessage `json:"document" jsonschema:"an IAM policy with MinIO's semantics"`
	Builtin  bool            `json:"builtin,omitempty" jsonschema:"in responses: the policy is predefined"`
}

// SavedPolicy is the answer of SetPolicy.
type SavedPolicy struct {
	Dropped []string `json:"dropped,omitempty" jsonschema:"the actions and resources that only AWS has, which were removed from Allow statements"`
}
