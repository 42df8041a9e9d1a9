package httpapi

import (
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/domain/setting/s3document"
)

// fromS3 converts an S3 configuration document, written as JSON with the XML element names, to a
// change of the named setting.
func fromS3(name string, sent any) (none setting.Change, _ error) {
	kinds := setting.Kinds()
	k := kinds[slices.IndexFunc(kinds, func(k setting.Kind) bool { return k.About().Name == name })]
	into := k.Document()
	if err := s3document.FromJSON(sent, k.About().S3.Root, into); err != nil {
		return none, invalid(err.Error())
	}
	return k.Read(into)
}

// lifecycleFrom converts the lifecycle rules of a request to a change of the bucket setting.
func lifecycleFrom(sent []any) (none setting.Change, _ error) {
	for _, member := range sent {
		rule, ok := member.(map[string]any)
		if !ok {
			continue // fromS3 refuses it
		}
		if err := checkRuleNames(rule); err != nil {
			return none, err
		}
		completeRule(rule)
	}
	return fromS3("lifecycle", map[string]any{"Rule": sent})
}

// checkRuleNames refuses the field names of release 0.1. Responses lack them, so a client that uses
// them would read every rule as empty.
func checkRuleNames(rule map[string]any) error {
	for _, names := range [][2]string{
		{"id", "ID"}, {"status", "Status"}, {"filter", "Filter"}, {"abortIncompleteMultipartUpload", "AbortIncompleteMultipartUpload"},
	} {
		if _, given := rule[names[0]]; given {
			return invalid("a lifecycle rule has no field " + names[0] + ": use only " + names[1])
		}
	}
	return nil
}

// completeRule adds the parts of a lifecycle rule that S3 requires and Garage does not: a filter,
// and the time of day in a date.
func completeRule(rule map[string]any) {
	if _, hasPrefix := rule["Prefix"]; !hasPrefix && rule["Filter"] == nil {
		rule["Filter"] = map[string]any{}
	}
	if e, ok := rule["Expiration"].(map[string]any); ok {
		if day, ok := e["Date"].(string); ok && len(day) == len(time.DateOnly) {
			e["Date"] = day + "T00:00:00Z"
		}
	}
}
