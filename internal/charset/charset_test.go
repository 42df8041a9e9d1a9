package charset_test

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"hangar.example/hangar.git/internal/charset"
)

func TestTextEncodings(t *testing.T) {
	for _, c := range []struct{ name, saved, want string }{
		{"nothing", "", ""},
		{"one character", "a", "a"},
		{"UTF-8", "aé\r\n", "aé\r\n"},
		{"no text", "\xFF\x01\x02", "\xFF\x01\x02"},
		{"UTF-8 with a mark", "\xEF\xBB\xBFaé", "aé"},
		{"nothing but a mark", "\xEF\xBB\xBF", ""},
		{"a mark within", "a\uFEFFb", "a\uFEFFb"},
		{"UTF-16LE", "\xFF\xFEa\x00\xE9\x00", "aé"},
		{"UTF-16BE", "\xFE\xFF\x00a\x00\xE9", "aé"},
		{"beyond 16 bits", "\xFF\xFE\x3D\xD8\x00\xDE", "😀"},
	} {
		if got, err := charset.UTF8([]byte(c.saved)); err != nil || string(got) != c.want {
			t.Errorf("%s: %q, %v, want %q", c.name, got, err, c.want)
		}
		got, err := io.ReadAll(charset.Reader(iotest.OneByteReader(strings.NewReader(c.saved))))
		if err != nil || string(got) != c.want {
			t.Errorf("%s, read: %q, %v, want %q", c.name, got, err, c.want)
		}
	}
}

func TestDecodeNamesTheLineThatIsNotText(t *testing.T) {
	for _, c := range []struct{ name, saved, want string }{
		{"UTF-16LE without a mark", "a\x00b\x00", "line 1: "},
		{"UTF-16BE without a mark", "\x00a\x00b", "line 1: "},
		{"UTF-32LE", "\xFF\xFE\x00\x00a\x00\x00\x00", "line 1: "},
		{"Windows-1252", "a\r\n\r\ncaf\xE9\r\nb", "line 3: "},
		{"Mac OS Roman", "a\rcaf\x8E\r", "line 2: "},
		{"Windows-1252 after a mark", "\xEF\xBB\xBFa\ncaf\xE9", "line 2: "},
	} {
		_, err := charset.Decode([]byte(c.saved))
		if !errors.Is(err, charset.ErrNotText) || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: got %v, want ErrNotText at %q", c.name, err, c.want)
		}
	}
}

func TestReaderPropagatesErrors(t *testing.T) {
	if _, err := io.ReadAll(charset.Reader(iotest.ErrReader(io.ErrClosedPipe))); !errors.Is(err, io.ErrClosedPipe) {
		t.Error(err)
	}
}
