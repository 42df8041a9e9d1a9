package k2v

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/items"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/domain/causal"
)

// The documents of K2V, field for field as its specification has them.

type insertRequest struct {
	Partition *string `json:"pk"`
	Sort      *string `json:"sk"`
	Token     *string `json:"ct"`
	Value     value   `json:"v"`
}

// value is base64, or null for a deletion; given tells that from a missing one.
type value struct {
	causal.Value
	given bool
}

// UnmarshalJSONFrom implements jsonv2.UnmarshalerFrom. The text is not copied.
func (v *value) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	raw, err := d.ReadValue()
	if err != nil {
		return err
	}
	v.Data, err = decodeValue(raw)
	v.Deleted, v.given = v.Data == nil, true
	return err
}

// decodeValue reads a value in base64; that of null is nil.
func decodeValue(raw jsontext.Value) (data []byte, err error) {
	switch raw.Kind() {
	case 'n':
		return nil, nil
	case '"':
	default:
		return nil, fail(invalidRequest, "A value must be base64 or null.")
	}
	text := []byte(raw[1 : len(raw)-1])
	if bytes.IndexByte(text, '\\') >= 0 {
		if text, err = jsontext.AppendUnquote(nil, raw); err != nil {
			return nil, err
		}
		if bytes.ContainsAny(text, "\r\n") { // which the decoder of base64 skips
			return nil, fail(invalidBase64, "")
		}
	}
	if len(text) > base64.StdEncoding.EncodedLen(items.MaxValueBytes) {
		return nil, fail(tooLarge, "A value may have at most %d bytes.", items.MaxValueBytes)
	}
	data = make([]byte, base64.StdEncoding.DecodedLen(len(text)))
	n, err := base64.StdEncoding.Strict().Decode(data, text)
	if err != nil {
		return nil, fail(invalidBase64, "")
	}
	return data[:n], nil
}

type readRequest struct {
	Partition  *string `json:"partitionKey"`
	Prefix     *string `json:"prefix"`
	Start      *string `json:"start"`
	End        *string `json:"end"`
	Limit      *uint64 `json:"limit"`
	Reverse    bool    `json:"reverse"`
	Single     bool    `json:"singleItem"`
	Conflicts  bool    `json:"conflictsOnly"`
	Tombstones bool    `json:"tombstones"`
}

// readEcho repeats a search in its answer.
type readEcho struct {
	Partition  string  `json:"partitionKey"`
	Prefix     *string `json:"prefix"`
	Start      *string `json:"start"`
	End        *string `json:"end"`
	Limit      *uint64 `json:"limit"`
	Reverse    bool    `json:"reverse"`
	Single     bool    `json:"singleItem"`
	Conflicts  bool    `json:"conflictsOnly"`
	Tombstones bool    `json:"tombstones"`
}

// foreign reports whether fields are set that a deletion does not have. Some clients send them
// with their zero values.
func (d *readRequest) foreign() bool {
	return d.Limit != nil || d.Reverse || d.Conflicts || d.Tombstones
}

type deleteResponse struct {
	Partition string  `json:"partitionKey"`
	Prefix    *string `json:"prefix"`
	Start     *string `json:"start"`
	End       *string `json:"end"`
	Single    bool    `json:"singleItem"`
	Deleted   int     `json:"deletedItems"`
}

type pollRequest struct {
	Prefix  *string `json:"prefix"`
	Start   *string `json:"start"`
	End     *string `json:"end"`
	Timeout *uint64 `json:"timeout"`
	Seen    *string `json:"seenMarker"`
}

type indexResponse struct {
	Prefix        *string      `json:"prefix"`
	Start         *string      `json:"start"`
	End           *string      `json:"end"`
	Limit         *uint64      `json:"limit"`
	Reverse       bool         `json:"reverse"`
	PartitionKeys []indexEntry `json:"partitionKeys"`
	More          bool         `json:"more"`
	NextStart     *string      `json:"nextStart"`
}

type indexEntry struct {
	Partition string `json:"pk"`
	Entries   int64  `json:"entries"`
	Conflicts int64  `json:"conflicts"`
	Values    int64  `json:"values"`
	Bytes     int64  `json:"bytes"`
}

