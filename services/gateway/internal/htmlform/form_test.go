package htmlform_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"

	"hangar.example/hangar.git/services/gateway/internal/htmlform"
)

// form joins lines with CRLF. The forms in these tests use the boundary x.
func form(lines ...string) string { return strings.Join(lines, "\r\n") }

const kind = "multipart/form-data; boundary=x"

func TestClientFormVariants(t *testing.T) {
	for name, c := range map[string]struct {
		kind, body string
		fields     map[string]string
		file       string
	}{
		"browser": {
			"multipart/form-data; boundary=----WebKitFormBoundaryAbC",
			form("------WebKitFormBoundaryAbC", `Content-Disposition: form-data; name="key"`, "", "up/${filename}",
				"------WebKitFormBoundaryAbC", `Content-Disposition: form-data; name="file"; filename="ä b%22.txt"`, "Content-Type: text/plain", "", "content\r\n",
				"------WebKitFormBoundaryAbC--", ""),
			map[string]string{"key": "up/ä b%22.txt"}, "content\r\n",
		},
		"curl, and a path": {
			kind, form("--x", `content-disposition: form-data; NAME="Key"`, "", "${filename}", "--x",
				`content-disposition: form-data; name="file"; filename="C:\dir\a \"b\".txt"`, "", "", "--x--"),
			map[string]string{"key": `a "b".txt`}, "",
		},
		"a file name in another charset": {
			`multipart/form-data; boundary="x"`, form("--x", `Content-Disposition: form-data; name=key`, "Content-Type: text/plain; charset=US-ASCII", "Content-Transfer-Encoding: 8bit", "", "${filename}", "--x",
				`Content-Disposition: form-data; name="file"; filename="?.txt"; filename*=utf-8''%C3%A4.txt`, "", "v", "--x--"),
			map[string]string{"key": "ä.txt"}, "v",
		},
		"a boundary that needs quotes": {
			"multipart/form-data; boundary=--=_Part_1:2; charset=utf-8", form("----=_Part_1:2", `Content-Disposition: form-data; name="file"`, "", "v", "----=_Part_1:2--"),
			map[string]string{}, "v",
		},
		"text instead of a file": {
			kind, form("--x", `Content-Disposition: form-data; name="key"`, "", "${filename}", "--x", `Content-Disposition: form-data; name="file"`, "", "v", "--x--"),
			map[string]string{"key": "${filename}"}, "v",
		},
		"no file chosen": {
			kind, form("--x", `Content-Disposition: form-data; name="key"`, "", "a/${filename}", "--x", `Content-Disposition: form-data; name="file"; filename=""`, "", "", "--x--"),
			map[string]string{"key": "a/"}, "",
		},
		"names twice, none, and after the file": {
			kind, form("--x", `Content-Disposition: form-data; name="a"`, "", "1", "--x", `Content-Disposition: form-data; name="A"`, "", "2", "--x", `Content-Disposition: form-data`, "", "3",
				"--x", `Content-Disposition: form-data; name="file"`, "", "--x-\r\n--", "--x", `Content-Disposition: form-data; name="b"`, "", "4", "--x--"),
			map[string]string{"a": "1,2"}, "--x-\r\n--",
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, body := range []io.Reader{strings.NewReader(c.body), iotest.OneByteReader(strings.NewReader(c.body))} {
				f, err := htmlform.Read(c.kind, body)
				if err != nil {
					t.Fatal(err)
				}
				file, err := io.ReadAll(f.File)
				if err != nil || string(file) != c.file || !maps.Equal(f.Fields, c.fields) {
					t.Errorf("got %q with %q, %v", file, f.Fields, err)
				}
			}
		})
	}
}

