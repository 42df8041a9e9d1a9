package answers

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Element is an element of an XML document. An attribute is a child whose name
// begins with "@".
type Element struct {
	Name, Text string
	Children   []*Element
	More       bool // unlisted children are allowed
}

// newElement parses one line of an XML outline in a transcript: an element name, then a space and
// the element's text.
func newElement(line string) *Element {
	name, text, _ := strings.Cut(line, " ")
	if parent, child, ok := strings.Cut(name, "/"); ok {
		return &Element{Name: parent, More: true, Children: []*Element{newElement(child + " " + text)}}
	}
	return &Element{Name: name, Text: text}
}

// String returns the element as an outline, in the syntax of transcripts.
func (e *Element) String() string {
	var b strings.Builder
	e.write(&b, "")
	return b.String()
}

func (e *Element) write(b *strings.Builder, indent string) {
	b.WriteString(strings.TrimRight(indent+e.Name+" "+e.Text, " ") + "\n")
	for _, c := range e.Children {
		c.write(b, indent+"  ")
	}
}

// XML namespaces that outlines omit.
const (
	s3Namespace = "http://s3.amazonaws.com/doc/2006-03-01/"
	xsi         = "http://www.w3.org/2001/XMLSchema-instance"
)

// parseXML returns a document's root element and its namespace.
func parseXML(raw []byte) (root *Element, space string, err error) {
	d := xml.NewDecoder(bytes.NewReader(raw))
	around := []*Element{{}}
	for {
		tok, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, "", err
		}

		in := around[len(around)-1]
		switch tok := tok.(type) {
		case xml.StartElement:
			e := &Element{Name: tok.Name.Local}
			for _, a := range tok.Attr {
				if a.Name.Space == xsi {
					e.Children = append(e.Children, &Element{Name: "@" + a.Name.Local, Text: a.Value})
				}
			}
			if len(around) == 1 {
				space = tok.Name.Space
			}
			in.Children = append(in.Children, e)
			around = append(around, e)
		case xml.EndElement:
			around = around[:len(around)-1]
		case xml.CharData:
			in.Text += string(tok)
		}
	}

	if len(around[0].Children) != 1 {
		return nil, "", errors.New("no root element")
	}
	return around[0].Children[0], space, nil
}

// marshal converts an outline to an XML document.
func (e *Element) marshal(v *Values) ([]byte, error) {
	var b bytes.Buffer
	b.WriteString(`<?xml version="1.0" encoding="UTF-8"?>`)
	if err := e.encode(&b, v, ` xmlns="`+s3Namespace+`" xmlns:xsi="`+xsi+`"`); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}

func (e *Element) encode(b *bytes.Buffer, v *Values, attributes string) error {
	for _, c := range e.Children {
		if name, ok := strings.CutPrefix(c.Name, "@"); ok {
			attributes += fmt.Sprintf(" xsi:%s=%q", name, c.Text)
		}
	}

	text, err := v.Fill(e.Text)
	if err != nil {
		return err
	}

	fmt.Fprintf(b, "<%s%s>", e.Name, attributes)
	if err := xml.EscapeText(b, []byte(text)); err != nil {
		return err
	}

	for _, c := range e.Children {
		if strings.HasPrefix(c.Name, "@") {
			continue
		}
		if err := c.encode(b, v, ""); err != nil {
			return err
		}
	}
	fmt.Fprintf(b, "</%s>", e.Name)
	return nil
}

// differences returns the differences between a received element and the expected element e. Order
// matters only among elements of the same name.
func (e *Element) differences(got *Element, v *Values, path string) (all []string) {
	path += e.Name
	if e.Name != got.Name {
		return []string{fmt.Sprintf("%s: the element is %s", path, got.Name)}
	}
	if text := got.Text; len(got.Children) == 0 || strings.TrimSpace(text) != "" {
		if err := v.Match(e.Text, text); err != nil {
			all = append(all, fmt.Sprintf("%s: %v", path, err))
		}
	}

	theirs := map[string][]*Element{}
	for _, c := range got.Children {
		theirs[c.Name] = append(theirs[c.Name], c)
	}

	expected := map[string]int{}
	for _, c := range e.Children {
		n := expected[c.Name]
		expected[c.Name]++
		if n >= len(theirs[c.Name]) {
			all = append(all, fmt.Sprintf("%s/%s: missing, want %s", path, c.Name, v.show(c.Text)))
			continue
		}
		all = append(all, c.differences(theirs[c.Name][n], v, path+"/")...)
	}

	for _, c := range got.Children {
		switch n := expected[c.Name]; {
		case n > 0:
			expected[c.Name]--
		case n == 0 && e.More && !named(e.Children, c.Name):
		default:
			all = append(all, fmt.Sprintf("%s/%s: one too many, %s", path, c.Name, short(c.Text)))
		}
	}
	return all
}

func named(all []*Element, name string) bool {
	for _, e := range all {
		if e.Name == name {
			return true
		}
	}
	return false
}
