package answers

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"time"
)

// form converts a request body with one field per line into a POST upload:
//
//	key=notes/${filename}
//	condition=["content-length-range", 1, 10]
//	file a.txt=hello
//
// It adds a signed policy that allows exactly these fields. An explicit condition replaces the
// generated conditions for the fields that it names. A field with the prefix "+" is left out of the
// policy, and "-name" removes a field after signing. The file name is optional.
func (s *Service) form(req *http.Request, lines []byte, w way, v *Values) ([]byte, error) {
	f, err := readForm(string(lines))
	if err != nil {
		return nil, err
	}

	f.fields = append(f.fields, s.signatureFields(w)...)
	f.conditions = append(f.conditions, map[string]string{"bucket": v.names["bucket"]})
	for i, field := range f.fields {
		if name, extra := strings.CutPrefix(field.Name, "+"); extra {
			f.fields[i].Name = name
		} else if field.Name != "AWSAccessKeyId" && !strings.Contains(f.given, `"$`+field.Name+`"`) {
			f.conditions = append(f.conditions, condition(field))
		}
	}

	if !w.unsigned {
		signed, err := s.policy(f.conditions, w)
		if err != nil {
			return nil, err
		}
		f.fields = append(f.fields, signed...)
	}

	f.fields = slices.DeleteFunc(f.fields, func(field Field) bool { return slices.Contains(f.gone, field.Name) })
	for _, file := range f.files {
		v.content = []byte(file.Value)
	}

	body, kind, err := f.encode()
	req.Header.Set("Content-Type", kind)
	return body, err
}

// condition returns the policy condition for a field: an exact match, or starts-with if the value
// ends in ${filename}.
func condition(f Field) any {
	if begin, ok := strings.CutSuffix(f.Value, "${filename}"); ok {
		return []string{"starts-with", "$" + f.Name, begin}
	}
	return map[string]string{f.Name: f.Value}
}

// The type `filled` is a parsed POST form.
type filled struct {
	fields, files []Field
	conditions    []any
	given         string // the transcript's explicit conditions, concatenated
	gone          []string
}

func readForm(lines string) (f filled, err error) {
	for line := range strings.Lines(lines) {
		line = strings.TrimSuffix(line, "\n")
		name, value, ok := strings.Cut(line, "=")
		switch {
		case strings.HasPrefix(line, "-"):
			f.gone = append(f.gone, line[1:])
		case !ok:
			return f, fmt.Errorf("%q is no field of a form", line)
		case name == "condition":
			f.given += value
			f.conditions = append(f.conditions, json.RawMessage(value))
		case name == "file" || strings.HasPrefix(name, "file "):
			f.files = append(f.files, Field{strings.TrimPrefix(name[len("file"):], " "), value})
		default:
			f.fields = append(f.fields, Field{name, value})
		}
	}
	return f, nil
}

// encode returns the form as multipart/form-data, and its Content-Type.
func (f *filled) encode() (body []byte, kind string, err error) {
	var b bytes.Buffer
	m := multipart.NewWriter(&b)
	for _, field := range f.fields {
		if err := m.WriteField(field.Name, field.Value); err != nil {
			return nil, "", err
		}
	}

	for _, file := range f.files {
		about := `form-data; name="file"`
		if file.Name != "" {
			about += fmt.Sprintf("; filename=%q", file.Name)
		}
		part, err := m.CreatePart(map[string][]string{"Content-Disposition": {about}})
		if err != nil {
			return nil, "", err
		}
		if _, err := part.Write([]byte(file.Value)); err != nil {
			return nil, "", err
		}
	}
	err = m.Close()
	return b.Bytes(), m.FormDataContentType(), err
}

// signatureFields returns the form fields that identify the signer.
func (s *Service) signatureFields(w way) []Field {
	key := s.Keys[w.as]
	switch {
	case w.unsigned:
		return nil
	case w.v2:
		return []Field{{"AWSAccessKeyId", key.AccessKeyID}}
	}
	stamp := w.at.UTC().Format("20060102T150405Z")
	return []Field{
		{"x-amz-algorithm", "AWS4-HMAC-SHA256"},
		{"x-amz-credential", key.AccessKeyID + "/" + stamp[:8] + "/" + w.region + "/s3/aws4_request"},
		{"x-amz-date", stamp},
	}
}

// policy returns the form fields with the policy document and its signature.
func (s *Service) policy(conditions []any, w way) ([]Field, error) {
	raw, err := json.Marshal(map[string]any{
		"expiration": w.at.Add(time.Hour).UTC().Format("2006-01-02T15:04:05Z"), "conditions": conditions,
	})
	if err != nil {
		return nil, err
	}

	document := base64.StdEncoding.EncodeToString(raw)
	secret := s.Keys[w.as].SecretAccessKey
	if w.v2 {
		return []Field{{"policy", document}, {"signature", hmacSHA1(secret, document)}}, nil
	}

	sum := []byte("AWS4" + secret)
	for _, text := range []string{w.at.UTC().Format("20060102"), w.region, "s3", "aws4_request", document} {
		h := hmac.New(sha256.New, sum)
		h.Write([]byte(text))
		sum = h.Sum(nil)
	}
	return []Field{{"policy", document}, {"x-amz-signature", hex.EncodeToString(sum)}}, nil
}