func TestFormsThatAreRefused(t *testing.T) {
	field := func(name, value string) string {
		return form("--x", fmt.Sprintf(`Content-Disposition: form-data; name="%s"`, name), "", value, "")
	}
	broken := errors.New("broken")
	for name, c := range map[string]struct {
		kind string
		body io.Reader
		want error
	}{
		"another type":        {"application/x-www-form-urlencoded", strings.NewReader("a=b"), htmlform.ErrNoForm},
		"no type":             {"", strings.NewReader("a=b"), htmlform.ErrNoForm},
		"no boundary":         {"multipart/form-data", strings.NewReader("a=b"), htmlform.ErrMalformed},
		"another boundary":    {kind, strings.NewReader("--y\r\n"), htmlform.ErrMalformed},
		"nothing":             {kind, strings.NewReader(""), htmlform.ErrMalformed},
		"no file":             {kind, strings.NewReader(field("key", "k") + "--x--\r\n"), htmlform.ErrNoFile},
		"an end in a field":   {kind, strings.NewReader(field("key", "k")), htmlform.ErrMalformed},
		"an attached file":    {kind, strings.NewReader(form("--x", `Content-Disposition: attachment; name="file"`, "", "")), htmlform.ErrMalformed},
		"a broken connection": {kind, io.MultiReader(strings.NewReader(field("key", "k")), iotest.ErrReader(broken)), broken},
		"a long field":        {kind, strings.NewReader(field("key", strings.Repeat("k", 25_000)) + field("file", "")), htmlform.ErrFieldsTooLarge},
		"many fields":         {kind, strings.NewReader(strings.Repeat(field("key", ""), 1000) + field("file", "")), htmlform.ErrFieldsTooLarge},
		"an endless header":   {kind, io.MultiReader(strings.NewReader("--x\r\n"), endless{}), htmlform.ErrFieldsTooLarge},
		"names that multiply": {kind, strings.NewReader(field("key", strings.Repeat("${filename}", 900)) +
			form("--x", `Content-Disposition: form-data; name="file"; filename="`+strings.Repeat("n", 9000)+`"`, "", "", "--x--")), htmlform.ErrFieldsTooLarge},
	} {
		if _, err := htmlform.Read(c.kind, c.body); !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

type endless struct{}

func (endless) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = 'a'
	}
	return len(p), nil
}

// Fields up to S3's size limit are accepted.
func TestFieldsUpToTheSizeLimitAreAccepted(t *testing.T) {
	head := form("--x", `Content-Disposition: form-data; name="policy"`, "", "")
	mid := form("", "--x", `Content-Disposition: form-data; name="file"`, "", "")
	body := head + strings.Repeat("p", htmlform.MaxFieldBytes-len(head)-len(mid)) + mid + strings.Repeat("f", 1<<20) + "\r\n--x--"
	f, err := htmlform.Read(kind, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if n, err := io.Copy(io.Discard, f.File); n != 1<<20 || err != nil {
		t.Errorf("%d bytes, %v", n, err)
	}
}

// Reading a truncated file returns an error, never io.EOF.
func TestTruncatedFiles(t *testing.T) {
	whole := form("--x", `Content-Disposition: form-data; name="file"; filename="a"`, "", "content", "--x--")
	for n := strings.Index(whole, "content"); n < len(whole)-2; n++ {
		f, err := htmlform.Read(kind, strings.NewReader(whole[:n]))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(f.File); err == nil {
			t.Errorf("%q is taken for whole: %q", whole[:n], got)
		}
	}
}

func FuzzForm(f *testing.F) {
	f.Add(kind, []byte(form("--x", `Content-Disposition: form-data; name="key"`, "", "${filename}", "--x",
		`Content-Disposition: form-data; name="file"; filename="a"`, "", "content", "--x--")))
	f.Fuzz(func(t *testing.T, kind string, body []byte) {
		form, err := htmlform.Read(kind, bytes.NewReader(body))
		if err != nil {
			return
		}

		total := 0
		for name, value := range form.Fields {
			total += len(value)
			if name == "" || name == "file" || name != strings.ToLower(name) {
				t.Errorf("a field called %q", name)
			}
		}

		if file, err := io.ReadAll(form.File); err == nil && !bytes.Contains(body, file) || total > 2*htmlform.MaxFieldBytes+4096 {
			t.Errorf("%d bytes of fields, a file of %d", total, len(file))
		}
	})
}

func BenchmarkFile(b *testing.B) {
	const size = 64 << 20
	head := form("--x", `Content-Disposition: form-data; name="file"`, "", "")
	content := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(content)
	b.SetBytes(size)
	buf := make([]byte, 1<<20)

	for b.Loop() {
		f, err := htmlform.Read(kind, io.MultiReader(strings.NewReader(head), bytes.NewReader(content), strings.NewReader("\r\n--x--")))
		if err != nil {
			b.Fatal(err)
		}
		if n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, f.File, buf); n != size || err != nil {
			b.Fatal(n, err)
		}
	}
}
