package answers

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"hash/crc32"
	"hash/crc64"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Values holds the values of one case's placeholders. These are predefined:
//
//	{time}     any time in an XML document, in whole seconds as S3 writes it
//	{date}     any time in a header
//	{past}     the header date of a day ago, and {future} of a day ahead;
//	           {yesterday}, {tomorrow} and {next-week} are times for XML documents
//	{any}      any text, which may differ at each use
//	{content}  the last text body that was sent, and {size} its length
//	{md5} {md5-64} {crc32} {crc32c} {crc64nvme} {sha1} {sha256}
//	           checksums of {content}, the first in hexadecimal, the others in base64;
//	           {md5:text} is the checksum of a literal text
//	{5242880*a}  a letter repeated that many times
//
// Any other name captures the text that it first matches. A brace after a dollar sign is literal.
type Values struct {
	names   map[string]string
	content []byte
}

// patterns maps the wildcard placeholders to their regular expressions.
var patterns = map[string]string{
	"any":  `.*`,
	"time": `\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.000Z`,
	"date": `(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun), \d\d [A-Z][a-z]{2} \d{4} \d\d:\d\d:\d\d GMT`,
}

var sums = map[string]func() hash.Hash{
	"md5": md5.New, "md5-64": md5.New, "sha1": sha1.New, "sha256": sha256.New,
	"crc32":  func() hash.Hash { return crc32.NewIEEE() },
	"crc32c": func() hash.Hash { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) },
	// The polynomial of NVM Express, bits reversed.
	"crc64nvme": func() hash.Hash { return crc64.New(crc64.MakeTable(0x9a6c9329ac4bc9b5)) },
}

var placeholder = regexp.MustCompile(`\$?\{[a-z0-9][^{}]*\}`)

func newValues(names map[string]string) *Values {
	const day, inDocuments = 24 * time.Hour, "2006-01-02T15:04:05.000Z"
	now := time.Now().UTC()
	v := &Values{names: map[string]string{
		"past":      now.Add(-day).Format(http.TimeFormat),
		"future":    now.Add(day).Format(http.TimeFormat),
		"yesterday": now.Add(-day).Truncate(time.Second).Format(inDocuments),
		"tomorrow":  now.Add(day).Truncate(time.Second).Format(inDocuments),
		"next-week": now.Add(7 * day).Truncate(time.Second).Format(inDocuments),
	}}
	for name, value := range names {
		v.names[name] = value
	}
	return v
}

// lookup returns a placeholder's value, or false if the placeholder has no value yet.
func (v *Values) lookup(name string) (string, bool) {
	if value, ok := v.names[name]; ok {
		return value, true
	}
	if count, letter, ok := strings.Cut(name, "*"); ok {
		if n, err := strconv.Atoi(count); err == nil {
			return strings.Repeat(letter, n), true
		}
	}

	of := v.content
	name, text, literal := strings.Cut(name, ":")
	if literal {
		of = []byte(text)
	}

	switch name {
	case "content":
		return string(of), true
	case "size":
		return strconv.Itoa(len(of)), true
	}

	if sums[name] == nil {
		return "", false
	}
	return sum(name, of), true
}

// sum returns a checksum in the encoding that S3 uses.
func sum(name string, of []byte) string {
	h := sums[name]()
	h.Write(of)
	if name == "md5" {
		return hex.EncodeToString(h.Sum(nil))
	}
	return base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// The function `each` splits a text into literal pieces and placeholders, and passes each piece to
// the matching callback.
func each(text string, literal, name func(string)) {
	from := 0
	for _, at := range placeholder.FindAllStringIndex(text, -1) {
		if text[at[0]] == '$' {
			continue
		}
		literal(text[from:at[0]])
		name(text[at[0]+1 : at[1]-1])
		from = at[1]
	}
	literal(text[from:])
}

// Fill replaces the placeholders in text with their values.
func (v *Values) Fill(text string) (string, error) {
	return v.fill(text, func(s string) string { return s })
}

func (v *Values) fill(text string, escape func(string) string) (string, error) {
	var b strings.Builder
	var unknown error
	each(text, func(s string) { b.WriteString(s) }, func(name string) {
		value, ok := v.lookup(name)
		if !ok {
			unknown = fmt.Errorf("nothing has told what {%s} is", name)
			b.WriteString("{" + name + "}")
		}
		b.WriteString(escape(value))
	})
	return b.String(), unknown
}

// Match compares a received text with an expected pattern, and captures the values of new
// placeholders.
func (v *Values) Match(want, got string) error {
	var pattern strings.Builder
	var learn []string
	loose := false
	each(want, func(s string) { pattern.WriteString(regexp.QuoteMeta(s)) }, func(name string) {
		if p := patterns[name]; p != "" {
			loose = true
			pattern.WriteString(p)
		} else if value, ok := v.lookup(name); ok {
			pattern.WriteString(regexp.QuoteMeta(value))
		} else {
			learn = append(learn, name)
			pattern.WriteString("(.+)")
		}
	})
	if !loose && learn == nil {
		if plain, _ := v.Fill(want); plain == got { // all placeholders have values
			return nil
		}
		return fmt.Errorf("%s, want %s", short(got), v.show(want))
	}

	m := regexp.MustCompile(`^(?s:` + pattern.String() + `)$`).FindStringSubmatch(got)
	if m == nil {
		return fmt.Errorf("%s, want %s", short(got), v.show(want))
	}

	for i, name := range learn {
		v.names[name] = m[i+1]
	}
	return nil
}

// show quotes an expected pattern, with the known placeholders filled in.
func (v *Values) show(want string) string {
	known, _ := v.Fill(want)
	return short(known)
}

// short quotes a text for an error message, truncated to 300 bytes.
func short(s string) string {
	if len(s) > 300 {
		return fmt.Sprintf("%q… (%d bytes)", s[:300], len(s))
	}
	return strconv.Quote(s)
}
