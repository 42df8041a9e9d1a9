// Package answers replays transcripts of S3 requests and their complete responses, so that an extra
// field is detected as well as a wrong one. A file holds cases, and a case holds requests:
//
//	== A key that nobody wrote
//	GET nothing.txt
//	Range: bytes=0-4
//	404
//	Error
//	  Code NoSuchKey
//	  Message The specified key does not exist.
//	  Key nothing.txt
//
// A target without a leading slash is a key in the case's own new, empty bucket. The request's
// headers and body follow the request line, and the response's follow the status. A body is an
// indented outline of XML, or lines of text that each begin with "| ".
//
// If a response lists only a status, its headers and body are not compared. Otherwise it must have
// the listed headers and elements, and no other significant ones, unless "..." is among them.
// Contents/Key a is short for an element Contents of which only Key is checked. Headers that every
// response has are checked without being listed (see Response.always).
//
// In a response, {name} matches any text, and must match the same text for the rest of the case.
// Some names are predefined: see values.go. A request line may end with options in parentheses: see
// client.go. A header with the prefix "+" is added after signing, and one with "-" is signed and
// then removed.
package answers

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
)

// Case is a named sequence of requests and expected responses.
type Case struct {
	Title string
	Steps []Step
}

// Step is a request and its expected response.
type Step struct {
	Line    int // the line number in the file
	Method  string
	Target  string
	Ways    []string
	Request Message
	Answer  Message
	Status  int
}

// Message holds the headers and the body of a request or a response.
type Message struct {
	Headers []Field
	More    bool // unlisted headers are allowed
	Text    *string
	Doc     *Element
}

// Field is a header.
type Field struct{ Name, Value string }

// listed reports whether the transcript specifies any header or body for m.
func (m *Message) listed() bool {
	return len(m.Headers) > 0 || m.More || m.Text != nil || m.Doc != nil
}

var (
	requestLine = regexp.MustCompile(`^(GET|HEAD|PUT|POST|DELETE|OPTIONS)(?: ([^\s(]\S*))?(?: \((.*)\))?$`)
	statusLine  = regexp.MustCompile(`^[1-5]\d\d$`)
	headerLine  = regexp.MustCompile(`^([+-]?[A-Za-z][A-Za-z0-9-]*):(?: (.*))?$`)
)

// ReadFile reads the cases of a file.
func ReadFile(name string) ([]Case, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	r := reader{lines: bufio.NewScanner(f)}
	for r.lines.Scan() {
		r.line++
		if err := r.take(strings.TrimRight(r.lines.Text(), " ")); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", name, r.line, err)
		}
	}
	return r.cases, r.lines.Err()
}

type reader struct {
	lines *bufio.Scanner
	line  int
	cases []Case
	// The field `at` is the message being parsed, and `open` is the stack of the message's unclosed
	// XML elements.
	at   *Message
	open []*Element
}

// take parses one line.
func (r *reader) take(line string) error {
	if title, ok := strings.CutPrefix(line, "== "); ok {
		r.cases = append(r.cases, Case{Title: title})
		r.at = nil
		return nil
	}
	if line == "" || strings.HasPrefix(line, "#") {
		return nil
	}
	if len(r.cases) == 0 {
		return errors.New("a case begins with == and its title")
	}

	c := &r.cases[len(r.cases)-1]
	if m := requestLine.FindStringSubmatch(line); m != nil {
		c.Steps = append(c.Steps, Step{Line: r.line, Method: m[1], Target: m[2]})
		s := &c.Steps[len(c.Steps)-1]
		if m[3] != "" {
			s.Ways = strings.Split(m[3], ", ")
		}
		r.at = &s.Request
		return nil
	}

	if r.at == nil {
		return errors.New("a case goes on with a request, such as GET key")
	}
	if statusLine.MatchString(line) {
		s := &c.Steps[len(c.Steps)-1]
		s.Status, _ = strconv.Atoi(line) // three digits
		r.at = &s.Answer
		return nil
	}
	return r.content(line)
}

// content parses a header or body line of the current message.
func (r *reader) content(line string) error {
	m := r.at
	if text, ok := strings.CutPrefix(line, "|"); ok {
		text = strings.TrimPrefix(text, " ")
		if m.Text != nil {
			text = *m.Text + "\n" + text
		}
		m.Text = &text
		return nil
	}

	if h := headerLine.FindStringSubmatch(line); h != nil {
		m.Headers = append(m.Headers, Field{h[1], h[2]})
		return nil
	}
	if line == "..." {
		m.More = true
		return nil
	}

	words := strings.TrimLeft(line, " ")
	depth := (len(line) - len(words)) / 2
	if depth == 0 {
		if m.Doc != nil {
			return errors.New("a document has one root")
		}
		m.Doc = newElement(words)
		r.open = []*Element{m.Doc}
		return nil
	}
	if m.Doc == nil || depth > len(r.open) {
		return errors.New("indented deeper than there are elements around")
	}

	r.open = r.open[:depth]
	into := r.open[depth-1]
	if words == "..." {
		into.More = true
		return nil
	}

	e := newElement(words)
	into.Children = append(into.Children, e)
	r.open = append(r.open, e)
	return nil
}
