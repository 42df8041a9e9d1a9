package policy

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// versionsToo are the actions that MinIO asks for versions of objects as well, where others
// ask for one of its own.
var versionsToo = map[string]string{
	"s3:getobject":           "s3:GetObjectVersion",
	"s3:deleteobject":        "s3:DeleteObjectVersion",
	"s3:listbucket":          "s3:ListBucketVersions",
	"s3:getobjecttagging":    "s3:GetObjectVersionTagging",
	"s3:putobjecttagging":    "s3:PutObjectVersionTagging",
	"s3:deleteobjecttagging": "s3:DeleteObjectVersionTagging",
	"s3:getobjectattributes": "s3:GetObjectVersionAttributes",
}

// onlyMinIO are actions of MinIO's own, which nobody can ask for here: who may list a bucket may
// listen to it.
var onlyMinIO = []string{"s3:forcedeletebucket", "s3:listenbucketnotification", "s3:listennotification", "s3:putobjectfanout", "s3:resetbucketreplicationstate"}

// OfMinIO makes one policy of access keys out of policies that were written for MinIO, with
// the meaning that they have there: together they allow what one of them allows and none
// denies. All errors are of type *Error.
func OfMinIO(texts ...[]byte) (*Document, error) {
	joined := struct {
		Version   string
		Statement []json.RawMessage
	}{"2012-10-17", nil}
	for _, text := range texts {
		if !json.Valid(text) || bytes.TrimSpace(text)[0] != '{' {
			return nil, malformed("Policies must be valid JSON and the first byte must be '{'", "")
		}
		if err := noDoubles(json.NewDecoder(bytes.NewReader(text))); err != nil {
			return nil, err
		}
		top, err := elements(text, "Version", "ID", "Id", "Statement")
		if err != nil {
			return nil, err
		}
		if v := top["Version"]; v != nil && string(v) != `""` && string(v) != `"`+joined.Version+`"` {
			return nil, malformed("The policy must contain a valid version string", "%s", v)
		}
		for _, one := range several(top["Statement"]) {
			translated, err := statementOfMinIO(one)
			if err != nil {
				return nil, err
			}
			if translated != nil {
				joined.Statement = append(joined.Statement, translated)
			}
		}
	}
	if len(joined.Statement) == 0 {
		return nil, malformed("", "The policy is about nothing that there is here")
	}
	text, err := json.Marshal(joined)
	if err != nil {
		return nil, &Error{Detail: err.Error()}
	}
	return ForKey(text)
}

// statementOfMinIO returns nil for one that is about actions of MinIO alone.
func statementOfMinIO(text json.RawMessage) (json.RawMessage, error) {
	var s map[string]json.RawMessage
	if err := json.Unmarshal(text, &s); err != nil || s == nil {
		return nil, malformed("Invalid policy syntax.", "%.100s is no object", text)
	}
	delete(s, "Principal") // MinIO passes over it, so people attach what they wrote for a bucket
	for _, element := range []string{"Action", "NotAction"} {
		if s[element] == nil {
			continue
		}
		names, err := words(s[element], false)
		if err != nil {
			return nil, because("Policy has invalid action", err)
		}
		var here []string
		for _, name := range names {
			lower := strings.ToLower(name)
			if slices.Contains(onlyMinIO, lower) {
				continue
			}
			if here = append(here, name); versionsToo[lower] != "" {
				here = append(here, versionsToo[lower])
			}
		}
		if len(here) == 0 && element == "Action" {
			return nil, nil
		}
		if len(here) == 0 { // everything that there is here, which may be denied
			delete(s, element)
			element, here = "Action", []string{"s3:*"}
		}
		if s[element], err = json.Marshal(here); err != nil {
			return nil, &Error{Detail: err.Error()}
		}
	}
	translated, err := json.Marshal(s)
	if err != nil {
		return nil, &Error{Detail: err.Error()}
	}
	return translated, nil
}
