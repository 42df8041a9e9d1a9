package policy

import (
	"encoding/json"
	"reflect"
	"slices"
)

// Folder is a bucket prefix to which an access key is restricted, and the key's permissions there.
type Folder struct {
	Part
	Read, Write bool
}

// The actions that grant write access to a folder. The wildcard in the list of earlier releases
// includes legal holds, which now have a separate statement.
var (
	writeActions = []string{"s3:PutObject", "s3:PutObjectAcl", "s3:PutObjectVersionAcl", "s3:PutObjectTagging", "s3:PutObjectVersionTagging",
		"s3:PutObjectRetention", "s3:DeleteObject*"}
	legacyWriteActions = []string{"s3:PutObject*", "s3:DeleteObject*"}
)

// Policy returns the policy that lets a key list the folder and access its objects.
func (f Folder) Policy() json.RawMessage {
	statements := f.statements(writeActions)
	if f.Write {
		statements = append(statements, map[string]any{"Effect": "Allow", "Action": "s3:PutObjectLegalHold", "Resource": f.content(),
			"Condition": map[string]any{"StringEquals": map[string]any{"s3:object-lock-legal-hold": "ON"}}})
	}
	return document(statements)
}

// legacyPolicy returns the policy that the release at commit 5c23a196 generated for the folder.
func (f Folder) legacyPolicy() json.RawMessage { return document(f.statements(legacyWriteActions)) }

func (f Folder) content() string { return resourcePrefix + f.Bucket + "/" + f.Prefix + "*" }

func (f Folder) statements(changing []string) []any {
	bucket, actions := resourcePrefix+f.Bucket, []string{"s3:AbortMultipartUpload", "s3:ListMultipartUploadParts"}
	if f.Read {
		actions = append(actions, "s3:GetObject*")
	}
	if f.Write {
		actions = append(actions, changing...)
	}
	list := map[string]any{"Effect": "Allow", "Action": "s3:ListBucket*", "Resource": bucket}
	if f.Prefix != "" {
		list["Condition"] = map[string]any{"StringLike": map[string]any{"s3:prefix": f.Prefix + "*"}}
	}
	look := map[string]any{"Effect": "Allow", "Action": []string{"s3:HeadBucket", "s3:GetBucketLocation"}, "Resource": bucket}
	return []any{look, list, map[string]any{"Effect": "Allow", "Action": actions, "Resource": f.content()}}
}

func document(statements []any) json.RawMessage {
	text, err := json.Marshal(map[string]any{"Version": "2012-10-17", "Statement": statements})
	if err != nil {
		panic(err) // cannot fail for strings
	}
	return text
}

// Folder returns the bucket prefix for which the policy d was generated. ok is false unless d is an
// unmodified result of Folder.Policy in this or an earlier release.
func (d *Document) Folder() (f Folder, ok bool) {
	parts := d.Parts()
	if len(parts) != 1 {
		return f, false
	}

	all := []Folder{{parts[0], true, false}, {parts[0], false, true}, {parts[0], true, true}}
	if i := slices.IndexFunc(all, func(f Folder) bool { return d.text == string(f.Policy()) }); i >= 0 { // fast path for the usual case
		return all[i], true
	}

	for _, f := range all {
		if equalJSON(d.text, f.Policy()) || equalJSON(d.text, f.legacyPolicy()) {
			return f, true
		}
	}
	return f, false
}

// equalJSON reports whether two texts encode the same JSON value.
func equalJSON(a string, b json.RawMessage) bool {
	var x, y any
	return json.Unmarshal([]byte(a), &x) == nil && json.Unmarshal(b, &y) == nil && reflect.DeepEqual(x, y)
}

// folderWrites are the actions of the policies that `hangar key create --prefix --write` generated
// in earlier releases. The wildcard s3:PutObject* unintentionally includes s3:PutObjectLegalHold,
// which would let the key remove a legal hold and then delete the version.
var folderWrites = []string{"s3:AbortMultipartUpload", "s3:ListMultipartUploadParts", "s3:PutObject*", "s3:DeleteObject*"}

// isLegacyFolderPolicy reports whether a statement's actions are folderWrites, with or without read
// access.
func isLegacyFolderPolicy(names []string) bool {
	return slices.Equal(folderWrites, slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "s3:GetObject*" }))
}

// splitLegalHold removes s3:PutObjectLegalHold from a statement that an earlier release generated
// for a key restricted to a prefix. The result is a second statement that allows setting legal
// holds, but not removing them.
func (s *statement) splitLegalHold() (*statement, error) {
	hold := *s
	hold.actions, hold.conditions = actionSet{}, nil
	hold.actions.add(actionIndex["s3:putobjectlegalhold"])
	s.actions.remove(actionIndex["s3:putobjectlegalhold"])
	return &hold, hold.parseConditions(map[string]json.RawMessage{
		"Condition": json.RawMessage(`{"StringEquals":{"s3:object-lock-legal-hold":"ON"}}`),
	}, nil, false)
}
