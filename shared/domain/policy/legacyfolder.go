package policy

import (
	"encoding/json"
	"slices"
	"strings"
)

// Until release 1.3, the policy of a folder did not record what it stood for, and allowed aborting
// multipart uploads even without write access. This file serves the migration of such policies.

// RecognizeFolder returns the folder for which any release has generated the text of d. ok is false
// for any other text, including an edited one. Everything but a migration uses Document.Folder.
func (d *Document) RecognizeFolder() (f Folder, ok bool) {
	if d.minio || !strings.Contains(d.text, `"s3:ListBucket*"`) { // spares most policies the comparisons
		return f, false
	}
	parts := d.Parts()
	if len(parts) != 1 {
		return f, false
	}

	for _, f := range []Folder{{parts[0], true, false}, {parts[0], false, true}, {parts[0], true, true}} {
		if equalJSON(d.text, f.Policy()) || equalJSON(d.text, f.legacyPolicy()) {
			return f, true
		}
	}
	return f, false
}

// legacyPolicy returns the policy that the release at commit 5c23a196 generated for the folder. For a
// read-only folder, all releases up to 1.3 generated it.
func (f Folder) legacyPolicy() json.RawMessage {
	return document(f.statements(uploadActions(), []string{"s3:PutObject*", "s3:DeleteObject*"}))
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
