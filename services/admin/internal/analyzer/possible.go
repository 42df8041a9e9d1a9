package analyzer

import (
	"slices"
	"strings"

	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
)

// PrefixActions are the actions that may succeed below a prefix, except below a longer prefix of the
// same list.
type PrefixActions struct {
	Prefix  string   `json:"prefix"`
	Actions []string `json:"actions"`
}

// PossibleActions returns an upper bound of the caller's access to b: conditions count as met. The
// result is sorted by prefix, and omits the prefixes at which nothing changes.
func PossibleActions(s access.Simulation, b *catalog.Bucket) []PrefixActions {
	all := []PrefixActions{}
	prefixes := s.Prefixes(b, unknownFacts(s, ""))
	for i, prefix := range prefixes {
		actions := []string{}
		for _, a := range access.Actions {
			at := 0
			if a.OnObject {
				at = i
			}
			if a.Class != "" && len(s.Rules(b, a, prefixes, at, unknownFacts(s, ""), policy.Possibly)) > 0 {
				actions = append(actions, a.Name)
			}
		}

		if !slices.Equal(actions, actionsAt(all, prefix)) {
			all = append(all, PrefixActions{prefix, actions})
		}
	}
	return all
}

// MayWrite reports whether the caller may possibly upload anywhere in b.
func MayWrite(s access.Simulation, b *catalog.Bucket) bool {
	put := access.Action{Name: "s3:PutObject", Need: access.Write, OnObject: true}
	return len(s.Rules(b, put, []string{""}, 0, unknownFacts(s, ""), policy.Possibly)) > 0
}

func actionsAt(all []PrefixActions, key string) []string {
	for _, p := range slices.Backward(all) {
		if strings.HasPrefix(key, p.Prefix) {
			return p.Actions
		}
	}
	return nil
}

// ObjectAccess is an upper bound of the access to one object key.
type ObjectAccess struct {
	Read   bool `json:"read"`
	Write  bool `json:"write"`
	Delete bool `json:"delete"`
	// ReadLock is set if HeadObject shows the object's retention and legal hold to the caller.
	ReadLock bool `json:"readLock"`
	// Public is set if the bucket's settings let anonymous clients read the object.
	Public bool `json:"public"`
}

// PossibleAccess is like PossibleActions for a single object key, and so also follows patterns such
// as *.jpg.
func PossibleAccess(s access.Simulation, b *catalog.Bucket, key string) ObjectAccess {
	possible := func(s access.Simulation, name string, need access.Need) bool {
		return s.Possible(b, access.Action{Name: name, Need: need}, key, unknownFacts(s, name))
	}
	return ObjectAccess{
		Read:     possible(s, "s3:GetObject", access.Read),
		Write:    possible(s, "s3:PutObject", access.Write),
		Delete:   possible(s, "s3:DeleteObject", access.Write),
		ReadLock: possible(s, "s3:GetObjectRetention", access.Read) && possible(s, "s3:GetObjectLegalHold", access.Read),
		Public:   possible(access.Simulation{View: s.View}, "s3:GetObject", access.Read),
	}
}
