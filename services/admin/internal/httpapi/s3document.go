package httpapi

import (
	"encoding/json"
	"reflect"
	"slices"
	"time"

	"hangar.example/hangar.git/services/admin/internal/wire"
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

// lifecycleFrom converts the lifecycle rules of a request to a change of the bucket setting. The
// second argument holds the bucket's current rules.
func lifecycleFrom(sent []any, there setting.Lifecycle) (c setting.Change, err error) {
	copies := make([]map[string]any, len(sent))
	for i := range sent {
		if rule, ok := sent[i].(map[string]any); ok {
			copies[i] = takeLegacyCopies(rule)
			completeRule(rule)
		}
	}

	if c, err = fromS3("lifecycle", map[string]any{"Rule": sent}); err != nil {
		return c, err
	}
	var rules setting.Lifecycle
	if err := json.Unmarshal(c.Value, &rules); err != nil {
		return c, err
	}

	for i := range rules {
		if name := contradiction(copies[i], append(slices.Clone(there), rules[i])); name != "" {
			return c, invalid("rule " + rules[i].ID + " has " + name + " twice with different values: remove the one that begins with a lower-case letter")
		}
	}
	return c, nil
}

// legacyNames maps the first release's field names of a lifecycle rule to the current names.
// Responses contain both the legacy and the current names: see adminv2.FirstNames.
var legacyNames = map[string]string{"id": "ID", "status": "Status", "filter": "Filter", "abortIncompleteMultipartUpload": "AbortIncompleteMultipartUpload"}

// takeLegacyCopies removes and returns the legacy fields of a rule that duplicate a current field.
// A field that has only its legacy name stays in the rule.
func takeLegacyCopies(rule map[string]any) map[string]any {
	copies := map[string]any{}
	for first, name := range legacyNames {
		value, given := rule[first]
		if !given {
			continue
		}
		if _, both := rule[name]; both {
			copies[first] = value
			delete(rule, first)
		} else if reflect.DeepEqual(value, map[string]any{"daysAfterInitiation": 0.0}) {
			delete(rule, first) // responses use this value for a rule that aborts no uploads
		}
	}
	return copies
}

// contradiction returns the name of a lifecycle rule field whose value under the legacy name
// matches none of the given rules. A mismatch means that the client edited the legacy field, which
// is ignored, instead of the current field.
func contradiction(copies map[string]any, rules setting.Lifecycle) string {
	for first, value := range copies {
		if !slices.ContainsFunc(rules, func(r setting.LifecycleRule) bool {
			b, err := json.Marshal(wire.FirstNamesOf(&r))
			var names map[string]any
			return err == nil && json.Unmarshal(b, &names) == nil && reflect.DeepEqual(names[first], value)
		}) {
			return legacyNames[first]
		}
	}
	return ""
}

// completeRule adds the parts of a lifecycle rule that S3 requires and Garage does not: a filter,
// and the time of day in a date.
func completeRule(rule map[string]any) {
	_, old := rule["Prefix"]
	if _, first := rule["filter"]; !old && !first && rule["Filter"] == nil {
		rule["Filter"] = map[string]any{}
	}
	if e, ok := rule["Expiration"].(map[string]any); ok {
		if day, ok := e["Date"].(string); ok && len(day) == len(time.DateOnly) {
			e["Date"] = day + "T00:00:00Z"
		}
	}
}