// encode writes one of the documents here, which all have a JSON form. Nothing is
// escaped that need not be: Garage's client takes only such strings back.
func encode(v any) []byte {
	b, err := jsonv2.Marshal(v, jsonv2.FormatNilSliceAsNull(true))
	if err != nil {
		panic(fmt.Sprintf("k2v: %T has no JSON: %v", v, err))
	}
	return b
}

func jsonResponse(r *httpd.Request, v any) *httpd.Response { return encodedResponse(r, encode(v)) }

func encodedResponse(r *httpd.Request, body []byte) *httpd.Response {
	resp := response(r, http.StatusOK)
	resp.Set(hdrContentType, typeJSON)
	resp.Body = body
	return resp
}

// decodeList reads a list of documents one by one, at most limit, and demands
// that nothing follows. Only then is the body known to be what was signed:
// nothing may be done before.
func decodeList[T any](body io.Reader, limit int, each func(i int, in *T) error) error {
	d := jsontext.NewDecoder(body)
	if t, err := d.ReadToken(); err != nil {
		return unreadable(err)
	} else if t.Kind() != '[' {
		return fail(invalidRequest, "The body must be a JSON list.")
	}
	for i := 0; d.PeekKind() != ']'; i++ {
		if i == limit {
			return fail(tooLarge, "The list is too long: it may have at most %d elements.", limit)
		}
		in := new(T)
		if err := decode(d, in); err != nil {
			return ofElement(i, err)
		}
		if err := each(i, in); err != nil {
			return err
		}
	}
	if _, err := d.ReadToken(); err != nil {
		return unreadable(err)
	}
	return end(d)
}

// ofElement says in which element of a list a mistake is.
func ofElement(i int, err error) error {
	if own, ok := errors.AsType[*webapi.Error](err); ok {
		return fail(own.Code, "Element %d of the list: %s", i+1, own.Text())
	}
	return err
}

func decodeOne(body io.Reader, into any) error {
	d := jsontext.NewDecoder(body)
	if err := decode(d, into); err != nil {
		return err
	}
	return end(d)
}

// decode reads the next document. It is strict: a field that is not known, or
// given twice, may be one whose meaning is ignored.
func decode(d *jsontext.Decoder, into any) error {
	if d.PeekKind() == 'n' {
		return fail(invalidRequest, "It must be a JSON object, not null.")
	}
	return unreadable(jsonv2.UnmarshalDecode(d, into, jsonv2.RejectUnknownMembers(true)))
}

// end demands the end of the body.
func end(d *jsontext.Decoder) error {
	switch _, err := d.ReadToken(); {
	case err == io.EOF: //nolint:errorlint // only io.EOF itself is a clean end
		return nil
	case err != nil:
		return unreadable(err)
	}
	return fail(invalidRequest, "Unexpected data follows the JSON document.")
}

// unreadable words an error of the decoder; what went wrong with the body
// itself stays what it is.
func unreadable(err error) error {
	var syntax *jsontext.SyntacticError
	var kind *jsonv2.SemanticError
	var own *webapi.Error
	switch {
	case errors.As(err, &own):
		return own
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return fail(invalidRequest, "The JSON ends too early.")
	case errors.As(err, &syntax):
		return fail(invalidRequest, "%s", sentence(strings.TrimPrefix(syntax.Error(), "jsontext: ")))
	case errors.As(err, &kind) && errors.Is(err, jsonv2.ErrUnknownName):
		return fail(invalidRequest, "Unknown field %q.", kind.JSONPointer.LastToken())
	case errors.As(err, &kind) && kind.GoType != nil && kind.GoType.Kind() == reflect.Struct: // the document itself
		return fail(invalidRequest, "It must be a JSON object, not a %s.", kindName(kind.JSONKind))
	case errors.As(err, &kind):
		return fail(invalidRequest, "The field %q does not take this %s.", kind.JSONPointer.LastToken(), kindName(kind.JSONKind))
	}
	return err
}

// kindName is what people call a kind of JSON value.
func kindName(k jsontext.Kind) string {
	switch k {
	case '{':
		return "object"
	case '[':
		return "list"
	case 't', 'f':
		return "boolean"
	}
	return k.String()
}
