package policy

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

var (
	serviceOfAction   = regexp.MustCompile(`^([a-z][a-z0-9-]{2,}):[a-z0-9*?]+$`)
	serviceOfResource = regexp.MustCompile(`^arn:[a-z-]+:([a-z][a-z0-9-]{2,}):`)
)

// grantsNothing replaces a statement that concerns only other services, so that the remaining
// statements keep their numbers. A Deny cannot grant anything, and no bucket has this name.
const grantsNothing = `{"Sid":"OtherService","Effect":"Deny","Action":"s3:GetObject","Resource":"arn:aws:s3:::-/-"}`

// SessionOfMinIO is like OfMinIO for the policy of temporary credentials, and also accepts an Allow
// for another service, which grants nothing.
func SessionOfMinIO(text []byte) (*Document, error) { return OfMinIO(withoutOtherServices(text)) }

// withoutOtherServices removes the actions and resources of services such as kms: from the Allow
// statements of a policy. They are removed instead of ignored, so that earlier releases can read the
// stored result. A Deny stays as it is, because a misspelled Deny must be refused. All other mistakes
// are left for the parser to report.
func withoutOtherServices(text []byte) []byte {
	if len(text) > MaxBytes {
		return text
	}
	_, top, err := parseTopLevel(text, "Version", "Id", "Statement")
	if err != nil {
		return text
	}

	changed := false
	statements := asList(top["Statement"])
	for i, s := range statements {
		if reduced := reduceStatement(s); reduced != nil {
			statements[i] = reduced
			changed = true
		}
	}
	if !changed {
		return text
	}
	top["Statement"] = marshalParsed(statements)
	return marshalParsed(top)
}

// reduceStatement returns nil unless the statement allows an action of another service.
func reduceStatement(text json.RawMessage) json.RawMessage {
	var s map[string]json.RawMessage
	if json.Unmarshal(text, &s) != nil || string(s["Effect"]) != `"Allow"` {
		return nil
	}
	actions, removed := ownNames(s["Action"], serviceOfAction)
	if !removed {
		return nil
	}

	resources, removed := ownNames(s["Resource"], serviceOfResource)
	if len(actions) == 0 || removed && len(resources) == 0 {
		return json.RawMessage(grantsNothing)
	}
	s["Action"] = marshalParsed(actions)
	if removed {
		s["Resource"] = marshalParsed(resources)
	}
	return marshalParsed(s)
}

// ownNames returns the names in an element that belong to no other service, and whether there were
// others.
func ownNames(element json.RawMessage, service *regexp.Regexp) (names []string, removed bool) {
	names, err := parseStrings(element, false)
	if err != nil {
		return nil, false
	}
	before := len(names)
	names = slices.DeleteFunc(names, func(name string) bool {
		match := service.FindStringSubmatch(strings.ToLower(name))
		return match != nil && match[1] != "k2v" && match[1] != "admin" // "s3" is too short to match
	})
	return names, len(names) < before
}

func marshalParsed(v any) json.RawMessage {
	text, _ := json.Marshal(v) // cannot fail for parts of a parsed document
	return text
}
