package adminv2

import "encoding/json"

// NamedPolicy is a policy that users get by name, as in MinIO.
type NamedPolicy struct {
	Name     string          `json:"name"`
	Document json.RawMessage `json:"document" jsonschema:"an IAM policy with MinIO's semantics"`
	Builtin  bool            `json:"builtin,omitempty" jsonschema:"in responses: the policy is predefined"`
}
