package policy

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// elements lists the members of a document (""), and of those of its members that have a fixed set.
var elements = map[string][]string{
	"":          {"Version", "Id", "Statement"},
	"Statement": {"Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource", "NotResource", "Condition"},
	"Principal": {"AWS"},
}

// Respell corrects the case of a policy's element names, which MinIO ignores, and removes optional
// elements that are null. It leaves all other mistakes for the parser to report, including an
// element that is present in two spellings.
func Respell(text []byte) []byte {
	if len(text) > MaxBytes || rejectDuplicateKeys(json.NewDecoder(bytes.NewReader(text))) != nil || !json.Valid(text) {
		return text
	}
	var doc any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if d.Decode(&doc) != nil || !respell(doc, elements[""]) {
		return text
	}
	if corrected, err := json.Marshal(doc); err == nil {
		return corrected
	}
	return text
}

func respell(v any, names []string) (changed bool) {
	list, _ := v.([]any)
	for _, one := range list {
		changed = respell(one, names) || changed
	}

	members, _ := v.(map[string]any)
	for _, name := range names {
		for written, value := range members {
			if _, taken := members[name]; !taken && strings.EqualFold(written, name) {
				delete(members, written)
				members[name], changed = value, true
			}
		}
		if value, present := members[name]; present && value == nil && slices.Contains([]string{"Id", "Sid", "NotAction", "NotResource"}, name) {
			delete(members, name)
			changed = true
		}
		changed = respell(members[name], elements[name]) || changed
	}
	return changed
}
