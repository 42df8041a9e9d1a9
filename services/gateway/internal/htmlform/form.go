// Package htmlform reads a multipart/form-data upload. The fields before the file are loaded into
// memory, and the file is streamed. Fields after the file are ignored.
package htmlform

import (
	"cmp"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"strings"
)

// MaxFieldBytes is the maximum size of the form before its file, including boundaries.
const MaxFieldBytes = 20 << 10

// readAhead is the number of bytes that package multipart may buffer beyond the data it returns.
const readAhead = 4 << 10

// Errors that Read returns. Errors from reading the request body are returned unchanged.
var (
	// ErrNoForm means that the content type of the body is not multipart/form-data.
	ErrNoForm = errors.New("not multipart/form-data")
	// ErrMalformed means that the body is not valid multipart/form-data.
	ErrMalformed = errors.New("malformed multipart/form-data")
	// ErrFieldsTooLarge means that the fields before the file exceed MaxFieldBytes.
	ErrFieldsTooLarge = errors.New("fields before the file too large")
	// ErrNoFile means that the form has no file field.
	ErrNoFile = errors.New("no file")
)

// Form is a form that has been read up to the start of its file.
type Form struct {
	// Fields maps lower-case names to values. Repeated fields are joined with commas, and ${filename}
	// is replaced by the name of the file.
	Fields map[string]string
	// File is the content of the field named "file". Reading File returns io.EOF only after the
	// closing boundary, so a truncated file is an error.
	File io.Reader
	// FileType is the Content-Type of that field, and may be empty.
	FileType string
}

// Read parses the form in a request body up to the start of the uploaded file.
func Read(contentType string, body io.Reader) (*Form, error) {
	boundary, err := boundary(contentType)
	if err != nil {
		return nil, err
	}

	head := &fieldReader{src: body, left: MaxFieldBytes + readAhead}
	parts := multipart.NewReader(head, boundary)
	form := &Form{Fields: map[string]string{}}
	for {
		part, err := parts.NextRawPart()
		if err == io.EOF { //nolint:errorlint // wrapped, it is an end too early
			return nil, ErrNoFile
		}
		if err != nil {
			return nil, cmp.Or(head.err, ErrMalformed)
		}

		kind, about, err := mime.ParseMediaType(part.Header.Get("Content-Disposition"))
		if err != nil || kind != "form-data" {
			return nil, ErrMalformed
		}

		name := strings.ToLower(about["name"])
		if name == "file" {
			head.inFile = true
			form.File = part
			form.FileType = part.Header.Get("Content-Type")
			if file, ok := about["filename"]; ok {
				err = form.expandFilename(file[strings.LastIndexAny(file, `/\`)+1:])
			}
			return form, err
		}

		value, err := io.ReadAll(part)
		if err != nil {
			return nil, cmp.Or(head.err, ErrMalformed)
		}
		if before, ok := form.Fields[name]; ok {
			value = append([]byte(before+","), value...)
		}
		if name != "" {
			form.Fields[name] = string(value)
		}
	}
}

// boundary extracts the multipart boundary from a Content-Type.
func boundary(contentType string) (string, error) {
	kind, params, err := mime.ParseMediaType(contentType)
	if kind != "multipart/form-data" {
		return "", ErrNoForm
	}
	b := params["boundary"]
	if err != nil { // some clients omit the quotes around a boundary that needs them
		_, b, _ = strings.Cut(contentType, "boundary=")
		b, _, _ = strings.Cut(b, ";")
	}
	if b == "" {
		return "", ErrMalformed
	}
	return b, nil
}

// expandFilename replaces ${filename} in all fields.
func (f *Form) expandFilename(filename string) error {
	const variable = "${filename}"
	room := MaxFieldBytes
	for name, value := range f.Fields {
		if n := strings.Count(value, variable); n > 0 {
			room -= n * len(filename)
			if room < 0 {
				return ErrFieldsTooLarge
			}
			f.Fields[name] = strings.ReplaceAll(value, variable, filename)
		}
	}
	return nil
}

// fieldReader limits how much of a body is read before its file begins.
type fieldReader struct {
	src    io.Reader
	left   int
	inFile bool // the file has begun
	err    error
}

func (h *fieldReader) Read(p []byte) (n int, err error) {
	switch {
	case h.inFile:
		return h.src.Read(p)
	case h.left == 0:
		h.err = ErrFieldsTooLarge
		return 0, h.err
	}
	n, err = h.src.Read(p[:min(len(p), h.left)])
	h.left -= n
	if err != io.EOF { //nolint:errorlint // an end that comes too early is a matter of form
		h.err = err
	}
	return n, err
}
