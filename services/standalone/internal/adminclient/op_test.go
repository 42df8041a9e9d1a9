package adminclient

import "testing"

// The operations are package variables, which concurrent callers share.
func TestParametersDoNotChangeTheOriginalOp(t *testing.T) {
	first := GetKeyInfo.With("id", "a")
	second := first.With("id", "b").WithAccess()
	if GetKeyInfo.Query != nil || first.Query.Encode() != "id=a" || second.Query.Encode() != "access=true&id=b" {
		t.Errorf("queries: %v, %v, %v", GetKeyInfo.Query, first.Query, second.Query)
	}
}
