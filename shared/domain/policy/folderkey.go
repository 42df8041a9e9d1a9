package policy

import (
	"encoding/json"
	"fmt"
	"unicode"
	"unicode/utf8"
)

// Folder is a bucket prefix to which an access key is restricted, and the key's permissions there.
type Folder struct {
	Part
	Read  bool `json:"read,omitempty"`
	Write bool `json:"write,omitempty"`
}

// CheckFolderPrefix refuses the prefix of a new folder if it also matches the names of other folders.
// Earlier releases have stored such prefixes, which stay valid.
func CheckFolderPrefix(prefix string) error {
	last, _ := utf8.DecodeLastRuneInString(prefix)
	if unicode.In(last, unicode.Letter, unicode.Mark, unicode.Number) {
		return fmt.Errorf("the prefix %s would also open %[1]s-secret/. Use %[1]s/ for the folder, or give the key a policy", prefix)
	}
	return nil
}

// writeActions grant write access to a folder. Legal holds have a separate statement.
var writeActions = []string{"s3:PutObject", "s3:PutObjectAcl", "s3:PutObjectVersionAcl", "s3:PutObjectTagging", "s3:PutObjectVersionTagging",
	"s3:PutObjectRetention", "s3:DeleteObject*"}

// Document returns the key policy for the folder. The policy records the folder that it stands for.
// All errors are of type *Error.
func (f Folder) Document() (*Document, error) {
	d, err := parse(f.Policy(), nil, false)
	if err != nil {
		return nil, err
	}
	d.folder = &f
	return d, nil
}

// Folder returns the folder that d stands for. ok is false unless d comes from Folder.Document. d may
// be nil.
func (d *Document) Folder() (f Folder, ok bool) {
	if d == nil || d.folder == nil {
		return f, false
	}
	return *d.folder, true
}

// Policy returns the text of the policy that lets a key list the folder and access its objects.
func (f Folder) Policy() json.RawMessage {
	if !f.Write {
		return document(f.statements([]string{"s3:ListMultipartUploadParts"}, nil))
	}

	hold := map[string]any{"Effect": "Allow", "Action": "s3:PutObjectLegalHold", "Resource": f.content(),
		"Condition": map[string]any{"StringEquals": map[string]any{"s3:object-lock-legal-hold": "ON"}}}
	return document(append(f.statements(uploadActions(), writeActions), hold))
}

func uploadActions() []string {
	return []string{"s3:AbortMultipartUpload", "s3:ListMultipartUploadParts"}
}

func (f Folder) content() string { return resourcePrefix + f.Bucket + "/" + f.Prefix + "*" }

// statements allows listing, the given actions, and what f.Read and f.Write add to them. The order of
// the actions is part of the stored format.
func (f Folder) statements(actions, writes []string) []any {
	if f.Read {
		actions = append(actions, "s3:GetObject*")
	}
	if f.Write {
		actions = append(actions, writes...)
	}

	bucket := resourcePrefix + f.Bucket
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
