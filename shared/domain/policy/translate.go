package policy

import (
	"encoding/json"
	"strings"
)

// versionedActions maps each action that in MinIO also covers object versions to AWS's separate
// action for versions.
var versionedActions = map[string]string{
	"s3:getobject":           "s3:GetObjectVersion",
	"s3:deleteobject":        "s3:DeleteObjectVersion",
	"s3:listbucket":          "s3:ListBucketVersions",
	"s3:getobjecttagging":    "s3:GetObjectVersionTagging",
	"s3:putobjecttagging":    "s3:PutObjectVersionTagging",
	"s3:deleteobjecttagging": "s3:DeleteObjectVersionTagging",
	"s3:getobjectattributes": "s3:GetObjectVersionAttributes",
}

// translateStatement rewrites a statement's actions. It returns false if the statement has only
// actions that are specific to MinIO.
func translateStatement(s map[string]json.RawMessage) (keep bool, err error) {
	for _, element := range []string{"Action", "NotAction"} {
		if s[element] == nil {
			continue
		}

		names, err := parseStrings(s[element], false)
		if err != nil {
			return false, withReason("Policy has invalid action", err)
		}

		var here []string
		for _, name := range names {
			lower := strings.ToLower(name)
			if at, known := actionIndex[lower]; outsideS3(lower) || known && at >= firstOfMinIO {
				continue
			}
			here = append(here, name)
			if versionedActions[lower] != "" {
				here = append(here, versionedActions[lower])
			}
		}

		if len(here) == 0 && element == "Action" {
			return false, nil
		}
		if len(here) == 0 { // NotAction excludes only MinIO's own actions, so the statement covers all of Hangar's
			delete(s, element)
			element, here = "Action", []string{"s3:*"}
		}
		if s[element], err = json.Marshal(here); err != nil {
			return false, &Error{Detail: err.Error()}
		}
	}
	return true, nil
}
