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

const (
	// grantsNothing replaces a statement that concerns only other services, so that the remaining
	// statements keep their numbers. A Deny cannot grant anything, and no bucket has this name.
	grantsNothing = `{"Sid":"OtherService","Effect":"Deny","Action":"s3:GetObject","Resource":` + noResource + `}`
	noResource    = `"arn:aws:s3:::-/-"`
)

// SessionOfMinIO is like OfMinIO for the policy of temporary credentials, and also accepts an Allow
// for another service, which grants nothing.
func SessionOfMinIO(text []byte) (*Document, error) { return OfMinIO(withoutOtherServices(text)) }

// withoutOtherServices removes the actions and resources of services such as kms: from the Allow
// statements of a policy. They are removed instead of ignored, so that earlier releases can read the
// stored result.
func withoutOtherServices(text []byte) []byte {
	reduced, _ := reduceAllows(text, isOtherServiceAction)
	return reduced
}

// reduceAllows removes the foreign actions from the Allow statements of a policy, together with the
// resources of other services in those statements, and returns the removed names. A Deny stays as it
// is, because a misspelled Deny must be refused. All other mistakes are left for the parser to report.
func reduceAllows(text []byte, isForeign func(action string) bool) (reduced []byte, dropped []string) {
	if len(text) > MaxBytes {
		return text, nil
	}
	_, top, err := parseTopLevel(text, "Version", "Id", "Statement")
	if err != nil {
		return text, nil
	}

	statements := asList(top["Statement"])
	for i, s := range statements {
		var names []string
		statements[i], names = reduceStatement(s, isForeign)
		dropped = append(dropped, names...)
	}
	if len(dropped) == 0 {
		return text, nil
	}

	top["Statement"] = marshalParsed(statements)
	slices.Sort(dropped)
	return marshalParsed(top), slices.Compact(dropped)
}

// reduceStatement changes a statement only if it allows a foreign action.
func reduceStatement(text json.RawMessage, isForeign func(action string) bool) (reduced json.RawMessage, dropped []string) {
	var s map[string]json.RawMessage
	if json.Unmarshal(text, &s) != nil || string(s["Effect"]) != `"Allow"` {
		return text, nil
	}
	actions, foreignActions := splitNames(s["Action"], isForeign)
	if len(foreignActions) == 0 {
		return text, nil
	}

	resources, foreignResources := splitNames(s["Resource"], isOtherServiceResource)
	dropped = slices.Concat(foreignActions, foreignResources)
	if len(actions) == 0 || len(foreignResources) > 0 && len(resources) == 0 {
		return json.RawMessage(grantsNothing), dropped
	}
	s["Action"] = marshalParsed(actions)
	if len(foreignResources) > 0 {
		s["Resource"] = marshalParsed(resources)
	}
	return marshalParsed(s), dropped
}

// splitNames divides the names in an element. A malformed element has none.
func splitNames(element json.RawMessage, isForeign func(string) bool) (own, foreign []string) {
	names, err := parseStrings(element, false)
	if err != nil {
		return nil, nil
	}
	for _, name := range names {
		if isForeign(name) {
			foreign = append(foreign, name)
		} else {
			own = append(own, name)
		}
	}
	return own, foreign
}

func isOtherServiceAction(name string) bool   { return namesOtherService(serviceOfAction, name) }
func isOtherServiceResource(name string) bool { return namesOtherService(serviceOfResource, name) }

func namesOtherService(service *regexp.Regexp, name string) bool {
	match := service.FindStringSubmatch(strings.ToLower(name))
	return match != nil && match[1] != "k2v" && match[1] != "admin" // "s3" is too short to match
}

func marshalParsed(v any) json.RawMessage {
	text, _ := json.Marshal(v) // cannot fail for parts of a parsed document
	return text
}
