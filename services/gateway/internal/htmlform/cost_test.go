package htmlform_test

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/fuzztest"
	"hangar.example/hangar.git/services/gateway/internal/htmlform"
)

func FuzzFormCost(f *testing.F) {
	const (
		part = "--x\r\nContent-Disposition: form-data; name="
		file = part + "file; filename="
	)
	seeds := []fuzztest.Seed{
		{Unit: part + "a\r\n\r\nv\r\n", Tail: file + "f\r\n\r\nv\r\n--x--"},
		{Head: part + "a\r\n", Unit: "a: b\r\n"},
		{Head: part + "a", Unit: "; a*0=b", Tail: "\r\n\r\n"},
		{Head: file + "f\r\n\r\n", Unit: "\r\n--", Tail: "\r\n--x--"},
		{Head: file + "f\r\n\r\nv\r\n", Unit: part + "a\r\n\r\nv\r\n", Tail: "--x--"},
		{Unit: "\r\n"},
		{Head: part + "key\r\n\r\n" + strings.Repeat("${filename}", 900) + "\r\n" + file + strings.Repeat("f", 9000) + "\r\n\r\nv\r\n--x--"},
	}

	fuzztest.Run(f, fuzztest.Budget{}, seeds, func(_ *testing.T, body []byte) {
		if form, err := htmlform.Read(kind, bytes.NewReader(body)); err == nil {
			_, _ = io.Copy(io.Discard, form.File) // only CPU time and memory are checked
		}
	})
}
